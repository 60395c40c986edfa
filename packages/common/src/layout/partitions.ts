/**
 * How keys are divided among the data groups: each group holds an equal range of the 32-bit hashes. The groups follow
 * the order of their ranges until the first split (splits.ts).
 */
import type { GroupId } from '../ids.ts';
import { isHidden } from '../keys/hidden-keys.ts';
import { murmur3 } from './key-hash.ts';
import type { Layout } from './layout.ts';
import { countsOf } from './splits.ts';

/** The part of a layout that gives each key its group. */
export type Partitioning = Pick<Layout, 'routing' | 'groups' | 'formerCounts'>;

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
export function groupOfKey(layout: Partitioning, key: Uint8Array, start = 0, end = key.length): GroupId {
  const partitions = partitionCount(layout);
  return partitions === 1 ? 1 : groupOfHash(keyHash(layout, key, start, end), partitions, layout.formerCounts);
}

/** Returns the hash of the part of a key that determines its group. */
export function keyHash({ routing }: Pick<Layout, 'routing'>, key: Uint8Array, start = 0, end = key.length): number {
  if (routing === 'tag' || isHidden(key, start, end))
    for (let at = start; at < end; at += 1)
      if (key[at] === BRACE_OPEN) return murmur3(routingTag(key.subarray(start, end)));
  return murmur3(key, 0, start, end);
}

/** Like {@link groupOfKey}, but takes a 32-bit hash, the number of partitions, and the layout's `formerCounts`. */
export function groupOfHash(hash: number, partitions: number, formerCounts?: readonly number[]): GroupId {
  let range = Math.floor((hash / 2 ** 32) * partitions);
  if (formerCounts === undefined) return 1 + range;
  // Each split, from the last to the first, takes one digit off the number of the range.
  let group = 1;
  let count = partitions;
  for (let at = formerCounts.length - 1; at >= 0; at -= 1) {
    const former = formerCounts[at] as number;
    const factor = count / former;
    group += (range % factor) * former;
    range = Math.floor(range / factor);
    count = former;
  }
  return group + range;
}

/** The first and the last hash that {@link groupOfHash} gives to a data group. */
export function rangeOf(layout: Pick<Layout, 'groups' | 'formerCounts'>, group: GroupId): [number, number] {
  let range = 0;
  let former = 1;
  for (const count of countsOf(layout)) {
    range = range * (count / former) + Math.floor(((group - 1) % count) / former);
    former = count;
  }
  const startOf = (each: number): number => Math.ceil((each * 2 ** 32) / partitionCount(layout));
  return [startOf(range), startOf(range + 1) - 1];
}

/** The groups that hold keys: all but the metadata group. */
export function dataGroups({ groups }: Pick<Layout, 'groups'>): GroupId[] {
  return groups.slice(1).map(({ id }) => id);
}

function partitionCount({ groups }: Pick<Layout, 'groups'>): number {
  return groups.length - 1;
}
