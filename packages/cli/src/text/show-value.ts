/** Shows the value of an entry, which may stand for a large Redis value. Stateless. */
import type { MaybeLargeRedisValue } from '@kvorum/client';
import { bytesToJson, showBytes } from './show-bytes.ts';

export type Valued = MaybeLargeRedisValue & { readonly value?: Uint8Array | undefined };

/** Returns undefined if the entry has no value. */
export function showValue(entry: Valued, show: (value: Uint8Array) => string = showBytes): string | undefined {
  if (entry.isLargeRedisValue === true) return '(a large Redis value)';
  return entry.value && show(entry.value);
}

/** Returns the fields of the value; undefined if the entry has none. */
export function valueToJson(entry: Valued): object | undefined {
  if (entry.isLargeRedisValue === true) return { largeRedisValue: true };
  return entry.value && bytesToJson('value', entry.value);
}
