/**
 * Leadership transfer: Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 3.10, for every protocol with
 * a log.
 */
import type { NodeId } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { Cluster } from './cluster.ts';
import { ballot, heartbeat, Lone } from './lone.ts';
import { MultiPaxosCluster } from './multi-paxos/multi-paxos-cluster.ts';
import { runTransferringSchedule as runMultiPaxos } from './multi-paxos/multi-paxos-schedule.ts';
import { RaftCluster } from './raft/raft-cluster.ts';
import { runTransferringSchedule as runRaft } from './raft/raft-schedule.ts';
import { runTransferringSchedule as runSequencePaxos } from './schedule.ts';

const members = [1, 2, 3];

it("rule 20: a transfer's target receives the proposals of the same step, then campaigns at once", () => {
  const cluster = new Cluster(members);
  cluster.elect(1);
  cluster.rounds(1);
  cluster.takeTrace();
  const entry = { kind: 'command', payload: Uint8Array.of(0x61) } as const;
  cluster.step(1, [
    { type: 'transfer-leader', to: 3 },
    { type: 'propose', ticket: 1, entry },
  ]);
  cluster.deliverAll();
  expect(cluster.takeTrace()).toEqual([
    'n1->n2 accept 1.n1 0:[a] decided 0',
    'n1->n3 accept 1.n1 0:[a] decided 0',
    'n1->n3 timeout-now 1.n1',
    'n2->n1 accepted 1.n1 1',
    'n3->n1 accepted 1.n1 1',
    'n3->n1 prepare 2.n3 log 1.n1:1 from 0',
    'n3->n2 prepare 2.n3 log 1.n1:1 from 0',
    'n1->n2 decide 1.n1 1',
    'n1->n3 decide 1.n1 1',
    'n1->n3 promise 2.n3 log 1.n1:1 decided 1 suffix 1:[]',
    'n2->n3 promise 2.n3 log 1.n1:1 decided 0 suffix 1:[]',
    'n3->n1 accept-sync 2.n3 [1,1) 1:[] decided 1',
    'n3->n2 accept-sync 2.n3 [1,1) 1:[] decided 1',
    'n1->n3 accepted 2.n3 1',
    'n2->n3 accepted 2.n3 1',
  ]);
  expect(cluster.leaders()).toEqual([3]);
});

describe.each([
  ['Sequence Paxos', () => new Cluster(members)],
  ['Raft', () => new RaftCluster(members)],
  ['Multi-Paxos', () => new MultiPaxosCluster(members)],
])('a leader of %s', (_name, create) => {
  /** Returns a cluster in which member 1 leads and every member has an entry. */
  function clusterWithLeader(): Pick<Cluster, 'cut' | 'deliverAll' | 'leaders' | 'log' | 'propose' | 'rounds'> & {
    transferTo(to: NodeId): readonly string[];
  } {
    const cluster = create() as Cluster;
    cluster.elect(1);
    cluster.propose(1, 'a');
    cluster.deliverAll();
    cluster.rounds(1);
    const transferTo = (to: NodeId): readonly string[] =>
      cluster.step(1, [{ type: 'transfer-leader', to }]).events.map(({ type }) => type);
    return Object.assign(cluster, { transferTo });
  }

  it('transfers leadership to the named member without losing a proposal in flight', () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, 'b');
    expect(cluster.transferTo(2)).toEqual(['leader-transferred']);
    cluster.deliverAll();
    cluster.rounds(1);
    expect(cluster.leaders()).toEqual([2]);
    expect(cluster.log(1)).toContain('a b');
    expect(cluster.log(1)).toMatch(/\|$/);
  });

  it('does not transfer leadership to a member that lags by more than one message', () => {
    const cluster = clusterWithLeader();
    cluster.cut(1, 2);
    cluster.propose(1, ...Array.from({ length: 3 }, (_, i) => String(i).repeat(2 ** 20)));
    cluster.deliverAll();
    expect(cluster.transferTo(2)).toEqual([]);
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual([1]);
  });

  it("keeps leading and deciding if the transfer's target is unreachable", () => {
    const cluster = clusterWithLeader();
    cluster.cut(1, 2);
    cluster.transferTo(2);
    cluster.deliverAll();
    cluster.propose(1, 'c');
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual([1]);
    expect(cluster.log(1)).toMatch(/c \|$/);
  });
});

it('a follower campaigns on timeout-now only if its current leader sent it', () => {
  const leader = ballot(4, 2);
  const follower = new Lone(1, members, { promised: leader, accepted: leader, log: 'a' });
  const replies = new Map([
    [2, heartbeat({ ballot: leader, leaderBallot: leader, happy: true })],
    [3, heartbeat({ leaderBallot: leader })],
  ]);
  follower.round(replies);
  expect(follower.receive(3, { type: 'timeout-now', ballot: ballot(3, 3) })).toEqual([]);
  expect(follower.receive(2, { type: 'timeout-now', ballot: leader })).toHaveLength(2);
  expect(follower.events).toContain('asked-to-lead');
});

it.each([
  ['Sequence Paxos', runSequencePaxos],
  ['Raft', runRaft],
  ['Multi-Paxos', runMultiPaxos],
])('random schedules of %s keep all invariants across leadership transfers', (_name, run) => {
  let transfers = 0;
  for (let seed = 1; seed <= runsOf(100); seed += 1) {
    const ids = seed % 2 === 0 ? [7, 2, 40] : [3, 9, 1, 12, 5];
    const cluster = run(ids, seed, 400);
    transfers += cluster.counts.get('leader-transferred') ?? 0;
  }
  expect(transfers).toBeGreaterThan(runsOf(100));
});
