/**
 * The stored records of the result table.
 *
 * They are these side records, from cluster version 2:
 * - 6, the queue: the numbers of the next result and of the oldest.
 * - 7, a result: the name is the principal and the idempotency key's digest. The body has the fingerprint, and the
 *   result as in a reply. From cluster version 4, the byte 255 and the list of the command's keys may follow the
 *   fingerprint of a result that holds values.
 * - 8, a result's deadline: the name is the result's number. The body has the result's name, and the deadline in lease
 *   time.
 */
import {
  bytesToMapKey,
  decodeAll,
  FRAME_BYTES_MAX,
  IDEMPOTENCY_DIGEST_BYTES,
  mapKeyToBytes,
  readCommandResult,
  Reader,
} from '@kvorum/common';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { RecordKind } from '../side-records.ts';
import { NUMBER_NAME_LENGTH, numberToName, SIDE_RECORD, sideKinds } from '../side-records.ts';

/** The results are numbered in the order in which they were stored. Those from `first` to before `end` exist. */
export interface ResultQueue {
  readonly first: number;
  readonly end: number;
}

export interface StoredResult {
  readonly fingerprint: Uint8Array;
  /** An encoded `CommandResult`. */
  readonly result: Uint8Array;
  /**
   * The keys that the values in the result may belong to. Undefined if they are not known, so that every purge erases
   * the values.
   */
  readonly keys?: readonly Uint8Array[] | undefined;
}

export interface ResultDeadline {
  /** The {@link resultName}. */
  readonly name: string;
  /** The deadline, in lease time. */
  readonly atMs: number;
}

/** A bound on stored numbers that leaves them room to grow. */
const NUMBER_MAX = 2 ** 52;
/** Precedes the keys of a result, from cluster version 4. No result has this tag. */
const KEYS = 0xff;

/** One record with an empty name, while there are results. */
export const queueRecords: RecordKind<ResultQueue> = {
  prefix: [SIDE_RECORD, sideKinds.resultQueue],
  what: () => 'the queue of idempotency keys',
  write: (writer, { first, end }) => void writer.uint(end).uint(first),
  read: (reader) => {
    const end = reader.uint(NUMBER_MAX);
    return { end, first: reader.uint(end) };
  },
};

/** Named by {@link resultName}. */
export const resultRecords: RecordKind<StoredResult> = {
  prefix: [SIDE_RECORD, sideKinds.result],
  what: () => 'the result for an idempotency key',
  write: (writer, { fingerprint, result, keys }) => {
    writer.raw(fingerprint);
    if (keys !== undefined) writer.u8(KEYS).list(keys, (w, key) => w.bytes(key));
    writer.raw(result);
  },
  read: (reader) => {
    const [fingerprint, rest] = [reader.raw(IDEMPOTENCY_DIGEST_BYTES), reader.raw(reader.remaining)];
    if (rest[0] !== KEYS) return { fingerprint, result: rest };
    const keyed = new Reader(rest, 1);
    const keys = keyed.list(FRAME_BYTES_MAX, (r) => r.bytes(FRAME_BYTES_MAX));
    return { fingerprint, keys, result: keyed.raw(keyed.remaining) };
  },
  check: ({ result }) => {
    try {
      decodeAll(result, readCommandResult);
    } catch {
      throw new CorruptRecord('the result for an idempotency key cannot be decoded');
    }
  },
};

/** Named by the number of the result. */
export const deadlineRecords: RecordKind<ResultDeadline> = {
  prefix: [SIDE_RECORD, sideKinds.resultDeadline],
  what: () => 'the deadline of an idempotency key',
  write: (writer, { name, atMs }) => void writer.raw(mapKeyToBytes(name)).uint(atMs),
  read: (reader) => ({
    name: bytesToMapKey(reader.raw(NUMBER_NAME_LENGTH + IDEMPOTENCY_DIGEST_BYTES)),
    atMs: reader.uint(),
  }),
};

export function resultName(principal: number, key: Uint8Array): string {
  return numberToName(principal) + bytesToMapKey(key);
}
