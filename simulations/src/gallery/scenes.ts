/**
 * The gallery's runs. Each statement about a run is looked up in its recording, so a scene throws if its event did not
 * happen.
 */
import type { Moment } from '@kvorum/report';
import { writeComparison } from '@kvorum/report';
import type { RecordedFault } from '../lab/side-by-side.ts';
import { besideEachOther, recordFault } from '../lab/side-by-side.ts';
import type { Recording } from '../report/index.ts';
import { writeReport } from '../report/index.ts';
import { ELECTION_TIMEOUT_MS } from '../run/run.ts';
import { processName } from '../world/process-name.ts';
import {
  answeredWrite,
  canvass,
  downNode,
  findMessage,
  firstMessage,
  happened,
  leaderAfter,
  leaderships,
  splitVote,
} from './events.ts';
import { Script } from './script.ts';

export interface Sentence extends Moment {
  readonly text: string;
}

export interface Performance {
  readonly sentences: readonly [Sentence, Sentence, Sentence];
  /** Renders the scene's page as HTML. */
  readonly page: () => string;
}

export interface Scene {
  /** Also the name of the scene's file. */
  readonly name: string;
  readonly title: string;
  perform(): Performance;
}

const GROUP = 1;
const replay = 'npm run gallery';

export const scenes: readonly Scene[] = [
  { name: 'leader-crash', title: 'Sequence Paxos: the leader dies', perform: leaderCrash },
  { name: 'split-vote', title: 'Raft: a split vote', perform: splitVotes },
  {
    name: 'constrained-election',
    title: 'Constrained election: Raft makes no progress, Sequence Paxos continues',
    perform: constrainedElection,
  },
  { name: 'chained', title: 'Nodes in a line: who may lead?', perform: chained },
  { name: 'collision', title: 'Fast Paxos: a collision', perform: collision },
  { name: 'write-back', title: 'ABD: a read that writes', perform: writeBack },
  { name: 'silent-member', title: 'Total-order broadcast: one silent member stops all writes', perform: silentMember },
  { name: 'lost-write', title: 'Last writer wins: an acknowledged write is lost', perform: lostWrite },
];

function leaderCrash(): Performance {
  const { recording } = recordFault({ protocol: 'sequence-paxos', fault: 'leader killed', nodes: 5, seed: 1, replay });
  const { fromUs: diedUs, process: dead } = downNode(recording);
  const next = leaderAfter(recording, diedUs);
  const prepare = firstMessage(recording, { kind: 'prepare', from: next.process, afterUs: diedUs });
  const writeUs = answeredWrite(recording, next.atUs);
  return {
    sentences: [
      around(diedUs, `${processName(dead)} leads the group and loses power.`),
      around(
        prepare.sentUs,
        `${processName(next.process)} does not hear it any more, and ${ms(prepare.sentUs - diedUs)} later asks the others to promise that they follow it.`,
      ),
      around(
        writeUs,
        `A majority does, and ${ms(writeUs - diedUs)} after the crash a write is acknowledged again; nothing that was acknowledged before is lost.`,
      ),
    ],
    page: () => writeReport(recording),
  };
}

/** Fewer than one in ten elections has a split vote, and any earlier message can change which. So search for a seed. */
function splitVotes(): Performance {
  return splitVoteIn(firstRun(leaderOfFourDies, (recording) => splitVote(recording) !== undefined));
}

/** The recording of the first seed for which `happens` is true. */
function firstRun(run: (seed: number) => Recording, happens: (recording: Recording) => boolean): Recording {
  for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
    const recording = run(seed);
    if (happens(recording)) return recording;
  }
  throw new Error(`did not happen in ${SEEDS_MAX} runs`);
}

function leaderOfFourDies(seed: number): Recording {
  const script = new Script({ protocol: 'raft', title: 'a split vote', nodes: 4, seed, replay });
  const { nemesis, world } = script.run;
  const leader = script.run.leaderOf(GROUP);
  script.put(leader, 'x', 'a');
  script.settle();
  world.runFor(100);
  nemesis.crash(leader);
  world.runFor(500);
  return script.finish('the leader of four members dies, and two want to take its place at the same time');
}

function splitVoteIn(recording: Recording): Performance {
  const { fromUs: diedUs, process: dead } = downNode(recording);
  const split = splitVote(recording);
  happened(split !== undefined && split.atUs > diedUs, 'the vote is split after the crash');
  const { candidates, atUs, term } = split;
  const next = leaderAfter(recording, atUs);
  return {
    sentences: [
      around(diedUs, `${processName(dead)} leads four members and loses power.`),
      around(
        atUs,
        `${candidates.map(processName).join(' and ')} ask for votes in the same term ${term}: each member has one vote, and neither gets the three of four that it needs.`,
        40,
      ),
      around(
        next.atUs,
        `${processName(next.process)} is elected in a later term, ${ms(next.atUs - diedUs)} after the crash.`,
        40,
      ),
    ],
    page: () => writeReport(recording),
  };
}

function constrainedElection(): Performance {
  const fault = 'constrained election';
  const [raft, paxos] = bothProtocols(fault, ['raft', 'sequence-paxos']);
  const struckUs = raft.struckMs * 1000;
  const asked = canvass(raft.recording, struckUs);
  happened(raft.standsStill, 'Raft makes no progress');
  happened(paxos.longestMs <= 4 * ELECTION_TIMEOUT_MS, 'Sequence Paxos is back within four election timeouts');
  const next = leaderAfter(paxos.recording, struckUs);
  const promise = firstMessage(paxos.recording, {
    kind: 'promise',
    to: next.process,
    afterUs: struckUs,
    bringsEntries: true,
  });
  return {
    sentences: [
      around(struckUs, 'The leader is cut off, and all others reach one node only, whose log is older than theirs.'),
      around(
        asked.atUs,
        `Raft gives ${processName(asked.process)}, that node, no vote for its old log: for ${(raft.longestMs / 1000).toFixed(1)} s, as long as it lasts, no write is acknowledged.`,
      ),
      around(
        promise.sentUs,
        `With Sequence Paxos ${processName(next.process)}, that node, gets what it lacks together with a promise, and leads: at most ${paxos.longestMs.toFixed(0)} ms pass without an acknowledged write.`,
      ),
    ],
    page: () => writeComparison(besideEachOther([raft, paxos], fault)),
  };
}

function chained(): Performance {
  const fault = 'chained';
  const [multi, sequence] = bothProtocols(fault, ['multi-paxos', 'sequence-paxos']);
  const struckUs = multi.struckMs * 1000;
  const [many, few] = [multi, sequence].map(({ recording, struckMs }) => leaderships(recording, struckMs * 1000)) as [
    number,
    number,
  ];
  happened(many > 5 && few <= 1, 'leaders depose each other with the one, and do not with the other');
  return {
    sentences: [
      around(struckUs, 'Three nodes in a line: the two at its ends do not reach each other.'),
      around(
        leaderAfter(multi.recording, struckUs).atUs,
        `With Multi-Paxos whoever misses the leader takes its place, and is missed by the other end: ${many} new leaders while it lasts.`,
      ),
      around(
        struckUs,
        `With Sequence Paxos a leader stays as long as a majority reaches it: ${few === 0 ? 'there is no new one' : 'there is one new leader'}.`,
      ),
    ],
    page: () => writeComparison(besideEachOther([multi, sequence], fault)),
  };
}

/**
 * The writes collide only if each member sends its own before it receives the other's. That depends on the disks'
 * timing, so search for a seed.
 */
function collision(): Performance {
  const vote = { kind: 'stored', from: 0, text: 'voted for x' } as const;
  const recording = firstRun(twoWriteOneKey, (recording) => {
    const refused = findMessage(recording, { kind: 'refused', to: 0 });
    if (refused === undefined || findMessage(recording, { kind: 'refused', to: 1 }) === undefined) return false;
    return findMessage(recording, { ...vote, afterUs: refused.sentUs }) !== undefined;
  });
  const first = firstMessage(recording, { kind: 'store', from: 0, text: 'accept x = a' });
  const second = firstMessage(recording, { kind: 'store', from: 1, text: 'accept x = b' });
  const refused = firstMessage(recording, { kind: 'refused', to: 0 });
  const picked = firstMessage(recording, { ...vote, afterUs: refused.sentUs });
  const bothUs = Math.max(...recording.calls.map(({ returnedAt }) => returnedAt));
  const startUs = Math.min(first.sentUs, second.sentUs);
  return {
    sentences: [
      around(startUs, 'n1 and n2 send a and b for the same key at the same time, and do not ask anybody first.', 20),
      around(
        refused.sentUs,
        'Each member keeps what came first and refuses the other one: neither value gets the three members that it needs.',
        20,
      ),
      around(
        picked.sentUs,
        `The members tell n1 their votes, which picks one for the next round; both writes take effect one after the other, and the last answer comes after ${ms(bothUs - startUs)}, where one round trip takes 4.`,
        20,
      ),
    ],
    page: () => writeReport(recording),
  };
}

function twoWriteOneKey(seed: number): Recording {
  const script = new Script({ protocol: 'fast-paxos', title: 'a collision', nodes: 3, seed, replay });
  script.put(0, 'x', 'a');
  script.put(1, 'x', 'b');
  script.settle();
  return script.finish('two members want to write the same key at the same time, each in one round trip');
}

function writeBack(): Performance {
  const script = new Script({ protocol: 'abd', title: 'a read that writes', nodes: 3, seed: 1, replay });
  const { nemesis, world } = script.run;
  script.put(0, 'x', 'a');
  script.settle();
  world.runFor(PAUSE_MS);
  nemesis.cut(0, 2);
  script.put(0, 'x', 'b');
  script.settle();
  world.runFor(PAUSE_MS);
  script.heal();
  const healedUs = world.schedule.nowUs;
  script.get(2, 'x');
  script.settle();
  const recording = script.finish('a write reaches two of three members, and then the third one is asked');
  firstMessage(recording, { kind: 'store', from: 0, to: 2, text: 'store x = a' });
  const missed = firstMessage(recording, { kind: 'store', from: 0, to: 2, text: 'store x = b', fate: 'cut' });
  firstMessage(recording, { kind: 'found', to: 2, text: 'I have b', afterUs: healedUs });
  const back = firstMessage(recording, { kind: 'store', from: 2, text: 'store x = b', afterUs: healedUs });
  const read = recording.calls.at(-1);
  const readsB = read?.kind === 'get' && typeof read.result === 'object' && read.result.value === 'b';
  happened(readsB && read.returnedAt > back.arrivedUs, 'the read returns b after it was written back');
  return {
    sentences: [
      around(
        missed.sentUs,
        'b replaces a at n1 and n2, which is a majority; n3 is cut off from n1 and still has a.',
        20,
      ),
      around(healedUs, 'Then n3 is asked: it asks the others, and hears of b, which is later than its a.', 20),
      around(
        back.sentUs,
        'Before it answers b it has a majority store b: whoever reads later, and wherever, never finds a again.',
        20,
      ),
    ],
    page: () => writeReport(recording),
  };
}

function lostWrite(): Performance {
  const script = new Script({ protocol: 'last-writer-wins', title: 'a lost write', nodes: 3, seed: 1, replay });
  const { nemesis, world } = script.run;
  nemesis.isolate(0);
  for (const value of ['a', 'b', 'c']) {
    script.put(0, 'x', value);
    script.settle();
    world.runFor(PAUSE_MS);
  }
  script.put(1, 'x', 'd');
  script.settle();
  world.runFor(PAUSE_MS);
  script.heal();
  const healedUs = world.schedule.nowUs;
  world.runFor(CONVERGENCE_MS);
  script.get(1, 'x');
  script.settle();
  const recording = script.finish('a member is cut off, and counts further than the others meanwhile');
  const [lost, read] = recording.calls.slice(-2);
  const readsC = read?.kind === 'get' && typeof read.result === 'object' && read.result.value === 'c';
  happened(readsC && lost?.kind === 'put' && typeof lost.result === 'object', 'd is acknowledged and c is read');
  const arrives = firstMessage(recording, { kind: 'store', text: 'store x = c', afterUs: healedUs });
  return {
    sentences: [
      around(
        recording.calls[0]?.invokedAt ?? 0,
        'n1 is cut off and acknowledges a, b and c: its clock counts them.',
        100,
      ),
      around(lost.invokedAt, 'Later n2 acknowledges d; its clock has not counted as far.', 100),
      around(
        arrives.sentUs,
        'When the network is whole again c has the higher timestamp and wins: d is gone, though it was acknowledged last.',
        100,
      ),
    ],
    page: () => writeReport(recording),
  };
}

function silentMember(): Performance {
  const fault = 'follower killed';
  const { recording, struckMs, longestMs, standsStill } = recordFault({
    protocol: 'broadcast',
    fault,
    nodes: 5,
    seed: 1,
    replay,
  });
  const diedUs = struckMs * 1000;
  const dead = recording.faults.find(({ kind }) => kind === 'crash')?.processes[0];
  happened(dead !== undefined && standsStill, 'a member dies, and nothing is acknowledged any more');
  const write = firstMessage(recording, { kind: 'write', afterUs: diedUs });
  const answer = firstMessage(recording, { kind: 'clock', to: write.from, afterUs: write.sentUs });
  return {
    sentences: [
      around(
        diedUs,
        `${processName(dead)} loses power. Nobody leads here: a write has its place once every member's clock is past it.`,
      ),
      around(
        write.sentUs,
        `${processName(write.from)} tells the others of a write, and with it what its own clock shows.`,
        40,
      ),
      around(
        answer.sentUs,
        `The others answer that theirs are past it. That of ${processName(dead)} is not: for ${(longestMs / 1000).toFixed(1)} s, as long as it is away, no write is acknowledged.`,
        40,
      ),
    ],
    page: () => writeReport(recording),
  };
}

const SEEDS_MAX = 200;
const PAUSE_MS = 20;
const CONVERGENCE_MS = 400;

function bothProtocols(fault: string, protocols: readonly [string, string]): readonly [RecordedFault, RecordedFault] {
  const record = (protocol: string): RecordedFault => recordFault({ protocol, fault, nodes: 5, seed: 1, replay });
  return [record(protocols[0]), record(protocols[1])];
}

/** A sentence that links to a window of `widthMs` around `atUs`. */
function around(atUs: number, text: string, widthMs = 400): Sentence {
  const fromUs = Math.max(0, atUs - widthMs * 250);
  return { text, fromUs, toUs: fromUs + widthMs * 1000, group: GROUP };
}

function ms(us: number): string {
  return `${Math.round(us / 1000)} ms`;
}
