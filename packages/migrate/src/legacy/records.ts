/**
 * Decoders for the records that release ffc11a1 stored. They are frozen: the current codecs have diverged from them.
 */
import type { GroupId, NodeId, Reader } from '@kvorum/common';
import { crc32, decodeAll, DecodeError, readKind } from '@kvorum/common';
import type { Ballot } from '@kvorum/consensus';

/** Lengths need no limit of their own: the reader bounds them by the size of the record. */
const ANY = Number.MAX_SAFE_INTEGER;

/** Decodes a stored value, which starts with the CRC-32 of its remaining bytes. Throws DecodeError. */
export function unseal<T>(record: Buffer, read: (reader: Reader) => T): T {
  const body = record.subarray(4);
  if (record.length < 4 || record.readUInt32BE() !== crc32(body)) throw new DecodeError('a record fails its checksum');
  return decodeAll(body, read);
}

export interface Identity {
  /** Identifies the data directory. */
  readonly instance: string;
  /** Empty until the node joins a cluster. */
  readonly clusterId: string;
  readonly node: NodeId;
  readonly starts: number;
}

export function readIdentity(reader: Reader): Identity {
  return { instance: reader.text(64), clusterId: reader.text(64), node: reader.uint(), starts: reader.uint() };
}

export interface Group {
  readonly id: GroupId;
  readonly members: readonly NodeId[];
}

export interface Layout {
  readonly clusterId: string;
  readonly epoch: number;
  readonly nodes: readonly {
    readonly id: NodeId;
    readonly host: string;
    readonly port: number;
    readonly instance: string;
  }[];
  /** The metadata group, then one group per partition. */
  readonly groups: readonly Group[];
}

export function readLayout(reader: Reader): Layout {
  return {
    clusterId: reader.text(64),
    epoch: reader.uint(),
    nodes: reader.list(ANY, (r) => ({ id: r.uint(), host: r.text(255), port: r.uint(), instance: r.text(64) })),
    groups: reader.list(ANY, (r) => ({ id: r.uint(), members: r.list(ANY, () => r.uint()) })),
  };
}

interface HardState {
  readonly promisedBallot: Ballot;
  readonly acceptedBallot: Ballot;
  readonly decidedIndex: number;
  readonly compactedIndex: number;
}

export function readHardState(reader: Reader): HardState {
  const ballot = (): Ballot => ({ number: reader.uint(), priority: reader.uint(), node: reader.uint() });
  return {
    promisedBallot: ballot(),
    acceptedBallot: ballot(),
    decidedIndex: reader.uint(),
    compactedIndex: reader.uint(),
  };
}

/** Returns the encoded batches of a log segment. The release never proposed its other kind of entry, the stop-sign. */
export function readSegment(reader: Reader): Uint8Array[] {
  return reader.list(ANY, (r) => {
    readKind(r, ['command']);
    return r.bytes(ANY);
  });
}

export type Command = { readonly key: Uint8Array } & (
  | { readonly type: 'put'; readonly value: Uint8Array }
  | { readonly type: 'cas'; readonly expected: Uint8Array | undefined; readonly value: Uint8Array }
  | { readonly type: 'cas-version'; readonly expected: number; readonly value: Uint8Array }
  | { readonly type: 'delete' }
);

export interface Execute {
  readonly type: 'execute';
  /** 0 for a node's own commands, which are not deduplicated. */
  readonly session: number;
  readonly sequence: number;
  readonly lowestPendingSequence: number;
  readonly command: Command;
}

export interface Batch {
  readonly timeMs: number;
  readonly requests: readonly (Execute | { readonly type: 'open-session' })[];
}

export function readBatch(reader: Reader): Batch {
  return {
    timeMs: reader.uint(),
    requests: reader.list(ANY, (r) => {
      const type = readKind(r, ['open-session', 'execute']);
      if (type === 'open-session') return { type };
      return { type, session: r.uint(), sequence: r.uint(), lowestPendingSequence: r.uint(), command: readCommand(r) };
    }),
  };
}

function readCommand(reader: Reader): Command {
  const type = readKind(reader, ['put', 'cas', 'cas-version', 'delete']);
  const key = reader.bytes(ANY);
  switch (type) {
    case 'put':
      return { type, key, value: reader.bytes(ANY) };
    case 'cas':
      return { type, key, expected: reader.bool() ? reader.bytes(ANY) : undefined, value: reader.bytes(ANY) };
    case 'cas-version':
      return { type, key, expected: reader.uint(), value: reader.bytes(ANY) };
    case 'delete':
      return { type, key };
  }
}

export interface Applied {
  /** The number of log entries applied. */
  readonly index: number;
  /** The number of requests applied. */
  readonly revision: number;
  /** The highest leader clock seen. */
  readonly timeMs: number;
}

export function readApplied(reader: Reader): Applied {
  return { index: reader.uint(), revision: reader.uint(), timeMs: reader.uint() };
}

export interface Versioned {
  readonly version: number;
  readonly value: Uint8Array;
}

export function readVersioned(reader: Reader): Versioned {
  return { version: reader.uint(), value: reader.raw(reader.remaining) };
}

export interface StoredSession {
  readonly id: number;
  readonly usedRevision: number;
  readonly usedMs: number;
  readonly lowestPendingSequence: number;
  /** Replay answers no client, so it needs only the size of the value in each cached reply. */
  readonly replies: readonly { readonly sequence: number; readonly valueBytes: number }[];
}

export function readSession(reader: Reader): StoredSession {
  return {
    id: reader.uint(),
    usedRevision: reader.uint(),
    usedMs: reader.uint(),
    lowestPendingSequence: reader.uint(),
    replies: reader.list(ANY, (r) => ({ sequence: r.uint(), valueBytes: readReplyValueBytes(r) })),
  };
}

function readReplyValueBytes(reader: Reader): number {
  const type = readKind(reader, ['written', 'mismatch', 'deleted']);
  reader.uint(); // The version.
  if (type === 'deleted') reader.bool(); // Whether the key existed.
  return type === 'mismatch' && reader.bool() ? reader.bytes(ANY).length : 0;
}
