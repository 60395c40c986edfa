/** What the sender and the receiver of a replica snapshot both know about its parts. Stateless. */
import { crc32, fnv1a } from '@kvorum/common';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';

export type Part = PeerMessageOf<'snapshot-part'>;

/** Whether the part has the next records in key order, rather than changes or differences. */
export function isPlain({ isChanges, compared }: Part): boolean {
  return isChanges !== true && compared === undefined;
}

export function isLast(part: Part): boolean {
  return part.records.length === 0 && isPlain(part);
}

/** Changes take the place of log entries, so they count neither as copied bytes nor against the rate limit. */
export function copiedBytesOf({ records, isChanges }: Part): number {
  return isChanges === true ? 0 : recordBytes(records);
}

/** Extends a transfer's checksum, `before`, with these records. */
export function checksumAfter(before: number, records: readonly StateRecord[]): number {
  const add = (sum: number, { key, value }: StateRecord): number =>
    fnv1a(key, 0, key.length, value === undefined ? sum : sum ^ crc32(value));
  return records.reduce(add, before);
}

export function recordBytes(records: readonly StateRecord[]): number {
  return records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
}
