/**
 * The keys that a watch selects, and the groups that can hold them.
 */
import type { GroupId, KeyRange, Layout, WatchTarget } from '@kvorum/common';
import { groupOfKey, groupsOfPrefix, keysWith } from '@kvorum/common';
import { keyAfter } from '@kvorum/common/internal';

export interface KeySelection {
  readonly type: 'key' | 'prefix';
  readonly bytes: Uint8Array;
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
