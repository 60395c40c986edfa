/** Implements the option `drop` of `reindex()`. Stateless. */
import type { TransactionCheck } from '@kvorum/common';
import { keyBytes } from '../../calls/options/arguments.ts';
import { atomicCommand, commit } from '../../keys/writes/commit.ts';
import { batchesOf } from './batches.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { unchanged } from './commit-plans.ts';
import type { KeySource } from './key-source.ts';
import { unregister } from './registration.ts';
import { scanEntries } from './stale-entries.ts';

/** Returns the names whose indexes were stored. An index whose kind has changed is stored twice under its name. */
export async function dropUndeclared(
  source: KeySource,
  { all, keys }: BucketIndexes,
  names: readonly string[],
): Promise<string[]> {
  const dropped = new Set<string>();
  for (const name of names)
    for (const marker of keys.markersNamed(name)) {
      if (all.some((index) => index.marker === marker)) continue;
      const first = await source.scan({ prefix: marker, likelyKeys: 1 }, 'keys').next();
      if (first.done === true) continue;
      await drop(source, marker);
      dropped.add(name);
    }
  return [...dropped];
}

/**
 * Deletes the marker first, so that look-ups stop relying on the entries. Stops if another program begins to build the
 * index again.
 */
async function drop(source: KeySource, marker: string): Promise<void> {
  await deleteIf(source, [], [marker]);
  await unregister(source, marker);
  for await (const entries of batchesOf(scanEntries(source, marker))) {
    const keys = entries.map(({ key }) => key);
    if (!(await deleteIf(source, [unchanged(marker, undefined)], keys))) return;
  }
}

function deleteIf({ context, options }: KeySource, checks: TransactionCheck[], keys: string[]): Promise<boolean> {
  const deletes = keys.map((key) => ({ type: 'delete', key: keyBytes(key) }) as const);
  return commit(context, atomicCommand(checks, deletes, {}), options, ({ type }) => type === 'committed');
}
