/** The walker and the merge, over partitions that are split during the call. */
import type { Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { Merge, partitionSource } from '../src/partitions/merge.ts';
import { Partition } from '../src/partitions/partition.ts';
import { repeatAfterSplit, walkPages } from '../src/partitions/walk.ts';

const layoutOf = (count: number, formerCounts?: number[]) =>
  ({ groups: Array.from({ length: count + 1 }, (_, id) => ({ id })), formerCounts }) as unknown as Layout;
const [BEFORE, AFTER] = [layoutOf(2), layoutOf(4, [2])];
const NUMBERS = Array.from({ length: 16 }, (_, number) => number);

/** Reads numbers that are placed by their remainder, two a page. The cluster is split after `requests`. */
function readerSplitAfter(requests: number) {
  let left = requests;
  return async (partition: Partition, from = 0) => {
    const layout = left > 0 ? BEFORE : AFTER;
    left -= 1;
    partition.checkCurrentIn(layout);
    const rest = NUMBERS.filter(
      (number) => number >= from && 1 + (number % (layout.groups.length - 1)) === partition.group,
    );
    return { items: rest.slice(0, 2), next: rest[2] };
  };
}

describe.each([0, 1, 2, 3, 5, 7, Infinity])('with a split after %d requests', (requests) => {
  it('a walk yields each item once', async () => {
    const found: number[] = [];
    for await (const { items } of walkPages(Partition.all(BEFORE), readerSplitAfter(requests))) found.push(...items);
    expect(found.sort((a, b) => a - b)).toEqual(NUMBERS);
  });

  it('a merge yields each item once, in order', async () => {
    const read = readerSplitAfter(requests);
    const sources = Partition.all(BEFORE).map((partition) => partitionSource(partition, read));
    const merge = new Merge(sources, (number) => number);
    const found: number[] = [];
    while (await merge.fill()) found.push(merge.take());
    expect(found).toEqual(NUMBERS);
  });
});

it('repeats an attempt once for each split, also if the attempt rewords the failure', async () => {
  let attempts = 0;
  const outdated = repeatAfterSplit(() => {
    attempts += 1;
    return readerSplitAfter(0)(Partition.of(BEFORE, 1)).catch((cause: KvorumError) => {
      throw new KvorumError(cause.code, 'reworded', { cause });
    });
  });
  await expect(outdated).rejects.toThrow('reworded');
  expect(attempts).toBe(2);
});
