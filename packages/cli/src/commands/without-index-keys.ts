/** Omits the keys of buckets' indexes from the commands `keys` and `scan`. */
import type { KeyResult, ScanOptions } from '@kvorum/client';
import { indexRootOf, namesIndexKeys } from '@kvorum/client/internal';
import { keysWith } from '@kvorum/common';

export interface ListedRange extends ScanOptions {
  readonly prefix: Uint8Array | undefined;
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
}

export function asksForIndexKeys({ prefix, from, to }: ListedRange): boolean {
  return [prefix, from, to].some(namesIndexKeys);
}

/**
 * Lists a range, and calls `onSkip` with the prefix of each omitted key or run of keys. A range that names index keys
 * is listed whole. `limit` counts only the listed keys.
 */
export async function* withoutIndexKeys<Entry extends KeyResult>(
  scan: (range: ScanOptions) => AsyncIterable<Entry>,
  range: ListedRange,
  onSkip: (root: Uint8Array) => void,
): AsyncGenerator<Entry> {
  let left = range.limit ?? Infinity;
  if (left === 0 || asksForIndexKeys(range)) {
    yield* scan(range);
    return;
  }
  // A second scan would be another snapshot, so a snapshot reads through an index instead of restarting behind it.
  const isOneScan = range.snapshot === true;
  for (let rest: ScanOptions | undefined = range; rest !== undefined;) {
    const part: ScanOptions = rest;
    rest = undefined;
    for await (const entry of scan({ ...part, limit: isOneScan || left === Infinity ? undefined : left })) {
      const root = indexRootOf(entry.key);
      if (root === undefined) {
        yield entry;
        left -= 1;
        if (left === 0) return;
        continue;
      }
      onSkip(root);
      if (isOneScan) continue;
      rest = range.reverse === true ? { ...part, to: root } : { ...part, from: keysWith(root).end };
      break;
    }
  }
}
