/**
 * Finds the records that may have a unique value although a read of its entry does not name them. Stateless.
 *
 * In a ready index, these are the marked records, and the holder of an entry whose expiry has not left its mark yet. In
 * any other index, the writer must scan the bucket.
 */
import { buildForWrite } from './first-write.ts';
import { KeySource } from './key-source.ts';
import type { Lead } from './lead.ts';
import { LookUp } from './look-up.ts';
import { isListedFor } from './placements.ts';
import { scanRecords } from './record-scans.ts';
import type { Wanted } from './record-search.ts';
import { RecordSearch } from './record-search.ts';
import { readHomeState } from './registration.ts';
import type { StoredIndex } from './stored-index.ts';

/** A node limits the time that one client's reads may take. */
const READS_AT_ONCE = 64;

/** The leads prove nothing, so the caller reads each record that no scan has seen. */
export type PossibleHolders = (entryKey: string) => Lead[];

export type PrepareToAdd = typeof prepareToAdd;

/** Prepares a write that adds these entries to an index. If the index is not ready, it starts the build. */
export async function prepareToAdd(
  source: KeySource,
  index: StoredIndex,
  entryKeys: ReadonlySet<string>,
): Promise<PossibleHolders> {
  const { context, options } = source;
  if (!index.isUnique || entryKeys.size === 0) {
    const isReady = await KeySource.use(context, options, (fresh) => isReadyAtMarker(fresh, index));
    if (!isReady) await buildForWrite(source, index);
    return () => [];
  }
  const wanted: Wanted = { wants: (entryKey) => entryKeys.has(entryKey) };
  const open = () => LookUp.open(context, index, wanted, options);
  const settled = index.placement.isOwn ? await LookUp.use(open, (lookUp) => settle(lookUp, entryKeys)) : undefined;
  const leads = settled ?? (await buildAndScan(source, index, wanted));
  const holders = new Map(Array.from(entryKeys, (entryKey): [string, Lead[]] => [entryKey, []]));
  for (const lead of leads) holders.get(lead.entryKey)?.push(lead);
  return (entryKey) => holders.get(entryKey) ?? [];
}

async function buildAndScan(source: KeySource, index: StoredIndex, wanted: Wanted): Promise<readonly Lead[]> {
  await buildForWrite(source, index);
  const search = new RecordSearch(index, wanted);
  await scanRecords(source, search);
  return search.finish().leads;
}

/** Asks one partition, because a write that claims nothing must not depend on all of them. */
async function isReadyAtMarker(source: KeySource, index: StoredIndex): Promise<boolean> {
  const state = await readHomeState(source, index.marker);
  return state?.isVerified === true && isListedFor(source, index, state.since);
}

/**
 * The entries are read like those of a look-up, because a record may pass from its mark to its entry and back. Returns
 * undefined if the index is not ready.
 */
async function settle(lookUp: LookUp<unknown>, entryKeys: ReadonlySet<string>): Promise<Lead[] | undefined> {
  const read = () => readEntries((entryKey) => lookUp.entry(entryKey), [...entryKeys]);
  const first = read();
  const isFirstValid = await lookUp.catchUpDuring(first);
  if (!lookUp.isReady) return undefined;
  const entries = await (isFirstValid ? first : read());
  return [...entries, ...lookUp.takeCandidates()];
}

export async function readEntries(
  read: (entryKey: string) => Promise<Lead | undefined>,
  entryKeys: readonly string[],
): Promise<Lead[]> {
  const entries: (Lead | undefined)[] = [];
  for (let start = 0; start < entryKeys.length; start += READS_AT_ONCE) {
    const reads = entryKeys.slice(start, start + READS_AT_ONCE).map(read);
    entries.push(...(await Promise.all(reads)));
  }
  return entries.filter((entry) => entry !== undefined);
}
