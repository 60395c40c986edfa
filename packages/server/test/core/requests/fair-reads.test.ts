/** Whole nodes that serve one read in a turn, so that the order of the replies shows the order of service. */
import { ANY_PAGE, decodeReplies, encodeRequests, settingsWith } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { FakeConnection } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';

function rigOf(size: number, limits = {}) {
  const cluster = MemoryCluster.form(size, {
    settings: settingsWith({ limits: { readBytesPerTurnMax: 1, ...limits } }),
  });
  cluster.run(2000);
  cluster.turnMs = 5;
  const replies: string[] = [];
  const logged = new Set<string>();
  const scan = (token: string, count: number, { port = 1, group = 1 } = {}): void => {
    const { node } = cluster.server(port);
    const account = unlistedAccount([token], (resource) => logged.add(`${token} ${resource}`));
    const send = (frame) =>
      replies.push(...decodeReplies(frame).map(({ body }) => `${token} ${body.code ?? body.type}`));
    const body = { type: 'group', forward: true, request: { type: 'read', group, query: ANY_PAGE } } as const;
    const link = node.openClient(Object.assign(new FakeConnection(), { account, send }));
    node.onClientFrame(link, encodeRequests(Array.from({ length: count }, (_, id) => ({ id, body }))));
  };
  return { cluster, replies, logged, scan };
}

it.each([1, 2, 3])('serves a modest token first at node %d, whether that leads or forwards', (port) => {
  const { cluster, replies, scan } = rigOf(3);
  scan('greedy', 50, { port });
  scan('modest', 1, { port });
  cluster.until(() => replies.length === 51);
  expect(replies.slice(0, 6)).toContain('modest page');
});

it('gives a token no more time for reading more groups', () => {
  const { cluster, replies, scan } = rigOf(1);
  for (const group of [1, 2]) scan('wide', 20, { group });
  scan('narrow', 20, { group: 3 });
  cluster.until(() => replies.length === 60);
  expect(replies.slice(42)).toEqual(Array(18).fill('wide page'));
});

it('admits a modest token to a group that is full of parked reads', () => {
  const { cluster, replies, scan } = rigOf(1, { sharesPerGroupMax: 1, pendingReadsPerGroupMax: 20 });
  scan('greedy', 20);
  cluster.server(1).clock.defer(() => {
    scan('greedy', 20);
    scan('modest', 1);
  });
  cluster.until(() => replies.length === 41);
  expect(new Set(replies)).toEqual(new Set(['greedy page', 'greedy busy', 'modest page']));
});

it('refuses the reads that get no time, and reports their client', () => {
  const { cluster, replies, logged, scan } = rigOf(1);
  scan('greedy', 200);
  scan('modest', 1);
  cluster.until(() => replies.length === 201);
  expect(new Set(replies)).toEqual(new Set(['greedy page', 'greedy busy', 'modest page']));
  expect([...logged]).toEqual(['greedy reads']);
});
