/** Finds the keys that fill the history of some groups, from a sample of their latest changes. Stateless. */
import type { KeyRange } from '@kvorum/common';
import { bytesToMapKey, KvorumError, mapKeyToBytes, NO_KEY } from '@kvorum/common';
import type { HistoryPosition } from '@kvorum/common/internal';
import { pastChangeBytes } from '@kvorum/common/internal';
import { textDecoder } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { filterOf } from './read-history.ts';
import type { HistoryPage } from './read-page.ts';
import { readHistoryPage } from './read-page.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import type { Partition } from '../partitions/partition.ts';

const GROUPS_MAX = 4;
const PAGES_PER_GROUP_MAX = 8;
const NAMED_KEYS_MAX = 3;
const NAME_BYTES_MAX = 80;
const ALL_KEYS: KeyRange = { start: NO_KEY, end: undefined };

/**
 * Returns a clause that names the keys; undefined if there are none, or a read fails. A token that may not read all
 * keys learns only of those in `ownRange`, and so does a namespace.
 */
export async function fillingKeysText(
  { context, keyScope }: ClientScope,
  options: CallOptions,
  partitions: readonly Partition[],
  ownRange: KeyRange,
): Promise<string | undefined> {
  for (const range of keyScope.prefix === '' ? [ALL_KEYS, ownRange] : [ownRange]) {
    try {
      const keys = await largestKeys(context, options, partitions.slice(0, GROUPS_MAX), range);
      const named = keys.length === 0 ? undefined : `the most space goes to ${keys.join(', ')}`;
      if (range === ALL_KEYS) return named && `among the latest changes there, ${named}`;
      const unseen = keyScope.prefix === '' ? 'that the token may not read' : 'outside the namespace';
      return `keys ${unseen} can fill that history${named ? `, and under the prefix ${named}` : ''}`;
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code === 'cancelled') throw error;
      if (error.code !== 'forbidden') break;
    }
  }
  return undefined;
}

async function largestKeys(
  context: ClientContext,
  options: CallOptions,
  partitions: readonly Partition[],
  range: KeyRange,
): Promise<string[]> {
  const sizes = new Map<string, number>();
  let total = 0;
  for (const partition of partitions) {
    let before: HistoryPosition | undefined;
    for (let page = 0; page < PAGES_PER_GROUP_MAX; page += 1) {
      const query = { ...filterOf(range, Infinity), before };
      const { changes, next }: HistoryPage = await readHistoryPage(context, options, partition, query);
      for (const change of changes) {
        const { key } = change;
        const name = bytesToMapKey(key.subarray(0, NAME_BYTES_MAX)) + (key.length > NAME_BYTES_MAX ? '...' : '');
        const bytes = pastChangeBytes(change);
        sizes.set(name, (sizes.get(name) ?? 0) + bytes);
        total += bytes;
      }
      before = next;
      if (before === undefined) break;
    }
  }
  const largest = [...sizes].sort((a, b) => b[1] - a[1]).slice(0, NAMED_KEYS_MAX);
  return largest.map(([name, bytes]) => `${quoted(name)} (${Math.round((100 * bytes) / total) || '<1'}%)`);
}

/** Quotes a key. JSON alone would leave some characters that control a terminal. */
function quoted(name: string): string {
  const json = JSON.stringify(textDecoder.decode(mapKeyToBytes(name)));
  return json.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, (control) => `\\u{${control.codePointAt(0)?.toString(16)}}`);
}
