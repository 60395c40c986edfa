import { expect, it } from 'vitest';
import type { Layout } from '../src/index.ts';
import { computeLayout, decodeReplies, dialectOf, encodeReplies, Writer, writeLayout } from '../src/index.ts';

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

it.each([
  [10, 1],
  [11, 3],
  [12, 4],
])('a client of protocol %i gets the layout in format %i', (protocol, format) => {
  const writer = new Writer();
  writeLayout(writer, (dialectOf(protocol).downgradeReply(body) as typeof body).layout);
  expect(writer.finish()[0]).toBe(format);
});
