/** The stored records of the result table. */
import { bytesToMapKey, decodeAll, IDEMPOTENCY_DIGEST_BYTES, mapKeyToBytes, readCommandResult } from '@kvorum/common';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { RecordKind } from '../side-records.ts';
import { decodeSideRecord, NUMBER_NAME_LENGTH, numberToName, SIDE_RECORD, sideKinds } from '../side-records.ts';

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
  tag: sideKinds.resultQueue,
  what: 'the queue of idempotency keys',
  write: (writer, { first, end }) => void writer.uint(end).uint(first),
  read: (reader) => {
    const end = reader.uint(NUMBER_MAX);
    return { end, first: reader.uint(end) };
  },
};

/** Named by {@link resultName}. */
export const resultRecords: RecordKind<StoredResult> = {
  tag: sideKinds.result,
  what: 'the result for an idempotency key',
  write: (writer, { fingerprint, result }) => void writer.raw(fingerprint).raw(result),
  read: (reader) => ({ fingerprint: reader.raw(IDEMPOTENCY_DIGEST_BYTES), result: reader.raw(reader.remaining) }),
};

/** Named by the number of the result. */
export const deadlineRecords: RecordKind<ResultDeadline> = {
  tag: sideKinds.resultDeadline,
  what: 'the deadline of an idempotency key',
  write: (writer, { name, atMs }) => void writer.raw(mapKeyToBytes(name)).uint(atMs),
  read: (reader) => ({
    name: bytesToMapKey(reader.raw(NUMBER_NAME_LENGTH + IDEMPOTENCY_DIGEST_BYTES)),
    atMs: reader.uint(),
  }),
};

export function resultName(principal: number, key: Uint8Array): string {
  return numberToName(principal) + bytesToMapKey(key);
}

/** Whether the record belongs to the part of the table that is read on demand, not when a replica opens. */
export function isResultRecord({ key }: StateRecord): boolean {
  return key[0] === SIDE_RECORD && (key[1] === sideKinds.result || key[1] === sideKinds.resultDeadline);
}

/** Throws CorruptRecord or UnknownFormat for such a record that could not be used. Ignores all others. */
export function checkResultRecord(record: StateRecord): void {
  const { key, value } = record;
  if (!isResultRecord(record) || value === undefined) return;
  if (key[1] === sideKinds.resultDeadline) return void decodeSideRecord(deadlineRecords, value);
  const { result } = decodeSideRecord(resultRecords, value);
  try {
    decodeAll(result, readCommandResult);
  } catch {
    throw new CorruptRecord(`${resultRecords.what} cannot be decoded`);
  }
}
