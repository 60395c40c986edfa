import { describe, expect, it } from 'vitest';
import { InvariantViolation, withStrictMode } from '@kvorum/common/internal';
import { Log } from '../src/log.ts';
import { RaftState } from '../src/lab/raft/raft-state.ts';
import { ZERO_BALLOT } from '../src/sequence-paxos/ballot.ts';
import { ReplicaState } from '../src/sequence-paxos/replica-state.ts';
import { LogTerms } from '../src/lab/term-log/terms.ts';

function expectOnlyInStrictMode(fault, invariant) {
  expect(fault).toThrow(new InvariantViolation(invariant));
  expect(() => withStrictMode(false, fault)).not.toThrow();
}

it('strict mode checks that a log is neither cut nor compacted below its compacted index', () => {
  expectOnlyInStrictMode(() => new Log(5, []).truncate(4), 'a log is never cut below its compacted index');
  expectOnlyInStrictMode(() => new Log(5, []).compact(4), 'the compacted index only grows');
});

describe.each([
  ['Sequence Paxos', ReplicaState, { promisedBallot: ZERO_BALLOT, acceptedBallot: ZERO_BALLOT }],
  ['Raft', RaftState, { term: 1, votedFor: 0, logTerms: [{ from: 0, term: 1 }] }],
])('in %s, strict mode checks that', (_, State, hardState) => {
  const entry = { kind: 'command', payload: new Uint8Array() };
  const open = () =>
    new State({ hardState: { ...hardState, decidedIndex: 2 }, compactedIndex: 0, entries: [entry, entry] });

  it('a snapshot covers every decided entry', () => {
    const terms = new LogTerms([{ from: 0, term: 1 }]);
    expectOnlyInStrictMode(() => open().installSnapshot(1, terms), 'a snapshot covers every decided entry');
  });

  it('only entries of the log count as durable', () => {
    expectOnlyInStrictMode(() => {
      const state = open();
      state.onPersisted({ logLength: 3, acceptedBallot: ZERO_BALLOT, cuts: 0, term: 1 });
      state.takePersist();
    }, 'only entries of the log count as durable');
  });
});
