/**
 * Validates the options of a watch.
 */
import type { KeySelection, WatchSpec } from '../../core/index.ts';
import { badArgument, badRequest } from '../../calls/options/arguments.ts';
import { parseCursor } from './cursor-text.ts';
import type { WatchOptions } from './watch.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';

export function specOf(options: WatchOptions, scope: KeyScope): WatchSpec {
  const keys = { ...selectionOf(options, scope), namespaceBytes: scope.addedBytes };
  const start: unknown = options.start ?? 'now';
  if (start !== 'now' && start !== 'state') throw badArgument('start must be "now" or "state"', start);
  // Null is what a program gets from storage that has no cursor yet.
  const from = options.from ?? undefined;
  return { keys, start: from === undefined ? start : parseCursor(from, keys) };
}

/** The bytes are copied out of the arena, because a watch lives long. */
function selectionOf(
  { key, prefix }: Partial<Record<'key' | 'prefix', string | Uint8Array | undefined>>,
  scope: KeyScope,
): KeySelection {
  if (key !== undefined && prefix === undefined) return { type: 'key', bytes: new Uint8Array(scope.key(key)) };
  if (prefix !== undefined && key === undefined)
    return { type: 'prefix', bytes: new Uint8Array(scope.keyPrefix(prefix)) };
  throw badRequest("watch takes either { key } or { prefix }; use { prefix: '' } for all keys");
}
