/** Ballots and both phases: Lamport (2001), sections 2 and 3; van Renesse and Altinbuken (2015), section 2. */
import { describe, expect, it } from 'vitest';
import type { PhaseOneMessageOf } from '../../src/lab/multi-paxos/messages.ts';
import type { TermMessageOf } from '../../src/lab/term-log/messages.ts';
import { command } from '../log-cluster.ts';
import { LoneMultiPaxos, logOf, runsOf } from './lone-multi-paxos.ts';
import { MultiPaxosCluster } from './multi-paxos-cluster.ts';

function promise(
  term: number,
  log: string,
  accepted: string,
  part = { from: 0, to: 99 },
): PhaseOneMessageOf<'promise'> {
  const { entries, logTerms } = logOf(log);
  const about = { logLength: entries.length, logTerms, accepted: runsOf(accepted), compactedIndex: 0 };
  return { type: 'promise', term, from: part.from, entries: entries.slice(part.from, part.to), ...about };
}

function append(term: number, from: number, termBefore: number, text: string): TermMessageOf<'append'> {
  const { entries, logTerms } = logOf(text);
  const entriesTerm = logTerms[0]?.term ?? termBefore;
  return { type: 'append', term, from, termBefore, entriesTerm, entries, decidedIndex: 0 };
}

describe('a promise', () => {
  it("is durable before it is sent, lists each entry's ballot, and fences off lower ballots", () => {
    const member = new LoneMultiPaxos({ promised: 3, log: 'a1 b1', accepted: '0@3 1@1' });
    expect(member.receive(2, { type: 'prepare', term: 6, from: 0 })).toEqual([
      'written: n2 promise t6 0:[a b] of 2, accepted 0@3 1@1',
    ]);
    expect(member.effects?.persist?.hardState?.term).toBe(6);
    expect(member.receive(3, { type: 'prepare', term: 5, from: 0 })).toEqual(['written: n3 outdated t6']);
    expect(member.receive(3, append(5, 0, 0, 'x5'))).toEqual(['written: n3 outdated t6']);
    expect(member.log).toBe('| a b');
  });

  it('rule M1: is requested in a ballot that is unique to the candidate', () => {
    const ballots = [1, 2, 3].map((id) => {
      const cluster = new MultiPaxosCluster([1, 2, 3]);
      cluster.campaign(id);
      return cluster.replica(id).heartbeat().term;
    });
    expect(new Set(ballots).size).toBe(3);
  });
});

describe('an accepted entry', () => {
  it('rule M2: moves itself and all earlier entries to the new ballot, but not later ones', () => {
    const member = new LoneMultiPaxos({ promised: 3, log: 'a1 b1 c1 d1', accepted: '0@1' });
    expect(member.receive(3, append(3, 1, 1, 'b1'))).toEqual(['written: n3 appended t3 2']);
    expect(member.effects?.persist?.hardState?.accepted).toEqual(runsOf('0@3 2@1'));
    expect(member.log).toBe('| a b c d');
  });

  it('truncates the rest of the log if it replaces a different entry', () => {
    const member = new LoneMultiPaxos({ promised: 3, log: 'a1 b1 c1 d1', accepted: '0@1' });
    member.receive(3, append(3, 1, 1, 'x3'));
    expect(member.effects?.persist?.hardState?.accepted).toEqual(runsOf('0@3'));
    expect(member.log).toBe('| a x');
  });
});

describe('a new leader', () => {
  /** After a round without a leader it takes ballot 4. */
  function standing(disk: { readonly log: string; readonly accepted: string }): LoneMultiPaxos {
    const member = new LoneMultiPaxos({ promised: 3, ...disk });
    expect(member.silence()).toEqual(['written: n2 prepare t4 0', 'written: n3 prepare t4 0']);
    return member;
  }

  it("rules M3 and M4: adopts each position's entry of the highest ballot and replicates it in its own", () => {
    const member = standing({ log: 'a1 x2', accepted: '0@2' });
    // Ballot 3 began to have the log of ballot 1 accepted again, and came as far as position 2.
    expect(member.receive(2, promise(4, 'a1 b1 c1', '0@3 2@1'))).toEqual([
      'n2 append t4 3@1:[] decided 0',
      'n3 append t4 3@1:[] decided 0',
    ]);
    expect(member.log).toBe('| a b c');
    expect(member.replica.leading).toBe(true);
    member.receive(3, { type: 'appended', term: 4, matchedIndex: 3 });
    expect(member.log).toBe('a b c |');
  });

  it('prefers its own log to a longer one that was accepted in a lower ballot', () => {
    const member = standing({ log: 'a1 x2', accepted: '0@2' });
    member.receive(2, promise(4, 'a1 b1 c1', '0@1'));
    expect(member.log).toBe('| a x');
  });

  it('assembles a multi-part promise even if the sender compacts its log between the parts', () => {
    const member = standing({ log: 'a1', accepted: '0@1' });
    const log = 'a1 b3 c3 d3';
    expect(member.receive(2, promise(4, log, '0@3', { from: 0, to: 2 }))).toEqual(['written: n2 prepare t4 2']);
    const rest = promise(4, log, '0@3', { from: 2, to: 4 });
    member.receive(2, { ...rest, compactedIndex: 2, logTerms: runsOf('1@3') });
    expect(member.log).toBe('| a b c d');
  });

  it('steps down on a higher ballot, but not on losing its quorum', () => {
    const member = standing({ log: '', accepted: '' });
    member.receive(2, promise(4, '', ''));
    for (let rounds = 0; rounds < 5; rounds += 1) member.silence();
    expect([member.replica.leading, member.replica.hasQuorum]).toEqual([true, false]);
    member.receive(3, { type: 'outdated', term: 5 });
    expect(member.replica.leading).toBe(false);
  });
});

it("a member that installs a snapshot adopts the sender's promise and rejects earlier leaders", () => {
  const member = new LoneMultiPaxos({ promised: 2 });
  const sender = new LoneMultiPaxos({ promised: 6, log: 'a1 b1', accepted: '0@6', decided: 2 });
  member.step({ type: 'snapshot-installed', index: 2, proof: sender.replica.snapshotProof() });
  expect(member.receive(2, append(2, 1, 2, 'x2'))).toEqual(['written: n2 outdated t6']);
});

/** What Multi-Paxos is known for: who does not hear the leader deposes it, though all others do. */
it('rule M6: leaders depose each other for as long as two members reach a third, but not each other', () => {
  const cluster = new MultiPaxosCluster([1, 2, 3]);
  cluster.elect(1);
  cluster.cut(1, 3);
  const before = cluster.replica(2).term.number;
  cluster.rounds(40);
  expect(cluster.replica(2).term.number).toBeGreaterThan(before + 20);
  cluster.heal();
  cluster.rounds(4);
  const { number } = cluster.replica(2).term;
  cluster.propose(cluster.leaders()[0] ?? 0, command('a'));
  cluster.rounds(10);
  expect(cluster.ids.map((id) => cluster.replica(id).term.number)).toEqual([number, number, number]);
  expect(cluster.log(2)).toBe('a |');
});
