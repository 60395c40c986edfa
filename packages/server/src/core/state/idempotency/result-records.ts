/** The stored records of the result table. */
import { bytesToMapKey, decodeAll, IDEMPOTENCY_DIGEST_BYTES, mapKeyToBytes, readCommandResult } from '@kvorum/common';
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
}

export interface ResultDeadline {
  /** The {@link resultName}. */
  readonly name: string;
  /** In lease time. */
  readonly atMs: number;
}

/** Leaves room to count on. */
const NUMBER_MAX = 2 ** 52;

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
  write: (writer, { fingerprint, result }) => void writer.raw(fingerprint).raw(result),
  read: (reader) => ({ fingerprint: reader.raw(IDEMPOTENCY_DIGEST_BYTES), result: reader.raw(reader.remaining) }),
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
