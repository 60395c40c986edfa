import type { Address, NodeId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { askAll } from '../../src/cluster/status/ask-all.ts';
import type { NodeStatus } from '../../src/cluster/status/node-status.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'Date'] });
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now());
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

const roster = { clusterId: 'c', nodes: [1, 2].map((id) => ({ id, address: { host: 'h', port: id } })) };

/**
 * Node 1 answers at once, and suspects some nodes from `suspectsFromMs` on. Node 2 answers after `answerMs`. Returns
 * who has answered, and when the call ended.
 */
async function survey(answerMs: number, suspects: readonly NodeId[], timeoutMs: number, suspectsFromMs = 0) {
  const startMs = performance.now();
  const ask = ({ port: node }: Address, attemptMs: number) =>
    new Promise<NodeStatus | KvorumError>((resolve) => {
      const tookMs = node === 1 ? 0 : answerMs;
      const suspected = performance.now() - startMs >= suspectsFromMs ? suspects : [];
      const status = { node, clusterId: 'c', suspected } as NodeStatus;
      const reply = tookMs <= attemptMs ? status : new KvorumError('unavailable', 'timed out');
      if (tookMs === 0) resolve(reply);
      else setTimeout(() => resolve(reply), Math.min(tookMs, attemptMs));
    });
  const asked = askAll(ask, roster, timeoutMs).then((answers) => ({
    up: answers.flatMap(({ status }) => status?.node ?? []),
    tookMs: performance.now() - startMs,
  }));
  await vi.runAllTimersAsync();
  return asked;
}

it('waits for a distant node that no peer suspects', async () => {
  expect((await survey(3500, [], 15_000)).up).toEqual([1, 2]);
});

it('waits no longer than the timeout', async () => {
  expect(await survey(Infinity, [], 5000)).toEqual({ up: [1], tookMs: 5000 });
});

it('gives a suspected node one second, whatever the timeout', async () => {
  expect(await survey(Infinity, [2], 15_000)).toEqual({ up: [1], tookMs: 1000 });
});

it('stops waiting for a node once a peer suspects it', async () => {
  expect(await survey(Infinity, [2], 15_000, 2500)).toEqual({ up: [1], tookMs: 3000 });
});
