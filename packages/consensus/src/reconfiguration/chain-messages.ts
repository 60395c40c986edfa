/**
 * The messages and records of a chain of configurations, and their encoding. Stateless.
 *
 * Invariant: everything of the first configuration has the encoding of plain Sequence Paxos, so a group that has never
 * moved works with older binaries. Later configurations append their number.
 *
 * After the first configuration, a group's heartbeat state ends with the configuration's number, and the protocol state
 * of a replica snapshot ends with the configuration.
 */
import type { Reader, Writer } from '@kvorum/common';
import { DecodeError, EPOCH_MAX, readKind } from '@kvorum/common';
import type { Entry } from '../entry.ts';
import { readEntries, writeEntries } from '../entry.ts';
import type { Configuration, LogCodec, MessagePurpose } from '../replicated-log.ts';
import type { Ballot } from '../sequence-paxos/ballot.ts';
import { sameBallot } from '../sequence-paxos/ballot.ts';
import { sequencePaxosCodec as plain } from '../sequence-paxos/codec.ts';
import type { Message } from '../sequence-paxos/messages.ts';
import { messageKinds, readMessage, readMessageBody, writeMessage } from '../sequence-paxos/messages.ts';
import type { GroupHeartbeat, HardState, PersistReceipt } from '../sequence-paxos/types.ts';
import { decodeStopSign, readMembers, writeMembers } from './stop-sign.ts';

/** @internal */
export type ChainMessage =
  /** A message of the first configuration. */
  | Message
  /** A message of a later one. */
  | { readonly type: 'configured'; readonly configuration: number; readonly message: Message }
  /** Asks a replica of a later configuration for the decided entries from this position on. */
  | { readonly type: 'catch-up'; readonly from: number }
  /** A part of the answer. The last part ends with the stop-sign that starts the sender's configuration. */
  | {
      readonly type: 'decided';
      readonly from: number;
      /** The fingerprint of the sender's log before `from`. */
      readonly before: number | undefined;
      readonly entries: readonly Entry[];
      readonly isLast: boolean;
    }
  /** The answer if the sender has no such entries: the receiver needs a snapshot of at least this position. */
  | { readonly type: 'compacted'; readonly configuration: number; readonly index: number };

/** @internal */
export interface ChainTypes {
  readonly message: ChainMessage;
  readonly hardState: HardState;
  readonly receipt: PersistReceipt;
  readonly heartbeat: GroupHeartbeat & { readonly configuration?: number };
  /** The sender's promise, and the configuration that it belongs to. The snapshot covers that configuration's start. */
  readonly proof: Ballot & { readonly configuration?: Configuration };
}

const kinds = [...messageKinds, 'configured', 'catch-up', 'decided', 'compacted'] as const;

/** @internal */
export const chainCodec: LogCodec<ChainTypes> = {
  writeMessage: writeChainMessage,
  readMessage(reader) {
    const message = readChainMessage(reader);
    checkConsistent(message);
    return message;
  },
  entriesIn,
  readPurpose,
  writeHardState(writer, hardState) {
    plain.writeHardState(writer, hardState);
    appendConfiguration(writer, hardState.configuration);
  },
  readHardState: (reader) => withConfiguration(plain.readHardState(reader), reader),
  writeHeartbeat(writer, heartbeat) {
    plain.writeHeartbeat(writer, heartbeat);
    if (heartbeat.configuration !== undefined) writer.uint(heartbeat.configuration);
  },
  readHeartbeat(reader) {
    const heartbeat = plain.readHeartbeat(reader);
    return reader.remaining === 0 ? heartbeat : { ...heartbeat, configuration: reader.uint(EPOCH_MAX) };
  },
  isSameVote: (one, other) =>
    one.configuration === other.configuration &&
    one.happy === other.happy &&
    sameBallot(one.ballot, other.ballot) &&
    sameBallot(one.leaderBallot, other.leaderBallot),
  writeProof(writer, proof) {
    plain.writeProof(writer, proof);
    appendConfiguration(writer, proof.configuration);
  },
  readProof: (reader) => withConfiguration(plain.readProof(reader), reader),
};

/** Throws a DecodeError if the fields of the message contradict each other. */
function checkConsistent(message: ChainMessage): void {
  const inner = message.type === 'configured' ? message.message : message;
  if (inner.type === 'promise' && inner.suffix.length > inner.logLength - inner.suffixFrom)
    throw new DecodeError('a promise whose suffix ends behind its log');
  // A stop-sign that nobody can read or follow must never be decided.
  const configuration = message.type === 'configured' ? message.configuration : 0;
  for (const entry of entriesIn(message)) {
    if (entry.kind === 'stop-sign' && decodeStopSign(entry).number <= configuration)
      throw new DecodeError('a stop-sign that starts no later configuration');
  }
}

function entriesIn(message: ChainMessage): readonly Entry[] {
  if (message.type === 'configured') return plain.entriesIn(message.message);
  if (message.type === 'decided') return message.entries;
  return message.type === 'catch-up' || message.type === 'compacted' ? [] : plain.entriesIn(message);
}

function readPurpose(reader: Reader): MessagePurpose {
  let type = readKind(reader, kinds);
  if (type === 'configured') {
    reader.uint(EPOCH_MAX);
    type = readKind(reader, messageKinds);
  }
  if (type === 'accept') return 'entries';
  return type === 'decide' ? 'decision' : 'other';
}

function writeChainMessage(writer: Writer, message: ChainMessage): void {
  switch (message.type) {
    case 'configured':
      return writeMessage(writer.u8(kinds.indexOf(message.type)).uint(message.configuration), message.message);
    case 'catch-up':
      writer.u8(kinds.indexOf(message.type)).uint(message.from);
      return;
    case 'decided':
      return writeEntries(
        writer
          .u8(kinds.indexOf(message.type))
          .uint(message.from)
          .uint(message.before ?? 0)
          .bool(message.isLast),
        message.entries,
      );
    case 'compacted':
      writer.u8(kinds.indexOf(message.type)).uint(message.configuration).uint(message.index);
      return;
    default:
      return writeMessage(writer, message);
  }
}

function readChainMessage(reader: Reader): ChainMessage {
  const type = readKind(reader, kinds);
  switch (type) {
    case 'configured':
      return { type, configuration: reader.uint(EPOCH_MAX), message: readMessage(reader) };
    case 'catch-up':
      return { type, from: reader.uint() };
    case 'decided': {
      const part = {
        type,
        from: reader.uint(),
        before: reader.uint() || undefined,
        isLast: reader.bool(),
        entries: readEntries(reader),
      };
      if (part.isLast && part.entries.at(-1)?.kind !== 'stop-sign')
        throw new DecodeError('a last part without a stop-sign');
      return part;
    }
    case 'compacted':
      return { type, configuration: reader.uint(EPOCH_MAX), index: reader.uint() };
    default:
      return readMessageBody(reader, type);
  }
}

function appendConfiguration(writer: Writer, configuration: Configuration | undefined): void {
  if (configuration === undefined) return;
  writeMembers(writer.uint(configuration.number).uint(configuration.startIndex), configuration.members);
}

function withConfiguration<T>(value: T, reader: Reader): T & { readonly configuration?: Configuration } {
  if (reader.remaining === 0) return value as T & object;
  const configuration = { number: reader.uint(EPOCH_MAX), startIndex: reader.uint(), members: readMembers(reader) };
  return { ...value, configuration };
}
