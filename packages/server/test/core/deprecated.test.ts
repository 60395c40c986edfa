/** The names of release ffc11a1, called as its programs call them. */
import { decodeAll, limits, readOptionalBytes, writeOptionalBytes, Writer } from '@kvorum/common';
import { FailureDetector, formatBallot, LeaderElection, SequencePaxos, ZERO_BALLOT } from '@kvorum/consensus';
import { expect, it } from 'vitest';
import { CorruptRecord, decodeHardState, ELECTION_TIMEOUT_MS, encodeHardState } from '../../src/core/index.ts';

const ballot = { number: 7, priority: 1, node: 1 };
const hardState = { promisedBallot: ballot, acceptedBallot: ballot, decidedIndex: 5, compactedIndex: 5 };

it('the deprecated limits and ELECTION_TIMEOUT_MS keep their values', () => {
  expect(limits).toMatchObject({ sessionIdleMs: 600_000, firstFrameTimeoutMs: 10_000 });
  expect(ELECTION_TIMEOUT_MS).toBe(100);
});

it.each([undefined, Uint8Array.of(), Uint8Array.of(1, 2)])('round-trips the optional bytes %o', (value) => {
  const writer = new Writer();
  writeOptionalBytes(writer, value);
  expect(decodeAll(writer.finish(), readOptionalBytes)).toEqual(value);
});

it('round-trips a hard state and detects corruption', () => {
  const record = encodeHardState(hardState);
  expect(decodeHardState(record, 'state')).toEqual(hardState);
  expect(() => decodeHardState(record.with(5, 99), 'state')).toThrow(CorruptRecord);
});

it('runs Sequence Paxos from a flat recovered state, with the earlier input names', () => {
  const paxos = new SequencePaxos({ self: 1, members: [1], recovered: { ...hardState, entries: [] } });
  const steps = [1, 2, 3].map(() => paxos.step([{ type: 'round', replies: new Map() }]));
  expect(formatBallot(paxos.leader)).toBe('8.n1');
  expect(paxos.heartbeat().leader).toEqual(paxos.leader);
  expect(steps.find(({ persist }) => persist)?.persist?.hardState).toMatchObject({ compactedIndex: 5 });
});

it('elects a leader and suspects a silent peer', () => {
  const election = new LeaderElection(1, 1, 1, ZERO_BALLOT);
  election.onRound(new Map());
  expect(election.leader.node).toBe(1);
  const detector = new FailureDetector([2, 3], { delayMs: 100, delayStepMs: 20, delayMsMax: 1000, calmRounds: 100 });
  detector.onReply(2, detector.startRound().round);
  detector.endRound();
  expect([...detector.suspects]).toEqual([3]);
});
