/**
 * The payload of a stop-sign: the next configuration, and who leads it first. Stateless.
 */
import type { NodeId, Reader } from '@kvorum/common';
import { decodeAll, DecodeError, EPOCH_MAX, NODES_MAX, Writer } from '@kvorum/common';
import type { Entry } from '../entry.ts';
import type { Ballot } from '../sequence-paxos/ballot.ts';
import { BALLOT_NUMBER_MAX, readBallot, writeBallot } from '../sequence-paxos/ballot.ts';

export interface StopSign {
  /** The number of the next configuration. */
  readonly number: number;
  readonly members: readonly NodeId[];
  /** The member that starts the first election, without waiting for a timeout. */
  readonly leader: NodeId;
  /** The ballot in which the stop-sign was proposed. Ballot numbers continue above it. */
  readonly ballot: Ballot;
}

export function encodeStopSign({ number, members, leader, ballot }: StopSign): Entry {
  const writer = new Writer().uint(number, EPOCH_MAX).uint(leader);
  writeMembers(writer, members);
  writeBallot(writer, ballot);
  return { kind: 'stop-sign', payload: writer.finish() };
}

/** Throws a DecodeError unless the entry is a valid stop-sign. */
export function decodeStopSign({ kind, payload }: Entry): StopSign {
  if (kind !== 'stop-sign') throw new DecodeError('a command in place of a stop-sign');
  const sign = decodeAll(payload, (reader) => ({
    number: reader.uint(EPOCH_MAX),
    leader: reader.uint(),
    members: readMembers(reader),
    ballot: readBallot(reader),
  }));
  if (!sign.members.includes(sign.leader)) throw new DecodeError('a stop-sign whose leader is not a member');
  if (sign.ballot.number >= BALLOT_NUMBER_MAX) throw new DecodeError('a stop-sign that leaves no ballot to start with');
  return sign;
}

/** @internal */
export function writeMembers(writer: Writer, members: readonly NodeId[]): void {
  writer.list(members, (w, member) => w.uint(member));
}

/** @internal */
export function readMembers(reader: Reader): NodeId[] {
  const members = reader.list(NODES_MAX, (r) => r.uint());
  if (new Set(members).size < members.length) throw new DecodeError('a configuration that lists a member twice');
  return members;
}
