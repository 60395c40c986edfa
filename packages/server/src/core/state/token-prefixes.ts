/**
 * Tests keys, ranges and operations against a token's prefixes. Gets and commands on one key are tested without
 * decoding them. Stateless.
 */
import type { Command, CommandBlock, GetBlock, Query } from '@kvorum/common';
import { CommandCursor, GetCursor, keysWith } from '@kvorum/common';
import { definitionOf, hiddenPrefixes, isHidden, scopeOf } from '@kvorum/common/internal';
import { compareKey } from '../storage/key-order.ts';

/** Whether the key between these offsets begins with one of the prefixes. */
export function hasKey(prefixes: readonly Uint8Array[], bytes: Uint8Array, start: number, end: number): boolean {
  for (const prefix of isHidden(bytes, start, end) ? hiddenPrefixes(prefixes, bytes.subarray(start, end)) : prefixes) {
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

/** The restore marker has the empty key, which is within no prefix. */
export function hasCommands(prefixes: readonly Uint8Array[], commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();) {
    const isWithin =
      definitionOf(cursor.type).scope === 'key'
        ? hasKey(prefixes, cursor.bytes, cursor.keyStart, cursor.keyEnd)
        : hasOperation(prefixes, cursor.decode());
    if (!isWithin) return false;
  }
  return true;
}

export function hasOperation(prefixes: readonly Uint8Array[], operation: Command | Query): boolean {
  const scope = scopeOf(operation);
  if (scope === 'group') return false;
  if ('start' in scope) return hasRange(prefixes, scope.start, scope.end);
  return scope.every((key) => hasKey(prefixes, key, 0, key.length));
}

/** Whether the range is empty or lies within one prefix. `end` is exclusive; undefined is past the last key. */
export function hasRange(prefixes: readonly Uint8Array[], start: Uint8Array, end: Uint8Array | undefined): boolean {
  if (end !== undefined && compareKey(start, end) >= 0) return true;
  return (isHidden(start) ? hiddenPrefixes(prefixes, start) : prefixes).map(keysWith).some((allowed) => {
    const endsWithin = allowed.end === undefined || (end !== undefined && compareKey(end, allowed.end) <= 0);
    return endsWithin && compareKey(start, allowed.start) >= 0;
  });
}
