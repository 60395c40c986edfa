/**
 * Reads a small bucket, and proves that no record was stored during the read. Stateless.
 *
 * A record that is stored after a group's revision has a higher version. So a second scan finds that version, unless
 * the group has removed a key with such a version.
 */
import type { GroupId } from '@kvorum/common';
import { groupOfKey, groupsOfPrefix } from '@kvorum/common';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { Answered } from '../../keys/reads/range-reads.ts';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import type { KeySource, FoundKey } from './key-source.ts';

const RECORDS_MAX = 1000;
const BYTES_MAX = 1024 * 1024;

/** Returns undefined if the bucket is too large, or a record may have been stored meanwhile. */
export async function readIfQuiet(source: KeySource, format: BucketFormat<unknown>): Promise<FoundKey[] | undefined> {
  const before = await askForRemovals(source, format.prefix);
  const isNew = (version: number, group: GroupId): boolean => version > (before.get(group)?.served.revision ?? 0);
  const records: FoundKey[] = [];
  let bytes = 0;
  for await (const record of source.records(format)) {
    records.push(record);
    bytes += record.value.length;
    if (records.length > RECORDS_MAX || bytes > BYTES_MAX) return undefined;
  }
  for await (const { key, version } of source.records(format, 'keys'))
    if (isNew(version, groupOfKey(source.layout, keyBytes(key)))) return undefined;
  const after = await askForRemovals(source, format.prefix);
  return [...after].some(([group, { versionMax }]) => isNew(versionMax, group)) ? undefined : records;
}

async function askForRemovals(source: KeySource, prefix: string): Promise<Map<GroupId, Answered<'removals'>>> {
  const { layout } = source;
  const groupCount = groupsOfPrefix(layout, keyBytes(prefix)).length;
  // The query is routed by a key, which must be one that the bucket's token may read.
  const keys = new Map<GroupId, Uint8Array>();
  for (let suffix = 0; keys.size < groupCount; suffix += 1) {
    const key = keyBytes(prefix + suffix);
    keys.set(groupOfKey(layout, key), key);
  }
  const ask = async ([group, key]: [GroupId, Uint8Array]) =>
    [group, await source.query(group, { type: 'removals', key }, 'removals')] as const;
  return new Map(await Promise.all([...keys].map(ask)));
}
