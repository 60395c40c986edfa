/** How keys are divided among the data groups: each group holds an equal range of the 32-bit hashes. */
import type { GroupId } from '../ids.ts';
import { isHidden } from '../keys/hidden-keys.ts';
import { murmur3 } from './key-hash.ts';
import type { Layout } from './layout.ts';

const BRACE_OPEN = 0x7b;
const BRACE_CLOSE = 0x7d;

/** The part of a key that decides its group under `tag` routing: Redis Cluster's hash tags. */
export function routingTag(key: Uint8Array): Uint8Array {
  // Keys are short: a loop is faster than two calls of indexOf.
  let open = 0;
  while (open < key.length && key[open] !== BRACE_OPEN) open += 1;
  let close = open + 1;
  while (close < key.length && key[close] !== BRACE_CLOSE) close += 1;
  return close >= key.length || close === open + 1 ? key : key.subarray(open + 1, close);
}

/**
 * Returns the group of the key in [start, end). The hash is scaled to the number of partitions, so all of its bits
 * count.
 */
export function groupOfKey(
  layout: Pick<Layout, 'routing' | 'groups'>,
  key: Uint8Array,
  start = 0,
  end = key.length,
): GroupId {
  return groupOfHash(keyHash(layout, key, start, end), partitionCount(layout));
}

/** Returns the hash of the part of a key that determines its group. */
export function keyHash({ routing }: Pick<Layout, 'routing'>, key: Uint8Array, start = 0, end = key.length): number {
  if (routing === 'tag' || isHidden(key, start, end))
    for (let at = start; at < end; at += 1)
      if (key[at] === BRACE_OPEN) return murmur3(routingTag(key.subarray(start, end)));
  return murmur3(key, 0, start, end);
}

/** Like {@link groupOfKey}, but takes a 32-bit hash and the number of partitions. */
export function groupOfHash(hash: number, partitions: number): GroupId {
  return 1 + Math.floor((hash / 2 ** 32) * partitions);
}

/** The first and the last hash that {@link groupOfHash} gives to a data group. */
export function rangeOf(layout: Pick<Layout, 'groups'>, group: GroupId): [number, number] {
  const from = (partition: number): number => Math.ceil((partition * 2 ** 32) / partitionCount(layout));
  return [from(group - 1), from(group) - 1];
}

/** The groups that hold keys: all but the metadata group. */
export function dataGroups({ groups }: Pick<Layout, 'groups'>): GroupId[] {
  return groups.slice(1).map(({ id }) => id);
}

function partitionCount({ groups }: Pick<Layout, 'groups'>): number {
  return groups.length - 1;
}
