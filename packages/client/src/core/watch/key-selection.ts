/**
 * The keys that a watch selects, and the groups that can hold them.
 */
import type { GroupId, KeyRange, Layout, WatchTarget } from '@kvorum/common';
import { bytesToMapKey, groupOfKey, groupsOfPrefix, keysWith } from '@kvorum/common';
import { keyAfter } from '@kvorum/common/internal';

export interface KeySelection {
  readonly type: 'key' | 'prefix';
  readonly bytes: Uint8Array;
  /** How many of the bytes are a namespace's prefix. The key that equals that prefix is not selected. @internal */
  readonly namespaceBytes?: number;
  /** Selects the expiry feed in place of the changes of the empty prefix. @internal */
  readonly isExpiryFeed?: true;
  /** Selects only the group of this key. @internal */
  readonly beside?: Uint8Array;
}

/** Equal selections have the same name. */
export function nameOf({ type, bytes, namespaceBytes = 0, isExpiryFeed, beside }: KeySelection): string {
  return isExpiryFeed ? 'expiries' : `${type} ${namespaceBytes} ${beside?.join() ?? ''} ${bytesToMapKey(bytes)}`;
}

export function rangeOf({ type, bytes, namespaceBytes = 0 }: KeySelection): KeyRange {
  if (type === 'key') return { start: bytes, end: keyAfter(bytes) };
  const isWholeNamespace = namespaceBytes > 0 && bytes.length === namespaceBytes;
  return { start: isWholeNamespace ? keyAfter(bytes) : bytes, end: keysWith(bytes).end };
}

export function targetOf(keys: KeySelection): WatchTarget {
  if (keys.isExpiryFeed) return { type: 'expiries' };
  return keys.type === 'key' ? { type: 'key', key: keys.bytes } : { type: 'range', ...rangeOf(keys) };
}

/** In ascending order. A prefix that contains a whole routing tag lies in one group. */
export function groupsOf({ type, bytes, beside }: KeySelection, layout: Layout): GroupId[] {
  if (beside !== undefined) return [groupOfKey(layout, beside)];
  return type === 'key' ? [groupOfKey(layout, bytes)] : groupsOfPrefix(layout, bytes);
}
