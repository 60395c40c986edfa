/**
 * Finds the records that may have a unique value although a read of its entry does not name them. Stateless.
 *
 * In a built index, these are the marked records, and the holder of an entry whose expiry has not left its mark yet. In
 * any other index, the writer must scan the bucket.
 */
import { groupOfKey } from '@kvorum/common';
import { supports } from '@kvorum/common/internal';
import { textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import type { KeySource } from './key-source.ts';
import { saysBuilt } from './markers.ts';
import { migrate } from './migration.ts';
import { settlerOf } from './settler.ts';
import type { StoredIndex } from './stored-index.ts';
import { lastMarkRead } from './unsettled-records.ts';

/** Returns keys within the bucket. They prove nothing, so the caller reads their records. */
export type PossibleHolders = (entryKey: string) => string[] | Promise<string[]>;

interface Search {
  readonly isVerified: boolean;
  readonly holders: ReadonlyMap<string, string[]>;
}

/** Prepares a write that adds these entries to an index. In an empty bucket, it marks the index as built. */
export async function prepareToAdd(
  source: KeySource,
  indexes: BucketIndexes,
  index: StoredIndex,
  entryKeys: ReadonlySet<string>,
): Promise<PossibleHolders> {
  const { context, layout, options } = source;
  const mustSettle = index.isUnique && entryKeys.size > 0 && supports(layout, 'indexes');
  const [marker, settled] = await Promise.all([
    source.get(index.marker),
    mustSettle ? settle(source, index, entryKeys) : undefined,
  ]);
  if (saysBuilt(marker) && settled?.isVerified === false) for (const each of indexes.all) migrate(context, each);
  const unbuilt = indexes.unbuilt(index);
  if (saysBuilt(marker) || (await unbuilt.buildIfEmpty(options)))
    return (entryKey) => settled?.holders.get(entryKey) ?? [];
  return (entryKey) => unbuilt.findHolders(entryKey, options);
}

/**
 * The marks must be at least as new as the reads of the entries, because an entry may be destroyed in between. Both are
 * read at once to save a round trip, and the marks again if they turn out to be older.
 */
async function settle(source: KeySource, index: StoredIndex, entryKeys: ReadonlySet<string>): Promise<Search> {
  const { context, layout, options } = source;
  const marker = keyBytes(index.marker);
  const readMarks = () => settlerOf(context, index).settle(index, (entryKey) => entryKeys.has(entryKey), options);
  const readEntry = async (entryKey: string) => {
    const key = keyBytes(entryKey);
    const group = groupOfKey(layout, key);
    const query = { type: 'index-entry', key, marker, detail: 'holders' } as const;
    const { state, entries } = await source.query(group, query, 'index-entries');
    return { entryKey, group, state, holders: entries.map(({ holder }) => textDecoder.decode(holder)) };
  };
  const [reads, first] = await Promise.all([Promise.all(Array.from(entryKeys, readEntry)), readMarks()]);
  const isOlder = reads.some(
    ({ group, state }) => lastMarkRead(first.states.get(group), state) < (state?.newestMark ?? 0),
  );
  const { isVerified, candidates } = isOlder ? await readMarks() : first;
  const holders = new Map(reads.map((read) => [read.entryKey, read.holders]));
  for (const { entryKey, key } of candidates) holders.get(entryKey)?.push(key);
  return { isVerified, holders };
}
