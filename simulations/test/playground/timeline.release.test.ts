/** Random plans under every protocol: the view of a run, its proof, and its replay with all checkers. */
import { protocolNames } from '@kvorum/common';
import { expect, it } from 'vitest';
import { randomRun } from '@kvorum/test-support/browser/random-run';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { checkHistory } from '../../src/checkers/index.ts';
import { lessons } from '../../src/playground/lessons.ts';
import { HOP_MS, plansOf } from '../../src/playground/plan.ts';
import { replay } from '../../src/playground/replay.ts';
import { Timeline } from '../../src/playground/timeline.ts';

const lessonPlan = (id: string) => lessons.find((lesson) => lesson.id === id).run.plan;

/** The odd seeds take the protocols in turn. */
const SEEDS = seedsUpTo(completeOr(96, 2 * protocolNames.length));

it.each(SEEDS)('plan %i gives the same frame after seeking back and forth, and passes all checkers', (seed) => {
  const { plan, atMs } = randomRun(seed);
  const { frame, verdicts } = replay(plan, atMs);
  expect(verdicts.flatMap(({ complaints }) => complaints)).toEqual([]);

  const wandering = new Timeline(plan);
  for (const each of [0, 1234, atMs + 3000, 500]) wandering.frameAt(each, 'z');
  const seen = wandering.frameAt(atMs, 'x');
  expect({ ...seen, nextMs: 0, electionMs: 0 }).toEqual({ ...frame, nextMs: 0, electionMs: 0 });

  const plain = new Timeline(plan);
  plain.player.runTo(atMs);
  expect(frame.traceHash).toBe(plain.run.world.trace.hash);
  if (frame.verdict.type === 'violation') expect(checkHistory(plain.recording.calls).verdict).toBe('violation');
});

it.each(lessons.map(({ id }) => id))('lesson %s passes all checkers', (id) => {
  const { run } = lessons.find((lesson) => lesson.id === id);
  for (const plan of plansOf(run))
    expect(replay(plan, run.atMs).verdicts.flatMap(({ complaints }) => complaints)).toEqual([]);
});

it.each(lessons)('lesson $id opens its sessions before its first put', ({ run }) => {
  for (const plan of plansOf(run)) {
    const { atMs } = plan.actions.find(({ type }) => type === 'put');
    const { invokedMs, returnedMs } = new Timeline(plan).frameAt(atMs + 90, 'x').operations.at(-1);
    const hops = { abd: 6, 'paxos-register': 6, 'last-writer-wins': 2 }[plan.protocol] ?? 4;
    expect(Math.round((returnedMs - invokedMs) / HOP_MS)).toBe(hops);
  }
});

it.each(lessons)('lesson $id reports no put as done while it is in flight', ({ run, notes }) => {
  const timeline = new Timeline(run.plan);
  for (const [atMs, text] of notes) {
    if (!/\b(decides|acknowledges|two decide|(?<!Once that )is decided)\b/.test(text)) continue;
    const named = /[xy] = \w/.exec(text)?.[0] ?? '';
    const { operations } = timeline.frameAt(Math.max(atMs, run.atMs), 'x');
    expect(operations.find(({ request }) => request.startsWith(`put ${named}`))?.result, text).toBe('OK');
  }
});

it('shows the ballot of each entry, a deposed leader, and who suspects whom', () => {
  const timeline = new Timeline(lessonPlan('3'));
  expect(timeline.frameAt(1410, 'x').nodes.filter(({ isDeposed }) => isDeposed)).toEqual([]);
  const [n1, n2, , , n5] = timeline.frameAt(1990, 'x').nodes;
  expect(n2).toMatchObject({ role: 'leader', isDeposed: false, suspects: [4, 5] });
  expect(n5).toMatchObject({ role: 'leader', isDeposed: true, suspects: [1, 2, 3] });
  expect(n2.hue).not.toBe(n5.hue);
  expect(n1.cells.slice(-2)).toMatchObject([
    { text: 'x=1', ballot: n5.ballot, hue: n5.hue },
    { text: 'x=3', ballot: n2.ballot, hue: n2.hue },
  ]);
});

it('steps through the same events in both directions', () => {
  const timeline = new Timeline(lessonPlan('2'));
  const times = [1200];
  while (times.length < 20) times.push(timeline.frameAt(times.at(-1), 'x').nextMs);
  expect(times.slice(1).map((atMs) => timeline.frameAt(atMs, 'x').previousMs)).toEqual(times.slice(0, -1));
});

it('grows the group when two nodes are added, and says that Raft cannot', () => {
  const plan = { ...lessonPlan('7'), actions: [1000, 1000].map((atMs) => ({ atMs, type: 'add' })) };
  expect(new Timeline(plan).frameAt(5000, 'x').ring.partitions[0].toSorted()).toEqual([1, 2, 3, 4, 5]);
  expect(new Timeline({ ...plan, protocol: 'raft' }).frameAt(1000, 'x').events[0].text).toBe(
    'The add has no effect: only Sequence Paxos can change its members.',
  );
});

it('finds a stale read behind many concurrent puts', () => {
  const { actions, ...plan } = lessonPlan('6a');
  const puts = seedsUpTo(40).map((number) => ({ ...actions[2], value: `v${number}` }));
  const { type, proof } = new Timeline({ ...plan, actions: actions.toSpliced(2, 1, ...puts) }).frameAt(
    1400,
    'x',
  ).verdict;
  expect([type, proof.length]).toEqual(['violation', 3]);
});

it("shows a restarting node as starting, and lists a node's kill among the events", () => {
  const restarted = new Timeline(lessonPlan('2')).frameAt(1400, 'x');
  expect(restarted.nodes.map(({ role }) => role)).toEqual(['leader', 'starting', 'follows n1']);
  expect(restarted.events.map(({ text }) => text)).toContain(
    'n1 gives its log to those that promised: nothing is missing at n3.',
  );
  const dead = new Timeline({ ...lessonPlan('2'), actions: [{ atMs: 1000, type: 'kill', node: 2 }] }).frameAt(
    8000,
    'x',
  );
  expect(dead.events.map(({ text }) => text).join()).toContain('n2 is killed');
});
