/**
 * The keys that a watch selects, and the groups that can hold them.
 */
import type { GroupId, KeyRange, Layout, WatchTarget } from '@kvorum/common';
import { bytesToMapKey, groupOfKey, groupsOfPrefix, keysWith } from '@kvorum/common';
import { keyAfter } from '@kvorum/common/internal';

export interface KeySelection {
  readonly type: 'key' | 'prefix';
  readonly bytes: Uint8Array;
  /** Selects the expiry feed in place of the changes of the empty prefix. @internal */
  readonly isExpiryFeed?: true;
  /** Selects only the group of this key. @internal */
  readonly beside?: Uint8Array;
}

/** Equal selections have the same name. */
export function nameOf({ type, bytes, isExpiryFeed, beside }: KeySelection): string {
  return isExpiryFeed ? 'expiries' : `${type} ${beside?.join() ?? ''} ${bytesToMapKey(bytes)}`;
}

export function rangeOf({ type, bytes }: KeySelection): KeyRange {
  return type === 'key' ? { start: bytes, end: keyAfter(bytes) } : keysWith(bytes);
}

export function targetOf({ type, bytes, isExpiryFeed }: KeySelection): WatchTarget {
  if (isExpiryFeed) return { type: 'expiries' };
  return type === 'key' ? { type, key: bytes } : { type: 'range', ...keysWith(bytes) };
}

/** In ascending order. A prefix that contains a whole routing tag lies in one group. */
export function groupsOf({ type, bytes, beside }: KeySelection, layout: Layout): GroupId[] {
  if (beside !== undefined) return [groupOfKey(layout, beside)];
  return type === 'key' ? [groupOfKey(layout, bytes)] : groupsOfPrefix(layout, bytes);
}
