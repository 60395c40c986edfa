/**
 * Appends, commitment, reads and snapshots: Ongaro and Ousterhout (2014), sections 5.3, 5.4 and 7; Ongaro (2014),
 * section 6.4.
 */
import { describe, expect, it } from 'vitest';
import type { RaftMessageOf } from '../../src/lab/raft/messages.ts';
import { command, stopSign } from '../log-cluster.ts';
import { LoneRaft } from './lone-raft.ts';
import { RaftCluster } from './raft-cluster.ts';

/** "c3 d3" from a position on, after an entry of `termBefore`. */
function append(
  term: number,
  from: number,
  termBefore: number,
  text: string,
  decidedIndex = 0,
): RaftMessageOf<'append'> {
  const entries = text === '' ? [] : text.split(' ');
  const entriesTerm = Number(entries[0]?.slice(1) ?? termBefore);
  const commands = entries.map((entry) => command(entry.slice(0, 1)));
  return { type: 'append', term, from, termBefore, entriesTerm, entries: commands, decidedIndex };
}

it('a write takes one append, one acknowledgement and one commit per follower', () => {
  const cluster = new RaftCluster([1, 2, 3]);
  cluster.elect(1);
  cluster.rounds(1);
  cluster.takeTrace();
  cluster.propose(1, 'a');
  cluster.deliverAll();
  expect(cluster.takeTrace()).toEqual([
    'n1->n2 append t1 1@1:[a@1] decided 1',
    'n1->n3 append t1 1@1:[a@1] decided 1',
    'n2->n1 appended t1 2',
    'n3->n1 appended t1 2',
    'n1->n2 commit t1 2',
    'n1->n3 commit t1 2',
  ]);
});

describe('a follower', () => {
  it('truncates its log only from the first conflicting entry', () => {
    const member = new LoneRaft({ log: 'a1 b1 c2 d2', decided: 1 });
    expect(member.receive(2, append(3, 1, 1, 'b1'))).toEqual(['written: n2 appended t3 2']);
    expect(member.log).toBe('a1 | b1 c2 d2');
    expect(member.receive(2, append(3, 2, 1, 'x3', 9))).toEqual(['written: n2 appended t3 3']);
    expect(member.log).toBe('a1 b1 x3 |');
  });

  it('keeps later entries when a stale append arrives', () => {
    const member = new LoneRaft();
    member.receive(2, append(1, 0, 0, 'a1 b1 c1'), append(1, 0, 0, 'a1'));
    expect(member.log).toBe('| a1 b1 c1');
  });

  it("commits only the prefix that it knows to match the leader's log", () => {
    const member = new LoneRaft({ log: 'a1 b1 c1' });
    member.receive(2, append(2, 0, 0, 'a1', 3));
    expect(member.log).toBe('a1 | b1 c1');
  });

  it.each([
    ['that ends earlier', 'a1 b1', 0, 7, 4, 'unmatched t5 7, try 2@1'],
    ['of a later term there', 'a1 b1 c3 d3 e3', 0, 5, 2, 'unmatched t5 5, try 2@1'],
    ['of an earlier term there', 'a1 b1 c2 d2', 0, 4, 4, 'unmatched t5 4, try 4@2'],
    ['but not below what is decided', 'a1 b1 c3 d3 e3', 4, 5, 2, 'unmatched t5 5, try 4@3'],
  ])('hints where a log may agree %s', (_, log, decided, from, termBefore, answer) => {
    const member = new LoneRaft({ log, decided });
    expect(member.receive(2, append(5, from, termBefore, ''))).toEqual([`written: n2 ${answer}`]);
  });
});

describe('a leader', () => {
  it('rule R5: backs up a whole term on a rejected append, and ignores a duplicate rejection', () => {
    const member = new LoneRaft({ log: 'a1 b1 c1 d4 e4 f4' });
    expect(member.lead()).toEqual(['n2 append t5 6@4:[-@5] decided 0', 'n3 append t5 6@4:[-@5] decided 0']);
    const unmatched = { type: 'unmatched', term: 5, from: 6, hintIndex: 6, hintTerm: 3 } as const;
    expect(member.receive(3, unmatched)).toEqual(['n3 append t5 3@1:[d@4 e@4 f@4] decided 0']);
    // The same answer again, late: what it is about is settled.
    expect(member.receive(3, unmatched)).toEqual([]);
  });

  it('ignores a stale rejection from a follower that has since matched', () => {
    const member = new LoneRaft({ log: 'a1 b1 c1' });
    member.lead();
    member.receive(2, { type: 'appended', term: 2, matchedIndex: 4 });
    expect(member.receive(2, { type: 'unmatched', term: 2, from: 3, hintIndex: 0, hintTerm: 0 })).toEqual([]);
    expect(member.propose('d')).toEqual(['n2 append t2 4@2:[d@2] decided 0']);
  });

  it('counts itself towards the majority only after its own write', () => {
    const member = new LoneRaft();
    member.lead();
    member.receive(2, { type: 'appended', term: 1, matchedIndex: 1 });
    expect(member.replica.decidedIndex).toBe(0);
    member.written();
    expect(member.replica.decidedIndex).toBe(1);
  });

  /** Figure 8: what a majority has of an earlier term may still be replaced. */
  it('rule R3: commits an entry of an earlier term only with one of its own', () => {
    const member = new LoneRaft({ log: 'a1 b2', term: 3 });
    member.lead();
    member.written();
    member.receive(2, { type: 'appended', term: 4, matchedIndex: 2 });
    expect(member.log).toBe('| a1 b2 -4');
    member.receive(2, { type: 'appended', term: 4, matchedIndex: 3 });
    expect(member.log).toBe('a1 b2 -4 |');
  });

  it('rule R3: decides a stop-sign of an earlier term without appending after it', () => {
    const cluster = new RaftCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.propose(1, stopSign('end'));
    cluster.crash(1);
    cluster.deliverAll();
    cluster.rounds(6);
    const [leader = 0] = cluster.leaders();
    expect(cluster.log(leader)).toBe('- !end |');
    expect(cluster.propose(leader, 'x')).toMatchObject([{ refusal: 'stopped' }]);
    const ticket = cluster.read(leader);
    cluster.deliverAll();
    expect(cluster.outcomeOf(ticket)).toBe('index 2');
  });

  it('probes a silent follower with empty appends, and resends entries once it answers', () => {
    const member = new LoneRaft();
    expect(member.lead()).toContain('n3 append t1 0@0:[-@1] decided 0');
    const alive = { 2: { term: 1, leading: false, decidedIndex: 0 } };
    expect(member.round(alive)).toContain('n3 append t1 0@0:[] decided 0');
    expect(member.round(alive)).toContain('n3 append t1 0@0:[] decided 0');
    expect(member.receive(3, { type: 'appended', term: 1, matchedIndex: 0 })).toEqual([
      'n3 append t1 0@0:[-@1] decided 0',
    ]);
  });

  it('resends an append that stays unacknowledged for three rounds', () => {
    const member = new LoneRaft();
    const alive = { 2: { term: 1, leading: false, decidedIndex: 0 } };
    member.lead();
    member.receive(2, { type: 'appended', term: 1, matchedIndex: 1 });
    member.round(alive);
    member.propose('a');
    expect([1, 2, 3].map(() => member.round(alive).filter((line) => line.startsWith('n2 append')))).toEqual([
      [],
      [],
      ['n2 append t1 1@1:[a@1] decided 0'],
    ]);
  });
});

describe('a read', () => {
  const read = { type: 'read', ticket: 7 } as const;
  const alive = { 2: { term: 4, leading: false, decidedIndex: 0 } };

  it('rule R3: waits until an entry of the term is decided, then for a majority', () => {
    const member = new LoneRaft({ log: 'a1 b2', term: 3, decided: 1 });
    member.lead();
    member.written();
    expect(member.step(read)).toEqual([]);
    expect(member.receive(2, { type: 'appended', term: 4, matchedIndex: 3 })).toContain('n3 check-leader t4 #1');
    member.receive(2, { type: 'leader-checked', term: 4, round: 1 });
    expect(member.effects?.reads).toEqual([{ ticket: 7, index: 3 }]);
  });

  it('repeats its leadership check under a new number, and ignores answers to the old one', () => {
    const member = new LoneRaft({ log: 'a1 b2', term: 3 });
    member.lead();
    member.written();
    member.receive(2, { type: 'appended', term: 4, matchedIndex: 3 });
    expect(member.step(read)).toContain('n2 check-leader t4 #1');
    expect(member.round(alive)).toContain('n2 check-leader t4 #2');
    member.receive(2, { type: 'leader-checked', term: 4, round: 1 });
    expect(member.effects?.reads).toEqual([]);
    member.receive(2, { type: 'leader-checked', term: 4, round: 2 });
    expect(member.effects?.reads).toEqual([{ ticket: 7, index: 3 }]);
  });

  it("is not confirmed by a late answer to an earlier read's leadership check", () => {
    const member = new LoneRaft({ log: 'a1 b2', term: 3 });
    member.lead();
    member.written();
    member.receive(2, { type: 'appended', term: 4, matchedIndex: 3 });
    member.step(read);
    member.receive(2, { type: 'leader-checked', term: 4, round: 1 });
    expect(member.step({ type: 'read', ticket: 8 })).toContain('n2 check-leader t4 #2');
    member.receive(3, { type: 'leader-checked', term: 4, round: 1 });
    expect(member.effects?.reads).toEqual([]);
    member.receive(2, { type: 'leader-checked', term: 4, round: 2 });
    expect(member.effects?.reads).toEqual([{ ticket: 8, index: 3 }]);
  });

  it('is refused by a leader that is deposed', () => {
    const member = new LoneRaft();
    member.lead();
    member.step(read);
    member.receive(2, { type: 'outdated', term: 9 });
    expect(member.effects?.reads).toEqual([{ ticket: 7, refusal: 'not-leader' }]);
  });
});

describe('a snapshot', () => {
  const proof = [
    { from: 0, term: 1 },
    { from: 2, term: 3 },
  ];

  it('catches up a follower that needs entries which the leader has compacted', () => {
    const cluster = new RaftCluster([1, 2, 3], { autoSnapshot: true });
    cluster.elect(1);
    cluster.cut(1, 3);
    cluster.propose(1, 'a', 'b', 'c');
    cluster.deliverAll();
    cluster.compact(1);
    cluster.heal();
    cluster.rounds(6);
    cluster.propose(1, 'd');
    cluster.deliverAll();
    expect(cluster.log(3)).toBe('(4) d |');
  });

  it('keeps the entries after it if the log matches its last entry', () => {
    const member = new LoneRaft({ log: 'a1 b1 c3 d3' });
    member.step({ type: 'snapshot-installed', index: 3, proof });
    expect(member.log).toBe('| d3');
  });

  it('replaces the whole log if the log conflicts with its last entry', () => {
    const member = new LoneRaft({ log: 'a1 b1 c2 d2' });
    member.step({ type: 'snapshot-installed', index: 3, proof });
    expect(member.log).toBe('|');
    expect(member.replica.logLength).toBe(3);
    expect(member.replica.heartbeat().term).toBe(3);
  });

  it('is ignored if it ends below the decided index', () => {
    const member = new LoneRaft({ log: 'a1 b1 c3 d3', decided: 4 });
    expect(member.step({ type: 'snapshot-installed', index: 3, proof })).toEqual([]);
    expect(member.receive(2, { type: 'offer-snapshot', term: 3, index: 2 })).toEqual(['written: n2 appended t3 4']);
    expect(member.events).not.toContain('snapshot-needed');
  });
});
