/** Reads the versions of neighbouring keys, without their values. Stateless. */
import type { GroupId, KeyRange, Version } from '@kvorum/common';
import { bytesToMapKey, groupOfKey, PAGE_KEYS_MAX } from '@kvorum/common';
import { keyAfter } from '@kvorum/common/internal';
import type { ClientContext } from '../../calls/context.ts';
import { sourceOf } from './range-reads.ts';
import { Partition } from '../../partitions/partition.ts';
import { walkPages } from '../../partitions/walk.ts';

/**
 * Returns the current version of each of the ascending keys, or undefined for an absent one. Only their groups are
 * asked, each for the range from its first key to its last.
 */
export async function readVersions(
  context: ClientContext,
  keys: readonly Uint8Array[],
): Promise<(Version | undefined)[]> {
  const { layout, ask } = await sourceOf(context, {});
  const versions = new Map<string, Version | undefined>();
  const ranges = new Map<GroupId, KeyRange>();
  for (const key of keys) {
    const group = groupOfKey(layout, key);
    ranges.set(group, { start: ranges.get(group)?.start ?? key, end: keyAfter(key) });
    versions.set(bytesToMapKey(key), undefined);
  }
  const reads = Array.from(ranges, async ([group, { start, end }]) => {
    const pages = walkPages([Partition.of(layout, group)], (partition, key: Uint8Array = start) =>
      ask(partition, { type: 'scan', key, end, reverse: false, detail: 'keys', keysMax: PAGE_KEYS_MAX }),
    );
    for await (const { entries } of pages)
      for (const { key, version } of entries) {
        const name = bytesToMapKey(key);
        if (versions.has(name)) versions.set(name, version);
      }
  });
  await Promise.all(reads);
  return [...versions.values()];
}
