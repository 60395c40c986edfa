import { expect, it } from 'vitest';
import type { Layout } from '../src/index.ts';
import { computeLayout, decodeReplies, encodeReplies } from '../src/index.ts';

const nodes = [{ id: 1, address: { host: 'h', port: 1 }, instance: 'i1' }];
const before: Layout = {
  ...computeLayout('c', nodes, { partitions: 1, replication: 1 }),
  clusterVersion: 3,
  nodeIds: { founders: 1, last: 4 },
};
const removed = (['drained', 'dead', 'lost'] as const).map((reason) => ({ instance: `i-${reason}`, reason }));
const body = { type: 'layout', layout: { ...before, removed } } as const;

it('a layout keeps its removed nodes on the wire', () => {
  expect(decodeReplies(encodeReplies([{ id: 1, body }]))[0]?.body).toEqual(body);
});
