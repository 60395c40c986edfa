/** Regression tests: each is the shortest scenario that reproduces a past bug. */
import { describe, expect, it } from 'vitest';
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { ZERO_BALLOT } from '../src/sequence-paxos/ballot.ts';
import type { Message } from '../src/sequence-paxos/messages.ts';
import { Cluster, stopSign } from './cluster.ts';
import type { OnDisk } from './lone.ts';
import { ballot, entries, Lone } from './lone.ts';

const members = [1, 2, 3];
const five = [1, 2, 3, 4, 5];

function leaderOf(ids: readonly number[], disk: OnDisk): Lone {
  const leader = new Lone(1, ids, disk);
  leader.round();
  expect(leader.replica.leaderBallot.node).toBe(1);
  return leader;
}

function promiseOf(leader: Lone, fields: Omit<Extract<Message, { type: 'promise' }>, 'type' | 'ballot'>): Message {
  return { type: 'promise', ballot: leader.replica.leaderBallot, ...fields };
}

describe('a snapshot that arrives late', () => {
  it('at a follower that last promised its own ballot: it sends no message to itself', () => {
    const replica = new Lone(2, members, { promised: ballot(5, 2), accepted: ballot(4, 1), log: 'a' });
    const lines = replica.step({ type: 'snapshot-installed', index: 3, proof: ZERO_BALLOT });
    expect(lines.filter((line) => line.startsWith('n2 '))).toEqual([]);
  });

  it('at a leader that was superseded: it does not acknowledge its undecided proposal', () => {
    const cluster = supersededLeaderWithSnapshotUnderWay();
    cluster.propose(1, 'x');
    expect(() => cluster.installNeeded(1)).not.toThrow();
  });

  it('at a leader that was superseded: its followers do not take its undecided entries for decided', () => {
    const cluster = supersededLeaderWithSnapshotUnderWay();
    cluster.propose(1, 'x');
    cluster.deliver({ from: 1, to: 2 });
    expect(cluster.log(2)).toBe('a b c | x');
    try {
      cluster.installNeeded(1);
    } catch {
      // The test above covers the false acknowledgement.
    }
    cluster.deliverAll();
    cluster.round([1, 2]);
    expect(cluster.log(2)).toBe('a b c | x');
  });

  it('at a leader that was superseded: the group heals afterwards', () => {
    const cluster = supersededLeaderWithSnapshotUnderWay();
    cluster.installNeeded(1);
    cluster.deliverAll();
    cluster.heal();
    cluster.rounds(8);
    const [leader] = cluster.leaders();
    expect(cluster.leaders()).toHaveLength(1);
    cluster.propose(leader as number, 'healed');
    cluster.deliverAll();
    cluster.rounds(1);
    for (const id of five) expect(cluster.log(id)).toMatch(/^(\(\d+\)|a b c)( y z)? healed \|$/);
    cluster.checkAll();
  });

  /**
   * Member 1 leads 2.n1 with "a b c", while a snapshot that it asked of member 3 in its prepare phase is still in
   * flight; then 3.n3 decides "y z" with 4 and 5, and neither 1 nor 2 hears of it.
   */
  function supersededLeaderWithSnapshotUnderWay(): Cluster {
    const cluster = new Cluster(five);
    cluster.cutBetween([3, 4, 5], [1, 2]);
    cluster.elect(3);
    cluster.propose(3, 'a', 'b', 'c');
    cluster.deliverAll();
    cluster.compact(3);
    cluster.heal();
    cluster.campaign(1);
    cluster.deliver({ to: 3 });
    cluster.deliver({ from: 3, to: 1 });
    expect(cluster.neededSnapshot(1)).toMatchObject({ from: 3, atLeast: 3 });
    cluster.deliverAll();
    expect(cluster.replica(1).leading).toBe(true);
    cluster.cutBetween([3, 4, 5], [1, 2]);
    cluster.elect(3);
    cluster.propose(3, 'y', 'z');
    cluster.deliverAll();
    cluster.heal();
    cluster.cutBetween([4, 5], [1, 2]);
    cluster.cut(2, 3);
    cluster.takeTrace();
    return cluster;
  }

  it('at a follower, from a later leader: the old leader tolerates the follower being ahead of its log', () => {
    expectMark('promised-by-snapshot');
    const cluster = new Cluster(five);
    cluster.cut(2, 3);
    cluster.elect(3);
    cluster.propose(3, 'a', 'b', 'c');
    cluster.deliverAll();
    cluster.compact(3);
    cluster.heal();
    cluster.rounds(1);
    expect(cluster.neededSnapshot(2)).toMatchObject({ from: 3 });
    cluster.elect(1);
    expect(cluster.log(2)).toMatch(/^a b c/);
    cluster.cutBetween([3, 4, 5], [1, 2]);
    cluster.elect(3);
    cluster.propose(3, 'y', 'z');
    cluster.deliverAll();
    cluster.heal();
    for (const id of [3, 4, 5]) cluster.cut(1, id);
    for (const id of [4, 5]) cluster.cut(2, id);
    cluster.installNeeded(2);
    expect(cluster.replica(2).decidedIndex).toBe(5);
    expect(() => cluster.deliverAll()).not.toThrow();
    cluster.round([2]);
    expect(() => cluster.deliverAll()).not.toThrow();
  });

  it('at a candidate: a duplicate promise that ends below the snapshot does no harm', () => {
    const cluster = new Cluster(members);
    cluster.cut(1, 2);
    cluster.cut(1, 3);
    cluster.elect(2);
    cluster.propose(2, 'a', 'b', 'c', 'd');
    cluster.deliverAll();
    cluster.compact(2);
    cluster.heal();
    cluster.cut(1, 3);
    cluster.campaign(1);
    cluster.deliver({ to: 2 });
    const [promise] = cluster.take({ type: 'promise' });
    if (promise === undefined) throw new Error('no promise');
    cluster.inject(promise);
    expect(cluster.neededSnapshot(1)).toMatchObject({ from: 2, atLeast: 4 });
    cluster.cut(1, 2);
    cluster.elect(3);
    cluster.propose(3, 'e');
    cluster.deliverAll();
    cluster.heal();
    cluster.cut(1, 3);
    cluster.installNeeded(1);
    expect(cluster.replica(1).decidedIndex).toBe(5);
    expect(() => cluster.inject(promise)).not.toThrow();
    cluster.heal();
    cluster.rounds(6);
    cluster.checkAll();
    expect(cluster.leaders()).toHaveLength(1);
  });

  it('at a candidate: the next part of an earlier promise triggers no snapshot request', () => {
    const leader = leaderOf(five, { promised: ballot(8, 1) });
    const head = { acceptedBallot: ballot(6, 2), logLength: 6, decidedIndex: 1 };
    leader.receive(2, promiseOf(leader, { ...head, suffixFrom: 0, suffix: entries('a b') }));
    leader.step({ type: 'snapshot-installed', index: 1, proof: ZERO_BALLOT });
    leader.receive(2, promiseOf(leader, { ...head, suffixFrom: 2, suffix: entries('c d') }));
    expect(leader.events).toEqual([]);
  });
});

describe('election', () => {
  it("a member catches up after promising a ballot above the leader's that no other member saw", () => {
    expectMark('left-behind-member');
    const cluster = new Cluster(members);
    cluster.elect(1);
    cluster.rounds(2);
    cluster.cut(3, 1);
    cluster.cut(3, 2);
    cluster.propose(1, 'a');
    cluster.deliverAll();
    cluster.heal();
    cluster.campaign(3);
    cluster.drop();
    cluster.restart(3);
    expect(cluster.replica(3).leaderBallot.node).toBe(3);
    cluster.rounds(8);
    const [leader] = cluster.leaders();
    cluster.propose(leader as number, 'b');
    cluster.deliverAll();
    cluster.rounds(1);
    expect(members.map((id) => cluster.log(id))).toEqual(['a b |', 'a b |', 'a b |']);
  });
});

describe('rule 16: a compacted stop-sign', () => {
  it('still makes the leader refuse proposals', () => {
    const cluster = new Cluster([1]);
    cluster.elect(1);
    cluster.propose(1, 'a', stopSign('next'));
    cluster.compact(1);
    expect(cluster.propose(1, 'b')).toMatchObject([{ refusal: 'stopped' }]);
  });

  it('still makes the leader refuse proposals after a restart', () => {
    const cluster = new Cluster([1]);
    cluster.elect(1);
    cluster.propose(1, 'a', stopSign('next'));
    cluster.compact(1);
    cluster.restart(1);
    cluster.elect(1);
    expect(cluster.propose(1, 'b')).toMatchObject([{ refusal: 'stopped' }]);
  });
});

it('a follower accepts an AcceptSync part of 131,072 entries', () => {
  const count = 131_072;
  const replica = new Lone(2, members, { promised: ballot(9, 1) });
  const message = { type: 'accept-sync', ballot: ballot(9, 1), from: 0, to: count, at: 0, decidedIndex: 0 } as const;
  const empty = { kind: 'command', payload: new Uint8Array(0) } as const;
  const many = Array.from({ length: count }, () => empty);
  expect(() => replica.receive(1, { ...message, entries: many })).not.toThrow();
  expect(replica.replica.logLength).toBe(count);
});
