/** The numbering of groups after splits, and its way over the wire. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fixed } from '@kvorum/test-support/core/arbitraries';
import type { Layout } from '../src/index.ts';
import { computeLayout, decodeReplies, decodeRequests, encodeReplies, encodeRequests } from '../src/index.ts';
import { groupOfHash, rangeOf } from '../src/layout/partitions.ts';
import { ancestorOf, firstSplitsOf, heirsOf, layoutAfter } from '../src/layout/splits.ts';

const nodes = [{ id: 1, address: { host: 'h', port: 1 }, instance: 'i1' }];

function layoutOf(counts: readonly number[]): Layout {
  const layout = computeLayout('c', nodes, { partitions: counts.at(-1) as number, replication: 1 });
  return { ...layout, clusterVersion: 8, ...(counts.length > 1 && { formerCounts: counts.slice(0, -1) }) };
}

function groupOf(layout: Layout, hash: number): number {
  return groupOfHash(hash, layout.groups.length - 1, layout.formerCounts);
}

function overTheWire(layout: Layout): unknown {
  const body = decodeReplies(encodeReplies([{ id: 1, body: { type: 'layout', layout } }]))[0]?.body;
  return body?.type === 'layout' ? body.layout : undefined;
}

it('gives range j of group g to group g + j * P', () => {
  const layout = layoutOf([2, 6]);
  const groups = [0, 1, 2, 3, 4, 5].map((range) => groupOf(layout, Math.floor(((range + 0.5) / 6) * 2 ** 32)));
  expect(groups).toEqual([1, 3, 5, 2, 4, 6]);
});

it('keeps each hash among the heirs of the group that had it', () => {
  const factors = fc.array(fc.integer({ min: 2, max: 3 }), { maxLength: 3 });
  const hashes = fc.array(fc.integer({ min: 0, max: 2 ** 32 - 1 }), { minLength: 20, maxLength: 20 });
  const property = fc.property(fc.integer({ min: 1, max: 5 }), factors, hashes, (first, factors, hashes) => {
    const counts = factors.reduce((all, factor) => [...all, (all.at(-1) as number) * factor], [first]);
    const layout = layoutOf(counts);
    for (const hash of hashes) {
      const group = groupOf(layout, hash);
      const [from, to] = rangeOf(layout, group);
      expect([from <= hash && hash <= to, groupOf(layout, from), groupOf(layout, to)]).toEqual([true, group, group]);
      for (const splits of counts.keys()) {
        const former = groupOf(layoutAfter(layout, splits), hash);
        expect(ancestorOf(counts, group, splits)).toBe(former);
        expect(heirsOf(counts, { group: former, splits })).toContain(group);
        expect(former === group).toBe(splits >= firstSplitsOf(counts, group));
      }
    }
  });
  fc.assert(property, { ...fixed, numRuns: 30 });
});

it('keeps the counts and the goal of a split in an encoded layout', () => {
  const goal = { rebalance: true, partitions: 12 };
  for (const layout of [layoutOf([1, 4, 12]), { ...layoutOf([4]), goal, singleLeader: { preferred: 1 } }])
    expect(overTheWire(layout)).toEqual(layout);
});

it('refuses counts that no splits can give', () => {
  for (const counts of [
    [4, 6],
    [4, 4],
    [0, 4],
    [1, 17],
  ])
    expect(() => overTheWire(layoutOf(counts))).toThrow('which no splits can give');
});

it('names the splits of a request only after the first one', () => {
  const frameOf = (splits?: number): Uint8Array =>
    encodeRequests([
      { id: 1, body: { type: 'group', forward: false, request: { type: 'open-session', group: 3, splits } } },
    ]);
  expect(frameOf(0)).toEqual(frameOf());
  expect(decodeRequests(frameOf(2))[0]?.body).toMatchObject({ request: { group: 3, splits: 2 } });
});
