/**
 * The stored form of a deleted collection that a revert can bring back.
 *
 * The pages stay where they are. The head moves to page 0, so nothing can use or add a page. A temporary _retention
 * record_ replaces the owner record, so no quota counts them.
 *
 * The retention record needs cluster version 6. Its key is the prefix of hidden keys, `tr` and the collection's id. Its
 * value is the Unix time in milliseconds, a comma, the size of the pages, a comma, and the former linking key.
 */
import { bytesToMapKey, mapKeyToBytes } from '../encoding/codec.ts';
import { hiddenKinds, keyOfId } from './hidden-keys.ts';
import type { KeyRange, Version } from './records.ts';
import { keysWith } from './records.ts';

const RECORD_PREFIX = `${hiddenKinds.temporary}r`;
const HEAD_PAGE = '0';

/** @internal */
export const RETENTION_RECORDS: KeyRange = keysWith(mapKeyToBytes(RECORD_PREFIX));

/** The current limits of a group's history. They also apply to the pages that the group retains. @internal */
export type HistoryLimits = {
  /** The group's share of the size. It is 0 while the history is off, and shrinks with the free disk space. */
  readonly bytes: number;
  readonly ageMs: number;
  /** The time up to which changes were trimmed or purged. */
  readonly sinceMs: number;
  /** When the reporting replica last started, or woke from a suspension. Downtime does not age retained pages. */
  readonly resumedMs?: number;
};

/** A condition for freeing or retaining pages. @internal */
export interface KeyVersion {
  readonly key: Uint8Array;
  readonly version: Version;
  /** If set, a later version of the key is as good, unless it links to the pages with this id. */
  readonly unlinkedId?: string;
}

/** @internal */
export interface Retention {
  /** When the retention began, in wall-clock time. */
  readonly timeMs: number;
  readonly bytes: number;
  /** The key that linked to the pages. */
  readonly owner: Uint8Array;
}

/** @internal */
export interface RetentionRecord extends Retention {
  readonly id: string;
  readonly version: Version;
}

/** @internal */
export function retentionKeyOf(id: string): Uint8Array {
  return mapKeyToBytes(RECORD_PREFIX + id);
}

/** @internal */
export function retainedHeadKeyOf(id: string): Uint8Array {
  return keyOfId('attachment', id + HEAD_PAGE);
}

/** @internal */
export function encodeRetention({ timeMs, bytes, owner }: Retention): Uint8Array {
  return mapKeyToBytes(`${timeMs},${bytes},${bytesToMapKey(owner)}`);
}

/** Decodes an entry of `RETENTION_RECORDS`. A malformed value reads as a retention that ended long ago. @internal */
export function decodeRetention(entry: {
  readonly key: Uint8Array;
  readonly version: Version;
  readonly value?: Uint8Array | undefined;
}): RetentionRecord {
  const { key, version, value = new Uint8Array() } = entry;
  const [, timeMs = 0, bytes = 0, owner = ''] = /^(\d{1,15}),(\d{1,15}),(.*)$/s.exec(bytesToMapKey(value)) ?? [];
  const id = bytesToMapKey(key.subarray(RECORD_PREFIX.length));
  return { id, version, timeMs: Number(timeMs), bytes: Number(bytes), owner: mapKeyToBytes(owner) };
}
