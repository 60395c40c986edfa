/**
 * A deposed leader holds entries that were never decided, and its successor has compacted the positions where the logs
 * diverge. The tail may end before, at or after the snapshot; it must never be decided, and every replica must catch
 * up.
 *
 * The cluster checks agreement and durability after each step. The model is the list of commands that reached a quorum.
 */
import type { NodeId } from '@kvorum/common';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { ReplicatedLog } from '../src/replicated-log.ts';
import { Cluster } from './cluster.ts';
import type { ClusterOptions, LogCluster, TestedTypes } from './log-cluster.ts';
import { MultiPaxosCluster } from './multi-paxos/multi-paxos-cluster.ts';
import { RaftCluster } from './raft/raft-cluster.ts';
import { entryText } from './transcript.ts';

const ROUNDS_MAX = 40;

const scenario = fc.record({
  size: fc.constantFrom(3, 5),
  limits: fc.record({ acceptsInFlightMax: fc.constantFrom(1, 8), messageEntryBytesMax: fc.constantFrom(1, 1024) }),
  /**
   * The next four fields count commands: those decided everywhere, those on a quorum without the old leader's
   * knowledge, those in the tail, and those decided by the successor.
   */
  decided: fc.nat(3),
  unacknowledged: fc.nat(2),
  tail: fc.integer({ min: 1, max: 8 }),
  replacing: fc.integer({ min: 1, max: 6 }),
  /** How many of the successor's commands stay in its log, and how many of those the snapshot covers. */
  retained: fc.nat(5),
  covered: fc.nat(5),
  restartsBeforeOffer: fc.boolean(),
  afterInstall: fc.constantFrom('nothing', 'restart', 'crash-before-log-write'),
  /** Whether the successor fails right after the installation, so that the replica with the tail starts an election. */
  campaigns: fc.boolean(),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer T> ? T : never;

function commands(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

/** Plays the scenario. Returns whether the tail reached beyond the snapshot. */
function play<T extends TestedTypes, R extends ReplicatedLog<T>>(cluster: LogCluster<T, R>, given: Scenario): boolean {
  const minority = cluster.ids.slice(0, (given.size - 1) / 2);
  const majority = cluster.ids.slice(minority.length);
  const model: string[] = [];
  const propose = (leader: NodeId, texts: readonly string[]): void => {
    cluster.propose(leader, ...texts);
    model.push(...texts);
  };
  const roundsUntil = (goal: string, isReached: () => boolean): void => {
    for (let round = 0; round < ROUNDS_MAX && !isReached(); round += 1) cluster.rounds(1);
    expect(isReached(), goal).toBe(true);
  };

  cluster.elect(1);
  propose(1, commands('a', given.decided));
  cluster.deliverAll();
  cluster.rounds(1);
  // These commands travel in one message, so that even a window of one accept lets them through.
  propose(1, commands('b', given.limits.messageEntryBytesMax === 1 ? 0 : given.unacknowledged));
  for (const packet of cluster.packets.splice(0)) cluster.inject(packet);
  cluster.cutBetween(minority, majority);
  cluster.propose(1, ...commands('lost', given.tail));
  cluster.deliverAll();

  const successors = (): NodeId[] => cluster.leaders().filter((id) => majority.includes(id));
  roundsUntil('the majority elects a leader', () => successors().length === 1);
  cluster.rounds(2);
  const successor = successors()[0] as NodeId;
  propose(successor, commands('c', given.replacing));
  cluster.deliverAll();
  cluster.rounds(1);
  const { decidedIndex } = cluster.replica(successor);
  const compactedIndex = decidedIndex - (given.retained % given.replacing);
  for (const id of majority) cluster.compact(id, compactedIndex);

  if (given.restartsBeforeOffer) cluster.restart(1);
  cluster.heal();
  roundsUntil('the replica asks for a snapshot', () => cluster.neededSnapshot(1) !== undefined);
  expect(cluster.neededSnapshot(1)?.atLeast).toBe(compactedIndex);
  const index = Math.min(compactedIndex + given.covered, decidedIndex);
  const outlastsSnapshot = cluster.replica(1).logLength > index;
  cluster.autoPersist = given.afterInstall !== 'crash-before-log-write';
  cluster.installSnapshot(1, index, successor);
  cluster.autoPersist = true;
  if (given.afterInstall !== 'nothing') cluster.restart(1);
  expect(cluster.replica(1).decidedIndex).toBe(index);

  cluster.autoSnapshot = true;
  if (given.campaigns) {
    cluster.crash(successor);
    cluster.packets = [];
    cluster.campaign(1);
    cluster.rounds(10);
    cluster.restart(successor);
  }
  cluster.rounds(10);
  expect(cluster.leaders()).toHaveLength(1);
  propose(cluster.leaders()[0] as NodeId, ['d0']);
  cluster.deliverAll();
  roundsUntil('every log is decided to its end', () =>
    cluster.ids
      .map((id) => cluster.replica(id))
      .every((replica) => replica.decidedIndex === cluster.chosen.length && replica.logLength === replica.decidedIndex),
  );
  cluster.checkAll();
  // Raft and Multi-Paxos add entries of their own.
  expect(cluster.chosen.entries.map(entryText).filter((text) => /^[a-z]+\d$/.test(text))).toEqual(model);
  return outlastsSnapshot;
}

it.each<[string, (ids: NodeId[], options: ClusterOptions, given: Scenario) => boolean]>([
  ['Sequence Paxos', (ids, options, given) => play(new Cluster(ids, options), given)],
  ['Raft', (ids, options, given) => play(new RaftCluster(ids, options), given)],
  ['Multi-Paxos', (ids, options, given) => play(new MultiPaxosCluster(ids, options), given)],
])('%s: a snapshot replaces a divergent tail', (_, run) => {
  let longTails = 0;
  const property = fc.property(scenario, (given) => {
    const ids = Array.from({ length: given.size }, (_, i) => i + 1);
    const outlastsSnapshot = run(ids, { limits: given.limits, record: false }, given);
    if (outlastsSnapshot) longTails += 1;
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
  expect(longTails).toBeGreaterThan(40);
});
