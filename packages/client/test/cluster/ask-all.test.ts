import type { NodeId } from '@kvorum/common';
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

/** Node 1 answers at once, and node 2 after `answerMs`. Returns who has answered, and when the call ended. */
async function survey(answerMs: number, suspected: readonly NodeId[], timeoutMs: number) {
  const startMs = performance.now();
  const ask = ({ id }: { id: NodeId }, attemptMs: number) =>
    new Promise<{ status: NodeStatus | undefined }>((resolve) => {
      const tookMs = id === 1 ? 0 : answerMs;
      const status = tookMs <= attemptMs ? ({ node: id, suspected } as NodeStatus) : undefined;
      if (tookMs === 0) resolve({ status });
      else setTimeout(() => resolve({ status }), Math.min(tookMs, attemptMs));
    });
  const asked = askAll([{ id: 1 }, { id: 2 }], ask, timeoutMs);
  await vi.runAllTimersAsync();
  return { up: (await asked).flatMap(({ status }) => status?.node ?? []), tookMs: performance.now() - startMs };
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
