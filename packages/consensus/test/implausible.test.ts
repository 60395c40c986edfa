/**
 * A replica bounds the numbers that peers send before it stores them. One message with a ballot near 2^53 once caused a
 * promise that could not be decoded again, which destroyed the cluster.
 */
import { decodeAll, DecodeError, encodeUtf8, Writer } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import type { Ballot } from '../src/index.ts';
import {
  BALLOT_NUMBER_MAX,
  defaultProtocolLimits,
  PaxosRegisters,
  sequencePaxosCodec,
  TotalOrderBroadcast,
} from '../src/index.ts';
import { LeaderElection } from '../src/sequence-paxos/leader-election.ts';
import { ballot, heartbeat, Lone } from './lone.ts';

const members = [1, 2, 3];
const implausibleBallot = ballot(BALLOT_NUMBER_MAX, 3);
const plausibleBallot = ballot(2 ** 32, 3);
const emptyLog = { acceptedBallot: ballot(0, 0), logLength: 0, suffixFrom: 0 };

describe('rule 19: an implausibly high ballot', () => {
  it('is rejected and reported when it arrives in a prepare', () => {
    const replica = new Lone(2, members);
    expect(replica.receive(3, { type: 'prepare', ballot: implausibleBallot, ...emptyLog })).toEqual([]);
    expect(replica.effects?.persist).toBeUndefined();
    expect(replica.events).toContain('implausible');
    expect(replica.replica.promisedBallot.number).toBe(0);
    // The replica still promises a plausible ballot afterwards.
    expect(replica.receive(3, { type: 'prepare', ballot: plausibleBallot, ...emptyLog })).toHaveLength(1);
  });

  it("is reported when it arrives in a heartbeat, and does not raise the next campaign's ballot", () => {
    const replica = new Lone(1, members);
    replica.step({
      type: 'heartbeat-news',
      from: 3,
      heartbeat: heartbeat({ ballot: implausibleBallot, leaderBallot: implausibleBallot, happy: true }),
    });
    expect(replica.events).toContain('implausible');
    replica.round(new Map([[3, heartbeat({ leaderBallot: implausibleBallot })]]));
    expect(replica.events).toContain('implausible');
    replica.round();
    expect(replica.replica.leaderBallot).toMatchObject({ number: 1, node: 1 });
  });

  it('fails the plausibility check, which a ballot of 2^32 passes', () => {
    const { replica } = new Lone(2, members);
    expect(replica.isPlausible(implausibleBallot)).toBe(false);
    expect(replica.isPlausible(plausibleBallot)).toBe(true);
  });
});

describe('the maximum ballot number', () => {
  it('stops a node that has promised it from campaigning', () => {
    const election = new LeaderElection(1, 3, 3, ballot(BALLOT_NUMBER_MAX, 2));
    for (let round = 0; round < 10; round += 1) {
      election.onHeartbeatRound(new Map([2, 3].map((peer) => [peer, heartbeat()])));
    }
    expect(election.elected).toBe(false);
    expect(election.ownBallot.number).toBe(0);
  });

  it('round-trips through the codec, which rejects anything higher', () => {
    const encode = (proof: Ballot): Uint8Array => {
      const writer = new Writer();
      sequencePaxosCodec.writeProof(writer, proof);
      return writer.finish();
    };
    const read = (bytes: Uint8Array): Ballot => decodeAll(bytes, (reader) => sequencePaxosCodec.readProof(reader));
    expect(read(encode(implausibleBallot))).toEqual(implausibleBallot);
    expect(() => encode(ballot(BALLOT_NUMBER_MAX + 1, 3))).toThrow(RangeError);
    const tooHigh = BALLOT_NUMBER_MAX + 1;
    const tooHighBytes = new Writer().uint(tooHigh).uint(0).uint(3).finish();
    expect(() => read(tooHighBytes)).toThrow(DecodeError);
  });
});

describe('implausible numbers in register protocols', () => {
  const key = encodeUtf8('key');
  const options = {
    self: 3,
    members,
    incarnation: 1,
    limits: { ...defaultProtocolLimits, forwardRoundsMax: 5 },
    recovered: undefined,
  };
  const changes = [1024 + 1];

  it.each([
    ['a step', { ballot: 0, step: 2 ** 53 - 1 }, 1],
    ['a version', { ballot: 0, step: 1 }, 2 ** 53 - 1],
  ])('an acceptor does not store %s too large to increment', (_, round, version) => {
    const acceptor = new PaxosRegisters(options, 'anyone');
    const accept = (at: typeof round, of: number) => {
      const state = { version: of, value: key, changes };
      return acceptor.step([
        { type: 'message', from: 1, message: { type: 'accept', phase: 1, key, round: at, state } },
      ]);
    };
    expect(accept(round, version).persist?.cells ?? []).toEqual([]);
    expect(accept({ ballot: 0, step: 1 }, 1).persist?.cells).toHaveLength(1);
  });

  it("a member does not store a write whose timestamp is ahead of its sender's clock", () => {
    const member = new TotalOrderBroadcast(options, { asksForReads: false });
    const receiveWrite = (tag: number) => {
      const message = { after: 0, writes: [{ key, tag, value: key }], clock: 10 * 1024 + 1, stored: 0, asks: false };
      return member.step([{ type: 'message', from: 1, message }]);
    };
    expect(receiveWrite(2 ** 52 + 1).persist?.cells ?? []).toEqual([]);
    expect(receiveWrite(9 * 1024 + 1).persist?.cells).toHaveLength(1);
  });
});
