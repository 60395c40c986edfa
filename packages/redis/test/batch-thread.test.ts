import { EventEmitter } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { unlistedAccount } from '@kvorum/common/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BatchThread } from '../src/execution/threads/batch-thread.ts';
import type { Reader } from '../src/execution/transaction/reader.ts';
import type { Batch } from '../src/execution/run-batch.ts';
import type { ThreadTask } from '../src/execution/threads/thread-protocol.ts';
import { STEP } from '../src/execution/threads/thread-protocol.ts';
import { ordinaryLimits } from '../src/limits.ts';

const BATCH = { ...ordinaryLimits(1024), steps: [] } as unknown as Batch;

it("runs a token's script before the queued ones of a token that has had a turn", async () => {
  const postMessage = () => setImmediate(() => worker.emit('message', { type: 'done' }));
  const worker: EventEmitter = Object.assign(new EventEmitter(), { postMessage });
  const thread = new BatchThread(() => worker as unknown as Worker);
  let order = '';
  const run = (token: string) =>
    thread.run(unlistedAccount([token]), BATCH, Infinity, { arrived: [] } as unknown as Reader);
  await Promise.all([...'aaaab'].map((token) => run(token).then(() => (order += token))));
  expect(order).toBe('abaaa');
});

it('stops a script only after the process has had CPU time for it', async () => {
  vi.useFakeTimers();
  let user = 0;
  const cpuUsage = vi.spyOn(process, 'cpuUsage').mockImplementation(() => ({ user, system: 0 }));
  onTestFinished(() => void (vi.useRealTimers(), cpuUsage.mockRestore()));
  const postMessage = ({ shared }: ThreadTask) => Atomics.store(shared, STEP, 0);
  const worker = Object.assign(new EventEmitter(), { postMessage, terminate: vi.fn(async () => 0) });
  const thread = new BatchThread(() => worker as unknown as Worker);
  const outcome = thread.run(unlistedAccount(['a']), BATCH, Infinity, { arrived: [] } as unknown as Reader);
  await vi.advanceTimersByTimeAsync(2 * BATCH.runMs);
  expect(worker.terminate).not.toHaveBeenCalled();
  cpuUsage.mockImplementation(() => ({ user: (user += 1_000_000), system: 0 }));
  await vi.advanceTimersByTimeAsync(2 * BATCH.runMs);
  expect(await outcome).toMatchObject({ type: 'stopped', index: 0 });
});
