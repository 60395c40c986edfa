import type { Layout } from '@kvorum/common';
import { computeLayout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { replaceNode } from '../../../src/core/cluster/membership/formation.ts';
import { applyChange } from '../../../src/core/layout/apply-change.ts';
import { markNodes, removeNodes } from '../../../src/core/layout/roster.ts';

const nodes = [1, 2, 3, 4].map((id) => ({ id, address: { host: 'h', port: id }, instance: `i${id}` }));
const layoutOf = (protocol?: string): Layout => ({
  ...computeLayout('c', nodes, { partitions: 2, replication: 3, protocol }),
  clusterVersion: 8,
});
const even = layoutOf();
const single = { ...even, singleLeader: { preferred: 2 } };
const set = (layout: Layout, singleLeader: Layout['singleLeader']) =>
  applyChange(layout, { type: 'leaders', singleLeader }, { isDown: () => false });

it('the setting changes nothing else, and repeating it is no change', () => {
  expect(set(even, { preferred: 2 })).toEqual({ layout: { ...single, epoch: 2 } });
  expect(set(single, undefined)).toStrictEqual({ layout: { ...even, epoch: 2 } });
  expect(set(single, { preferred: 2 }).layout).toBe(single);
  expect(set(even, undefined).layout).toBe(even);
  expect(set(layoutOf('raft'), {}).layout.singleLeader).toEqual({});
});

it.each([
  ['for a protocol without leaders', layoutOf('abd'), 2, /abd, which has no leaders/],
  ['for an unknown node', even, 9, /n9 is not a node/],
  ['for a node that leaves', markNodes(even, 'drained', ({ id }) => id === 2), 2, /n2 is leaving/],
])('a single leader is refused %s', (_, layout, preferred, message) => {
  expect(set(layout, { preferred }).refusal.message).toMatch(message);
});

it('the setting outlives its preferred node', () => {
  expect(removeNodes(single, new Set([2])).singleLeader).toEqual({});
  expect(removeNodes(single, new Set([1])).singleLeader).toEqual({ preferred: 2 });
});

it.each([
  [2, 5],
  [3, 2],
])('after n%i is replaced, in place or by moves, n%i is preferred', (node, preferred) => {
  const spare = { instance: 'i5', address: { host: 'h', port: 5 } };
  expect(replaceNode(single, node, spare)?.singleLeader).toEqual({ preferred });
  const moved = applyChange(single, { type: 'replace', node, spare }, { isDown: (id) => id === node });
  expect(moved.layout.singleLeader).toEqual({ preferred });
});
