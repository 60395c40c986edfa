/** Deletes stored copies of indexes, for the option `drop` of `reindex()` and when nobody uses them. Stateless. */
import type { TransactionCheck } from '@kvorum/common';
import { resultIn } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { atomicCommand } from '../../keys/writes/commit.ts';
import { batchesOf } from './batches.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { unchanged } from './commit-plans.ts';
import type { Copy } from './copy-list.ts';
import { CopyList } from './copy-list.ts';
import { HIGHEST } from './index-encoding.ts';
import { copyIdIn, copyListKey, copyMarker, furtherCopiesPrefix } from './index-keys.ts';
import type { KeySource } from './key-source.ts';
import { unregister } from './registration.ts';
import { scanEntries } from './stale-entries.ts';
import type { StoredIndex } from './stored-index.ts';

/**
 * Deletes all that is stored under these names, except the copies that the bucket's functions use. Returns the names
 * that had such copies. An index whose kind has changed is stored twice under its name.
 */
export async function dropUndeclared(
  source: KeySource,
  { all, keys }: BucketIndexes,
  names: readonly string[],
): Promise<string[]> {
  const dropped = new Set<string>();
  for (const name of names)
    for (const firstMarker of keys.markersNamed(name)) {
      const index = all.find((each) => each.firstMarker === firstMarker);
      const stored = await storedCopyIds(source, firstMarker, 'any-key');
      const own = index && (await CopyList.read(source, index)).own;
      const ids = stored.filter((id) => id !== own?.id);
      if (ids.length > 0) dropped.add(name);
      await dropCopies(source, firstMarker, ids);
      if (index === undefined) await deleteIf(source, [], [copyListKey(firstMarker)]);
      else await unlist(source, index, ids);
    }
  return [...dropped];
}

export async function dropUnused(source: KeySource, index: StoredIndex): Promise<void> {
  await dropListed(source, index, (await CopyList.read(source, index)).unused);
}

export async function dropListed(source: KeySource, index: StoredIndex, copies: readonly Copy[]): Promise<void> {
  const ids = copies.map(({ id }) => id);
  await dropCopies(source, index.firstMarker, ids);
  await unlist(source, index, ids);
}

/** The ids of the copies that have a marker, or any key. An interrupted drop leaves entries without a marker. */
export async function storedCopyIds(
  source: KeySource,
  firstMarker: string,
  evidence: 'marker' | 'any-key' = 'marker',
): Promise<string[]> {
  const ids: string[] = [];
  for (const prefix of [firstMarker, furtherCopiesPrefix(firstMarker)])
    for (let from = prefix; ;) {
      const first = await source.scan({ prefix, from, likelyKeys: 1 }, 'keys').next();
      const id = first.done === true ? undefined : copyIdIn(firstMarker, first.value.key);
      if (id === undefined) break;
      const marker = copyMarker(firstMarker, id);
      if (evidence === 'any-key' || first.value?.key === marker) ids.push(id);
      from = marker + HIGHEST;
    }
  return ids;
}

async function unlist(source: KeySource, index: StoredIndex, ids: readonly string[]): Promise<void> {
  let isDone = ids.length === 0;
  while (!isDone) isDone = await (await CopyList.read(source, index)).without(ids).store();
}

async function dropCopies(source: KeySource, firstMarker: string, ids: readonly string[]): Promise<void> {
  for (const id of ids) await drop(source, copyMarker(firstMarker, id));
}

/**
 * Deletes the marker first, so that look-ups stop relying on the entries. Stops if another program begins to build the
 * copy again.
 */
async function drop(source: KeySource, marker: string): Promise<void> {
  await deleteIf(source, [], [marker]);
  await unregister(source, marker);
  for await (const entries of batchesOf(scanEntries(source, marker))) {
    const keys = entries.map(({ key }) => key);
    if (!(await deleteIf(source, [unchanged(marker, undefined)], keys))) return;
  }
}

async function deleteIf({ context, options }: KeySource, checks: TransactionCheck[], keys: string[]): Promise<boolean> {
  const deletes = keys.map((key) => ({ type: 'delete', key: keyBytes(key) }) as const);
  const { reply } = await context.submit(atomicCommand(checks, deletes, {}), options);
  return resultIn(reply).type === 'committed';
}
