/**
 * Tests keys and ranges against a token's prefixes, without decoding batches. Stateless.
 */
import type { GetBlock } from '@kvorum/common';
import { GetCursor, keysWith } from '@kvorum/common';
import { compareKey } from '../storage/key-order.ts';

/** Whether the key between these offsets begins with one of the prefixes. */
export function hasKey(prefixes: readonly Uint8Array[], bytes: Uint8Array, start: number, end: number): boolean {
  for (const prefix of prefixes) {
    if (prefix.length > end - start) continue;
    let same = 0;
    while (same < prefix.length && prefix[same] === bytes[start + same]) same += 1;
    if (same === prefix.length) return true;
  }
  return false;
}

export function hasKeys(prefixes: readonly Uint8Array[], gets: GetBlock): boolean {
  for (const get = new GetCursor(gets); get.next();) {
    if (!hasKey(prefixes, gets.bytes, get.keyStart, get.keyEnd)) return false;
  }
  return true;
}

/** Whether the range is empty or lies within one prefix. `end` is exclusive; undefined is past the last key. */
export function hasRange(prefixes: readonly Uint8Array[], start: Uint8Array, end: Uint8Array | undefined): boolean {
  if (end !== undefined && compareKey(start, end) >= 0) return true;
  return prefixes.map(keysWith).some((allowed) => {
    const endsWithin = allowed.end === undefined || (end !== undefined && compareKey(end, allowed.end) <= 0);
    return endsWithin && compareKey(start, allowed.start) >= 0;
  });
}
