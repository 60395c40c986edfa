/** Compares the lessons' notes with their runs. The expected phrases are built from what the page shows at the time. */
import { expect, it } from 'vitest';
import { lessons } from '../../src/playground/lessons.ts';
import { HOP_MS, plansOf } from '../../src/playground/plan.ts';
import { Timeline } from '../../src/playground/timeline.ts';

const lessonOf = (id: string) => lessons.find((lesson) => lesson.id === id);

/** The lesson's notes. Each has its text, its frame, and the frame of a second protocol as `beside`. */
function notesOf(id: string) {
  const { run, notes } = lessonOf(id);
  const timelines = plansOf(run).map((plan) => new Timeline(plan));
  return notes.map(([atMs, text]) => {
    const [frame, beside] = timelines.map((timeline) => timeline.frameAt(Math.max(atMs, run.atMs), 'x'));
    return { text, ...frame, beside };
  });
}

const nameOf = ({ node }) => `n${node}`;
const ballotOf = ({ ballot }) => ballot.replace('ballot ', '');
const leaderOf = ({ nodes }) =>
  nodes.find(({ role, isDeposed, status }) => role === 'leader' && !isDeposed && status !== 'down');
const holdersOf = ({ nodes }, text: string) =>
  nodes.filter(({ cells }) => cells.some((cell) => cell.text === text)).map(nameOf);
const listed = (names: string[]) => `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
const delaysOf = ({ operations }) =>
  operations.toReversed().map(({ invokedMs, returnedMs }) => Math.round((returnedMs - invokedMs) / HOP_MS));

it('lesson 1 names the partition of x and its members', () => {
  const [, , lookUp, , result] = notesOf('1');
  expect(lookUp.text).toContain(`hashes x to partition ${lookUp.ring.keys[0].partition}`);
  expect(result.text).toContain(`took ${delaysOf(result)} message delays`);
  expect(result.text).toContain(`in the logs of ${listed(holdersOf(result, 'x=1'))}`);
});

it('lesson 2 explains the first election by the priorities of two equal ballot numbers', () => {
  const [start, race, won] = notesOf('2');
  expect(start.text).toContain(`${nameOf(leaderOf(start))} leads`);
  const candidates = race.nodes.filter(({ role }) => role === 'candidate');
  const ballots = candidates.map(ballotOf);
  expect(race.text).toContain(
    `${listed(candidates.map(nameOf))} both ask for promises, with the ballots ${listed(ballots)}`,
  );
  expect(parseInt(ballots[0])).toBe(parseInt(ballots[1]));
  const [members] = race.ring.partitions;
  expect(race.text).toContain(`by priority: ${members.map((node) => nameOf({ node })).join(', ')}.`);

  const [first, second] = members.flatMap((member) => candidates.filter(({ node }) => node === member));
  expect(won.text).toContain(
    `${nameOf(first)} wins because its priority is higher than that of ${nameOf(second)}, so ${ballotOf(first)} is the higher ballot`,
  );
  expect(leaderOf(won)).toMatchObject({ node: first.node, ballot: first.ballot });
  expect(won.nodes[second.node - 1].ballot).toBe(first.ballot);
  // The last tie-breaker, the node's number, would have elected the other candidate.
  expect(first.node).toBeLessThan(second.node);
});

it('lesson 2 explains the second election by the order in which the followers miss their leader', () => {
  const [pause, waiting, won] = notesOf('2').slice(4);
  const old = leaderOf(pause);
  const [early, ...others] = waiting.nodes.filter(({ suspects }) => suspects.includes(old.node));
  const winner = leaderOf(won);
  expect(others).toEqual([]);
  expect(waiting.text).toContain(
    `${nameOf(early)} misses ${nameOf(old)} first, but starts no election: ${nameOf(winner)} last reported`,
  );
  const news = waiting.messages.find(({ from, to }) => from.number === early.node && to.number === winner.node);
  expect(news.parts.join()).toContain(`misses its leader ${ballotOf(old)}`);

  const candidacies = won.events.filter(({ atMs, text }) => atMs > pause.atMs && text.includes('wants to lead'));
  expect(candidacies.map(({ text }) => text.split(' ')[0])).toEqual([nameOf(winner)]);
  expect(candidacies[0].atMs).toBeGreaterThan(news.arrivesMs);
  expect(won.text).toContain(`${nameOf(winner)} wins because it is the only candidate`);
  expect(won.text).toContain(
    `${nameOf(early)} has promised to follow ${ballotOf(won.nodes[early.node - 1])}, whose number beats ${ballotOf(old)}`,
  );
});

it('lesson 3 names the leader of each side', () => {
  const [start, , forward, decided] = notesOf('3');
  expect(start.text).toContain(`the leader ${nameOf(leaderOf(start))}`);
  expect(forward.text).toContain(`forwards it to ${nameOf(leaderOf(forward))}`);
  expect([holdersOf(decided, 'x=3'), holdersOf(decided, 'x=2')]).toEqual([
    ['n1', 'n2', 'n3'],
    ['n4', 'n5'],
  ]);
});

it('lesson 4 elects the node with the oldest log, and only under Sequence Paxos', () => {
  const [start, cutOff, , result] = notesOf('4');
  for (const frame of [start, start.beside]) expect(start.text).toContain(`the leader ${nameOf(leaderOf(frame))}`);
  for (const frame of [cutOff, cutOff.beside]) expect(holdersOf(frame, 'x=2')).toEqual(['n2', 'n3', 'n4', 'n5']);
  expect(result.text).toContain(`under Sequence Paxos ${nameOf(leaderOf(result))} leads`);
  expect(leaderOf(result.beside)).toBeUndefined();
});

it('lessons 5a and 5b count the message delays of their puts', () => {
  const abd = notesOf('5a').at(-1);
  const [first, repeated, loser, winner] = delaysOf(abd.beside);
  expect(abd.text).toContain(`takes ${[...new Set(delaysOf(abd))]} message delays in ABD`);
  expect(abd.text).toContain(`In Paxos it takes ${first}, then ${repeated}, and more for the loser`);
  expect(loser).toBeGreaterThan(first);

  const { text, beside } = notesOf('5b').at(-1);
  const [fastFirst, , fastLoser, fastWinner] = delaysOf(beside);
  expect(text).toContain(`in ${fastFirst} message delays instead of ${first}`);
  expect(text).toContain(
    `the winner needs ${fastWinner}, as in Paxos. The loser needs ${fastLoser}, and ${loser} in Paxos`,
  );
  expect(fastWinner).toBe(winner);
});

it('the linearizable get that lesson 6a suggests fails', () => {
  const { plan } = lessonOf('6a').run;
  const actions = plan.actions.with(-1, { ...plan.actions.at(-1), level: 'linearizable' });
  expect(new Timeline({ ...plan, actions }).frameAt(4000, 'x').operations[0].result).toMatch(/^failed/);
});

it('lesson 6b gives the later write the lower tag', () => {
  const [n1, n2] = notesOf('6b')[2].nodes;
  expect([...n1.cells, ...n2.cells].map(({ text, position }) => `${text} ${position}`)).toEqual([
    'x=b tag 2.n1',
    'x=c tag 1.n2',
  ]);
});

it('lesson 7 copies the log before the stop-sign, and shows the stop-sign with its note', () => {
  const [, copy, stopSign, result] = notesOf('7');
  expect([holdersOf(copy, 'x=1'), holdersOf(stopSign, 'x=1')]).toEqual([
    ['n1', 'n2', 'n3'],
    ['n1', 'n2', 'n3', 'n4'],
  ]);
  expect(holdersOf(stopSign, 'stop-sign')).toEqual([nameOf(leaderOf(stopSign))]);
  expect(result.text).toContain(`${listed(holdersOf(result, 'x=2'))} continue the log`);
});
