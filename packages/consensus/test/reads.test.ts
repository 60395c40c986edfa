/** Linearizable reads without a log write: Ongaro (2014), section 6.4, carried over to ballots. */
import { describe, expect, it } from 'vitest';
import type { Message } from '../src/sequence-paxos/messages.ts';
import { Cluster } from './cluster.ts';
import { ballot, entries, heartbeat, Lone } from './lone.ts';

const members = [1, 2, 3];

/** Member 1 leads and has decided "a". */
function clusterWithLeader(ids: readonly number[] = members): Cluster {
  const cluster = new Cluster(ids);
  cluster.elect(1);
  cluster.propose(1, 'a');
  cluster.deliverAll();
  cluster.takeTrace();
  return cluster;
}

function confirmRead(cluster: Cluster, from: number, round: number, inBallot = cluster.replica(1).leaderBallot): void {
  const message: Message = { type: 'read-checked', ballot: inBallot, round };
  cluster.step(1, [{ type: 'message', from, message }]);
}

describe('rule 18: a read', () => {
  it('notes the decided index, confirms the ballot with a majority, and is served', () => {
    const cluster = clusterWithLeader();
    const ticket = cluster.read(1);
    expect(cluster.outcomeOf(ticket)).toBeUndefined();
    cluster.deliverAll();
    expect(cluster.takeTrace()).toEqual([
      'n1->n2 read-check 1.n1 #1',
      'n1->n3 read-check 1.n1 #1',
      'n2->n1 read-checked 1.n1 #1',
      'n3->n1 read-checked 1.n1 #1',
    ]);
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('gets the decided index from the start of its round, and appends nothing to the log', () => {
    const cluster = clusterWithLeader();
    const ticket = cluster.read(1);
    const checks = cluster.take({ type: 'read-check' });
    cluster.propose(1, 'b');
    cluster.deliverAll();
    expect(cluster.log(1)).toBe('a b |');
    for (const packet of checks) cluster.inject(packet);
    cluster.deliverAll();
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
    expect(cluster.replica(1).logLength).toBe(2);
  });

  it('that arrives during a round waits for the next one, with its own number', () => {
    const cluster = clusterWithLeader();
    const first = cluster.read(1);
    const checks = cluster.take({ type: 'read-check' });
    cluster.propose(1, 'b');
    cluster.deliverAll();
    cluster.takeTrace();
    const second = cluster.read(1);
    const third = cluster.read(1);
    expect(cluster.takeTrace()).toEqual([]);
    for (const packet of checks) cluster.inject(packet);
    cluster.deliver({ from: 2 });
    expect(cluster.outcomeOf(first)).toBe('index 1');
    expect(cluster.outcomeOf(second)).toBeUndefined();
    expect(cluster.trace.slice(-1)).toEqual(['n1->n2 read-check 1.n1 #2']);
    cluster.deliverAll();
    expect(cluster.outcomeOf(second)).toBe('index 2');
    expect(cluster.outcomeOf(third)).toBe('index 2');
  });

  it("checks only with the previous read's fastest quorum, until the heartbeat round after eight reads", () => {
    const cluster = clusterWithLeader([1, 2, 3, 4, 5]);
    cluster.read(1);
    for (const id of [4, 3, 2, 5]) {
      cluster.deliver({ to: id });
      cluster.deliver({ from: id });
    }
    cluster.takeTrace();
    cluster.read(1);
    expect(cluster.takeTrace()).toEqual([4, 3].map((id) => `n1->n${id} read-check 1.n1 #2`));
    const checksAfterRound = (): number => {
      cluster.deliverAll();
      cluster.round([1]);
      cluster.takeTrace();
      cluster.read(1);
      return cluster.takeTrace().length;
    };
    expect(Array.from({ length: 9 }, checksAfterRound)).toEqual([2, 2, 2, 2, 2, 2, 2, 4, 2]);
  });

  it('checks with all members after a heartbeat round in which one was silent', () => {
    const cluster = clusterWithLeader();
    cluster.read(1);
    cluster.deliverAll();
    cluster.cut(1, 2);
    cluster.round([1]);
    const ticket = cluster.read(1);
    cluster.deliverAll();
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('checks with the remaining members if a ninth read arrives before it is confirmed', () => {
    const cluster = clusterWithLeader();
    cluster.read(1);
    cluster.deliverAll();
    const ticket = cluster.read(1);
    cluster.packets = [];
    cluster.takeTrace();
    for (let reads = 0; reads < 8; reads += 1) cluster.read(1);
    expect(cluster.takeTrace()).toEqual([]);
    cluster.read(1);
    expect(cluster.takeTrace()).toEqual(['n1->n3 read-check 1.n1 #2']);
    cluster.deliverAll();
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('shares one confirmation round with the other reads of its step', () => {
    const cluster = clusterWithLeader();
    cluster.step(1, [
      { type: 'read', ticket: 901 },
      { type: 'read', ticket: 902 },
    ]);
    expect(cluster.takeTrace()).toHaveLength(2);
    cluster.deliverAll();
    expect([901, 902].map((ticket) => cluster.outcomeOf(ticket))).toEqual(['index 1', 'index 1']);
  });

  it('ignores confirmations with another round number', () => {
    const cluster = clusterWithLeader();
    cluster.read(1);
    cluster.deliverAll();
    const ticket = cluster.read(1);
    confirmRead(cluster, 2, 1);
    confirmRead(cluster, 2, 3);
    expect(cluster.outcomeOf(ticket)).toBeUndefined();
    confirmRead(cluster, 2, 2);
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('ignores confirmations of another ballot', () => {
    const cluster = clusterWithLeader();
    const ticket = cluster.read(1);
    confirmRead(cluster, 2, 1, ballot(1, 2));
    confirmRead(cluster, 2, 1, ballot(0, 1));
    expect(cluster.outcomeOf(ticket)).toBeUndefined();
  });

  it('counts a duplicated confirmation once', () => {
    const cluster = clusterWithLeader([1, 2, 3, 4, 5]);
    const ticket = cluster.read(1);
    for (let i = 0; i < 3; i += 1) confirmRead(cluster, 2, 1);
    expect(cluster.outcomeOf(ticket)).toBeUndefined();
    confirmRead(cluster, 3, 1);
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('a lost check is repeated in the next heartbeat round, to those who did not answer', () => {
    const cluster = clusterWithLeader([1, 2, 3, 4, 5]);
    const ticket = cluster.read(1);
    cluster.deliver({ to: 2 });
    cluster.deliver({ from: 2 });
    cluster.packets = [];
    cluster.takeTrace();
    cluster.round([1]);
    expect(cluster.takeTrace()).toEqual([3, 4, 5].map((id) => `n1->n${id} read-check 1.n1 #1`));
    cluster.deliverAll();
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('a member that promised a higher ballot does not confirm', () => {
    const replica = new Lone(2, members, { promised: ballot(9, 3), accepted: ballot(8, 1), log: 'a' });
    expect(replica.receive(1, { type: 'read-check', ballot: ballot(8, 1), round: 1 })).toEqual([]);
    expect(replica.receive(3, { type: 'read-check', ballot: ballot(9, 3), round: 1 })).toEqual([
      'n3 read-checked 9.n3 #1',
    ]);
  });

  it('is not served by a leader that is unaware of being deposed', () => {
    const cluster = clusterWithLeader();
    cluster.cut(1, 2);
    cluster.cut(1, 3);
    cluster.elect(2);
    cluster.propose(2, 'b');
    cluster.deliverAll();
    expect(cluster.replica(1).leading).toBe(true);
    const ticket = cluster.read(1);
    cluster.heal();
    cluster.step(1, [{ type: 'heartbeat-round', replies: new Map([2, 3].map((id) => [id, heartbeat()])) }]);
    cluster.deliver({ type: 'read-check' });
    expect(cluster.packets.filter(({ message }) => message.type === 'read-checked')).toEqual([]);
    expect(cluster.outcomeOf(ticket)).toBeUndefined();
    cluster.rounds(1);
    expect(cluster.outcomeOf(ticket)).toMatch(/^(not-leader|no-quorum)$/);
  });

  it('is refused when the leader steps down, whether its round has started or not', () => {
    const cluster = clusterWithLeader();
    const tickets = [cluster.read(1), cluster.read(1)];
    cluster.campaign(2);
    cluster.deliverAll();
    expect(tickets.map((ticket) => cluster.outcomeOf(ticket))).toEqual(['not-leader', 'not-leader']);
  });

  it('is served at once in a group of one', () => {
    const cluster = new Cluster([1]);
    cluster.elect(1);
    cluster.propose(1, 'a');
    expect(cluster.outcomeOf(cluster.read(1))).toBe('index 1');
  });
});

describe('no read before every inherited entry is decided', () => {
  it('a new leader starts the read check only after all adopted entries are decided', () => {
    const leader = new Lone(1, members, { accepted: ballot(5, 3), log: 'a' });
    leader.round();
    const promise = {
      acceptedBallot: ballot(5, 3),
      logLength: 2,
      decidedIndex: 0,
      suffixFrom: 1,
      suffix: entries('b'),
    };
    leader.receive(2, { type: 'promise', ballot: leader.replica.leaderBallot, ...promise });
    expect(leader.log).toBe('| a b');
    const readOutcomes = () => leader.effects?.reads;
    expect(leader.step({ type: 'read', ticket: 1 })).toEqual([]);
    leader.written();
    leader.receive(2, { type: 'accepted', ballot: leader.replica.leaderBallot, acceptedIndex: 1 });
    expect(leader.log).toBe('a | b');
    leader.receive(2, { type: 'read-checked', ballot: leader.replica.leaderBallot, round: 1 });
    leader.receive(3, { type: 'read-checked', ballot: leader.replica.leaderBallot, round: 1 });
    expect(readOutcomes()).toEqual([]);
    expect(leader.receive(2, { type: 'accepted', ballot: leader.replica.leaderBallot, acceptedIndex: 2 })).toEqual([
      'n2 decide 6.n1 2',
      'n2 read-check 6.n1 #1',
      'n3 read-check 6.n1 #1',
    ]);
    leader.receive(2, { type: 'read-checked', ballot: leader.replica.leaderBallot, round: 1 });
    expect(readOutcomes()).toEqual([{ ticket: 1, index: 2 }]);
  });

  it("a read does not wait for undecided entries of the leader's own ballot", () => {
    const cluster = clusterWithLeader();
    cluster.propose(1, 'b');
    cluster.drop();
    const ticket = cluster.read(1);
    cluster.deliver({ type: 'read-check' });
    cluster.deliver({ type: 'read-checked' });
    expect(cluster.outcomeOf(ticket)).toBe('index 1');
  });

  it('a candidate refuses reads during the prepare phase', () => {
    const cluster = clusterWithLeader();
    cluster.campaign(2);
    expect(cluster.outcomeOf(cluster.read(2))).toBe('not-leader');
  });
});
