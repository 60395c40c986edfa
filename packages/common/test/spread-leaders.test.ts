import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fixed } from '@kvorum/test-support/core/arbitraries';
import type { NodeId } from '../src/index.ts';
import { complete } from '../src/layout/computation.ts';
import { spreadLeaders } from '../src/layout/spread-leaders.ts';

/** Spreads the leaders of these partitions, beside a metadata group on node 1. */
function spreadPartitions(partitions: readonly (readonly NodeId[])[]): (readonly NodeId[])[] {
  return complete(spreadLeaders([[1], ...partitions])).slice(1);
}

function loads(groups: readonly (readonly NodeId[])[]): number[] {
  const led = new Map<NodeId, number>(groups.flat().map((node) => [node, 0]));
  for (const [first] of groups) led.set(first as NodeId, (led.get(first as NodeId) ?? 0) + 1);
  return [...led.values()].sort((a, b) => a - b);
}

/** The sum of squares is least where the loads are most even. */
const unevenness = (groups: readonly (readonly NodeId[])[]): number =>
  loads(groups).reduce((sum, load) => sum + load * load, 0);

/** Of every choice of leaders. */
function leastUneven(groups: readonly (readonly NodeId[])[]): number {
  let choices: NodeId[][][] = [[]];
  for (const members of groups) {
    choices = choices.flatMap((chosen) => members.map((leader) => [...chosen, [leader]]));
  }
  return Math.min(...choices.map(unevenness));
}

it('balances leaders through a chain of transfers when no single transfer helps', () => {
  expect(spreadPartitions([[1, 2], [1, 2], [2, 3], [2, 3], [1], [1]]).map(([first]) => first)).toEqual([
    2, 2, 3, 3, 1, 1,
  ]);
});

it('no other choice of leaders is more even, and the members stay the same', () => {
  const members = fc.uniqueArray(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength: 3 });
  const property = fc.property(fc.array(members, { minLength: 1, maxLength: 7 }), (groups) => {
    const spread = spreadPartitions(groups);
    expect(spread.map((group) => [...group].sort())).toEqual(groups.map((group) => [...group].sort()));
    expect(unevenness(spread)).toBe(leastUneven(groups));
  });
  fc.assert(property, { ...fixed, numRuns: 300 });
});
