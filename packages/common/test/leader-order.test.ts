import { expect, it } from 'vitest';
import type { Layout } from '../src/index.ts';
import { computeLayout, decodeReplies, decodeRequests, encodeReplies, encodeRequests } from '../src/index.ts';
import { leaderOrder } from '../src/layout/leader-order.ts';

const nodes = [1, 2, 3, 4].map((id) => ({ id, address: { host: 'h', port: id }, instance: `i${id}` }));
const even: Layout = { ...computeLayout('c', nodes, { partitions: 1, replication: 3 }), clusterVersion: 7 };
const extras = {
  nothing: {},
  quotas: { quotas: [{ prefix: 'a', keysMax: 1 }] },
  'removed nodes': { removed: [{ instance: 'i', reason: 'dead' }] },
} as const;

it('all groups share one order: the preferred node, the others by id, and those that leave', () => {
  expect(leaderOrder(even, [4, 1, 3])).toEqual([4, 1, 3]);
  expect(leaderOrder({ ...even, singleLeader: {} }, [4, 1, 3])).toEqual([1, 3, 4]);
  expect(leaderOrder({ ...even, singleLeader: { preferred: 3 } }, [4, 1, 3])).toEqual([3, 1, 4]);
  const draining = nodes.map((node) => (node.id === 3 ? { ...node, leaving: 'drained' as const } : node));
  expect(leaderOrder({ nodes: draining, singleLeader: { preferred: 3 } }, [4, 3, 1])).toEqual([1, 4, 3]);
});

it.each([undefined, {}, { preferred: 3 }])('the change to %j survives the wire', (singleLeader) => {
  const body = { type: 'change', change: { type: 'leaders', singleLeader }, dryRun: false } as const;
  expect(decodeRequests(encodeRequests([{ id: 1, body }]))[0]?.body).toEqual(body);
});

it.each(Object.entries(extras))('a layout with a single leader and %s survives the wire', (_, extra) => {
  const body = { type: 'layout', layout: { ...even, ...extra, singleLeader: { preferred: 3 } } } as const;
  expect(decodeReplies(encodeReplies([{ id: 1, body }]))[0]?.body).toEqual(body);
});
