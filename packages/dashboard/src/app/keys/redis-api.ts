/** Recognises the values that the Redis port has encoded, and asks the node for their members. Stateless. */
import type { PositionView, RedisValueView } from '../../view/keys-view.ts';
import { getJson } from '../api.ts';
import { formatBytes, plural } from '../format.ts';
import type { Bytes } from './bytes.ts';
import { fromBase64, fromText, percentEncode, startsWith } from './bytes.ts';

/** The start of a collection that is stored in one key. */
const MARKER = Uint8Array.of(0xff, 0, ...fromText('kvorum-redis-1:'));
const TIMEOUT_MS = 30_000;

export const FIRST_MEMBER: PositionView = { fromBase64: '', start: 0 };

export function isRedisValue(stored: { readonly value: Bytes; readonly isLargeRedisValue?: boolean | undefined }) {
  return stored.isLargeRedisValue === true || startsWith(stored.value, MARKER);
}

/** Returns the type and the items of a collection as they are stored, which is mostly text. Other values stay. */
export function withoutRedisMarker(value: Bytes): Bytes {
  return startsWith(value, MARKER) ? value.subarray(MARKER.length) : value;
}

/** Reads up to `count` members from `position` on. */
export function readRedisValue(
  key: Bytes,
  position: PositionView,
  count: number,
  signal: AbortSignal,
): Promise<RedisValueView> {
  const page = `from=${percentEncode(fromBase64(position.fromBase64))}&start=${position.start}&count=${count}`;
  return getJson(`/ui/api/redis-value?key=${percentEncode(key)}&${page}`, TIMEOUT_MS, signal);
}

export function describeRedisValue({ type, size }: RedisValueView): string {
  switch (type) {
    case 'string':
      return `Redis string of ${formatBytes(size)}`;
    case 'hash':
      return `Redis hash with ${plural(size, 'field')}`;
    case 'list':
      return `Redis list with ${plural(size, 'element')}`;
    case 'set':
      return `Redis set with ${plural(size, 'member')}`;
    case 'zset':
      return `Redis sorted set with ${plural(size, 'member')}`;
    case 'stream':
      return `Redis stream with ${size.toLocaleString('en')} ${size === 1 ? 'entry' : 'entries'}`;
  }
}
