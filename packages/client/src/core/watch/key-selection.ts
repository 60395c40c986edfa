/**
 * The keys that a watch selects, and the groups that can hold them.
 */
import type { GroupId, KeyRange, Layout, WatchTarget } from '@kvorum/common';
import { groupOfKey, groupsOfPrefix, keysWith } from '@kvorum/common';

export interface KeySelection {
  readonly type: 'key' | 'prefix';
  readonly bytes: Uint8Array;
}

/** The lowest key above `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

export function rangeOf({ type, bytes }: KeySelection): KeyRange {
  return type === 'key' ? { start: bytes, end: keyAfter(bytes) } : keysWith(bytes);
}

export function targetOf({ type, bytes }: KeySelection): WatchTarget {
  return type === 'key' ? { type, key: bytes } : { type: 'range', ...keysWith(bytes) };
}

/** In ascending order. A prefix that contains a whole routing tag lies in one group. */
export function groupsOf({ type, bytes }: KeySelection, layout: Layout): GroupId[] {
  return type === 'key' ? [groupOfKey(layout, bytes)] : groupsOfPrefix(layout, bytes);
}
