/**
 * Finds the records that may have a unique value although a read of its entry does not name them. Stateless.
 *
 * In a built index, these are the marked records, and the holder of an entry whose expiry has not left its mark yet. In
 * any other index, the writer must scan the bucket.
 */
import { groupOfKey } from '@kvorum/common';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { KeySource } from './key-source.ts';
import type { Lead } from './look-up.ts';
import { LookUp } from './look-up.ts';
import { saysBuilt } from './markers.ts';
import { migrate } from './migration.ts';
import { readState } from './registration.ts';
import type { StoredIndex } from './stored-index.ts';

/** A node limits the time that one client's reads may take. */
const READS_AT_ONCE = 64;

/** Returns keys within the bucket. They prove nothing, so the caller reads their records. */
export type PossibleHolders = (entryKey: string) => string[] | Promise<string[]>;

interface Search {
  readonly isVerified: boolean;
  readonly holders: ReadonlyMap<string, string[]>;
}

/**
 * Prepares a write that adds these entries to an index. In an empty bucket, it marks the index as built. If the index
 * is built but not verified, it starts the migration.
 */
export async function prepareToAdd(
  source: KeySource,
  indexes: BucketIndexes,
  index: StoredIndex,
  entryKeys: ReadonlySet<string>,
): Promise<PossibleHolders> {
  const { context, options } = source;
  const mustSettle = index.isUnique && entryKeys.size > 0;
  const open = () => LookUp.open(context, index, (entryKey) => entryKeys.has(entryKey), options);
  const settled = mustSettle ? await LookUp.use(open, (lookUp) => settle(lookUp, entryKeys)) : undefined;
  const inBuiltIndex: PossibleHolders = (entryKey) => settled?.holders.get(entryKey) ?? [];
  // Only a built index is verified.
  if (settled?.isVerified ?? (await KeySource.use(context, options, (fresh) => isVerifiedAtMarker(fresh, index))))
    return inBuiltIndex;
  if (saysBuilt(await source.get(index.marker))) {
    for (const each of indexes.all) migrate(context, each);
    return inBuiltIndex;
  }
  const unbuilt = indexes.unbuilt(index);
  return (await unbuilt.buildIfEmpty(options)) ? inBuiltIndex : (entryKey) => unbuilt.findHolders(entryKey, options);
}

/** Asks one partition, because a write that claims nothing must not depend on all of them. */
async function isVerifiedAtMarker(source: KeySource, index: StoredIndex): Promise<boolean> {
  const state = await readState(source, index, groupOfKey(source.layout, keyBytes(index.marker)));
  return state?.isVerified === true;
}

/** The entries are read like those of a look-up, because a record may pass from its mark to its entry and back. */
async function settle(lookUp: LookUp<unknown>, entryKeys: ReadonlySet<string>): Promise<Search> {
  const first = readEntries(lookUp, [...entryKeys]);
  const entries = await ((await lookUp.catchUpDuring(first)) ? first : readEntries(lookUp, [...entryKeys]));
  const holders = new Map(Array.from(entryKeys, (entryKey): [string, string[]] => [entryKey, []]));
  for (const lead of [...entries, ...lookUp.takeCandidates()]) holders.get(lead.entryKey)?.push(lead.key);
  return { isVerified: lookUp.isVerified, holders };
}

async function readEntries(lookUp: LookUp<unknown>, entryKeys: readonly string[]): Promise<Lead[]> {
  const entries: (Lead | undefined)[] = [];
  for (let start = 0; start < entryKeys.length; start += READS_AT_ONCE) {
    const reads = entryKeys.slice(start, start + READS_AT_ONCE).map((entryKey) => lookUp.entry(entryKey));
    entries.push(...(await Promise.all(reads)));
  }
  return entries.filter((entry) => entry !== undefined);
}
