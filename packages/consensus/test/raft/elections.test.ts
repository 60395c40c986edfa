/**
 * Terms, votes, PreVote and CheckQuorum: Ongaro and Ousterhout (2014), sections 5.1, 5.2, 5.4.1; Ongaro (2014),
 * sections 6.2, 9.6.
 */
import { describe, expect, it } from 'vitest';
import type { RaftHeartbeat } from '../../src/lab/raft/types.ts';
import { LoneRaft } from './lone-raft.ts';
import { RaftCluster } from './raft-cluster.ts';

const follows = (term: number): RaftHeartbeat => ({ term, leading: false, decidedIndex: 0 });
const leads = (term: number): RaftHeartbeat => ({ term, leading: true, decidedIndex: 0 });

describe('a vote', () => {
  it('is durable before it is sent, and goes to one candidate per term, even across a restart', () => {
    const member = new LoneRaft();
    const ask = { type: 'ask-vote', term: 3, lastTerm: 0, logLength: 0 } as const;
    expect(member.receive(2, ask)).toEqual(['written: n2 vote t3']);
    expect(member.effects?.persist?.hardState).toMatchObject({ term: 3, votedFor: 2 });
    expect(member.receive(3, ask)).toEqual([]);
    expect(member.receive(2, ask)).toEqual(['written: n2 vote t3']);
    expect(new LoneRaft({ term: 3, votedFor: 2 }).receive(3, ask)).toEqual([]);
  });

  it.each([
    ['a shorter log', 2, 2, []],
    ['a longer log that ends in an earlier term', 1, 9, []],
    ['the same log', 2, 3, ['written: n2 vote t5']],
    ['a shorter log that ends in a later term', 3, 1, ['written: n2 vote t5']],
  ])('is granted only if the candidate is up to date: %s', (_, lastTerm, logLength, answer) => {
    const member = new LoneRaft({ log: 'a1 b2 c2', term: 4 });
    expect(member.receive(2, { type: 'ask-vote', term: 5, lastTerm, logLength })).toEqual(answer);
  });

  it('counts for the candidate that cast it only once it is on disk', () => {
    const lone = new RaftCluster([6], { autoPersist: false });
    lone.round();
    expect(lone.leaders()).toEqual([]);
    lone.persist(6);
    expect(lone.leaders()).toEqual([6]);
  });
});

it('a member answers a stale message with its current term, and adopts a later term from such an answer', () => {
  const member = new LoneRaft({ term: 7 });
  const append = { type: 'append', from: 0, termBefore: 0, entriesTerm: 0, entries: [], decidedIndex: 0 } as const;
  expect(member.receive(2, { ...append, term: 5 })).toEqual(['written: n2 outdated t7']);
  expect(member.receive(3, { type: 'ask-pre-vote', term: 6, lastTerm: 0, logLength: 0 })).toEqual([
    'written: n3 outdated t7',
  ]);
  // And takes it over, though it comes from nobody who leads.
  member.receive(2, { type: 'outdated', term: 9 });
  expect(member.replica.heartbeat().term).toBe(9);
});

it('a member ignores and reports an implausibly high term', () => {
  const member = new LoneRaft({ term: 7 });
  expect(member.receive(2, { type: 'ask-vote', term: 2 ** 40, lastTerm: 0, logLength: 0 })).toEqual([]);
  expect(member.events).toEqual(['implausible']);
  member.round({ 2: leads(2 ** 40) });
  expect(member.events).toContain('implausible');
  expect(member.replica.heartbeat().term).toBe(7);
});

describe('PreVote', () => {
  const ask = { type: 'ask-pre-vote', term: 5, lastTerm: 9, logLength: 9 } as const;

  it('changes no term before a majority would vote', () => {
    const member = new LoneRaft({ term: 3 });
    expect(member.round()).toEqual(['n2 ask-pre-vote t4 log 0@0', 'n3 ask-pre-vote t4 log 0@0']);
    for (let rounds = 0; rounds < 5; rounds += 1) member.round();
    expect(member.replica.heartbeat().term).toBe(3);
    expect(member.receive(2, { type: 'pre-vote', term: 4 })).toEqual([
      'written: n2 ask-vote t4 log 0@0',
      'written: n3 ask-vote t4 log 0@0',
    ]);
  });

  it('is refused while the member hears from a leader, and granted once it no longer does', () => {
    const member = new LoneRaft({ term: 4 });
    member.round({ 3: leads(4) });
    expect(member.replica.seesLeader).toBe(true);
    expect(member.receive(2, ask)).toEqual([]);
    member.round({ 3: follows(4) });
    expect(member.receive(2, ask)).toEqual(['n2 pre-vote t5']);
  });

  it('is given by another candidate, which has forgotten its leader', () => {
    const member = new LoneRaft({ term: 4 });
    member.round({ 3: leads(4) });
    for (let rounds = 0; rounds < 3; rounds += 1) member.round();
    expect(member.replica.seesLeader).toBe(false);
    expect(member.receive(2, ask)).toEqual(['n2 pre-vote t5']);
  });

  it('keeps a member that was cut off from deposing the leader', () => {
    const cluster = new RaftCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.onlyLinks([1, 2]);
    cluster.rounds(10);
    cluster.heal();
    cluster.rounds(3);
    expect(cluster.leaders()).toEqual([1]);
    expect(cluster.replica(3).term).toEqual({ number: 1, node: 1 });
  });
});

describe('CheckQuorum', () => {
  it('a leader without a majority reports it, refuses proposals, and steps down a round later', () => {
    const member = new LoneRaft();
    member.lead();
    expect(member.replica.hasQuorum).toBe(true);
    member.round();
    expect(member.events).toEqual(['quorum-lost']);
    member.propose('x');
    expect(member.effects?.proposals).toEqual([{ ticket: 1, refusal: 'no-quorum' }]);
    member.round();
    expect(member.events).toContain('stepped-down');
    expect(member.replica.leading).toBe(false);
  });

  it('a leader regains its quorum if a majority answers in the next round', () => {
    const member = new LoneRaft();
    member.lead();
    member.round();
    member.round({ 2: follows(1) });
    expect(member.replica.hasQuorum).toBe(true);
  });
});

it('rule R4: a leader with a stalled disk transfers leadership and does not campaign while stalled', () => {
  const member = new LoneRaft();
  member.lead();
  const replies = new Map([[2, follows(1)]]);
  expect(member.step({ type: 'heartbeat-round', replies, stalled: true })).toEqual(['n2 timeout-now t1']);
  expect(member.events).toContain('stepped-down');
  for (let rounds = 0; rounds < 5; rounds += 1) {
    expect(member.step({ type: 'heartbeat-round', replies, stalled: true })).toEqual([]);
  }
});

describe('leadership transfer', () => {
  it('picks the follower with the longest matching log', () => {
    const member = new LoneRaft();
    member.lead();
    member.propose('x');
    member.receive(3, { type: 'appended', term: 1, matchedIndex: 2 });
    member.receive(2, { type: 'appended', term: 1, matchedIndex: 1 });
    const answered = new Map([2, 3].map((id) => [id, follows(1)]));
    expect(member.step({ type: 'heartbeat-round', replies: answered, stalled: true })).toContain('n3 timeout-now t1');
  });

  it('makes the successor campaign without PreVote, even while it hears the leader', () => {
    const member = new LoneRaft({ term: 4 });
    member.round({ 3: leads(4) });
    const asks = ['written: n2 ask-vote t5 log 0@0', 'written: n3 ask-vote t5 log 0@0'];
    expect(member.receive(3, { type: 'timeout-now', term: 4 })).toEqual(asks);
    expect(member.replica.leading).toBe(false);
    member.written();
    member.receive(2, { type: 'vote', term: 5 });
    expect(member.replica.leading).toBe(true);
  });

  it('is rejected if it comes from an earlier term', () => {
    expect(new LoneRaft({ term: 5 }).receive(3, { type: 'timeout-now', term: 4 })).toEqual(['written: n3 outdated t5']);
  });
});

/** What Raft is known for: who has the whole log reaches no majority, and who reaches one lacks an entry. */
it('rule R6: no leader is elected while the only member that reaches a majority lacks a decided entry', () => {
  const cluster = new RaftCluster([1, 2, 3, 4, 5]);
  cluster.elect(1);
  cluster.cut(1, 5);
  cluster.propose(1, 'a');
  cluster.deliverAll();
  cluster.rounds(1);
  cluster.onlyLinks([5, 2], [5, 3], [5, 4]);
  cluster.rounds(30);
  expect(cluster.leaders()).toEqual([]);
  cluster.heal();
  cluster.rounds(8);
  expect(cluster.leaders()).toHaveLength(1);
});
