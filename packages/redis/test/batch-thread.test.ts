import { EventEmitter } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { unlistedAccount } from '@kvorum/common/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BatchThread } from '../src/execution/threads/batch-thread.ts';
import type { Batch } from '../src/execution/run-batch.ts';
import type { ThreadTask } from '../src/execution/threads/thread-protocol.ts';
import { STEP } from '../src/execution/threads/thread-protocol.ts';
import { ordinaryLimits } from '../src/limits.ts';

const BATCH = { ...ordinaryLimits(1024), steps: [], reads: new Map() } as unknown as Batch;

function runAs(token: string, thread: BatchThread, batch = BATCH, read = async (_needs: readonly string[]) => {}) {
  return thread.run(batch, { account: unlistedAccount([token]), deadlineMs: Infinity, mayAssume: true, read });
}

it("runs a token's script before the queued ones of a token that has had a turn", async () => {
  const postMessage = () => setImmediate(() => worker.emit('message', { type: 'done' }));
  const worker: EventEmitter = Object.assign(new EventEmitter(), { postMessage });
  const thread = new BatchThread(() => worker as unknown as Worker);
  let order = '';
  await Promise.all([...'aaaab'].map((token) => runAs(token, thread).then(() => (order += token))));
  expect(order).toBe('abaaa');
});

it('sends a thread each read once, including those that arrive between its requests', async () => {
  const reads = new Map([['named', undefined]]);
  const messages = [['a'], ['a'], ['b', 'c']].map((needs) => ({ type: 'read', needs, guesses: [] }));
  const answers: string[][] = [];
  const postMessage = (message: ThreadTask | [string][]) => {
    if (Array.isArray(message)) answers.push(message.map(([key]) => key));
    if (answers.length === 2) reads.set('late guess', undefined);
    setImmediate(() => worker.emit('message', messages.shift() ?? { type: 'done' }));
  };
  const worker: EventEmitter = Object.assign(new EventEmitter(), { postMessage });
  const thread = new BatchThread(() => worker as unknown as Worker);
  await runAs('a', thread, { ...BATCH, reads }, async (needs) => needs.forEach((key) => reads.set(key, undefined)));
  expect(answers).toEqual([['a'], [], ['late guess', 'b', 'c']]);
});

/** Returns an ordinary thread, a function that creates a borrower, and the workers that either has started. */
function lendingThread() {
  const workers: { terminate: () => Promise<number> }[] = [];
  const start = () => {
    const postMessage = () => setImmediate(() => worker.emit('message', { type: 'done' }));
    const worker = Object.assign(new EventEmitter(), { postMessage, terminate: vi.fn(async () => 0) });
    workers.push(worker);
    return worker as unknown as Worker;
  };
  const lender = new BatchThread(start);
  const newBorrower = () => {
    const borrower = new BatchThread(start);
    borrower.borrowFrom(lender);
    return borrower;
  };
  return { lender, newBorrower, workers };
}

it('starts one thread for a lender and its borrowers, if they take turns', async () => {
  const { lender, newBorrower, workers } = lendingThread();
  for (const borrower of [newBorrower(), newBorrower()]) {
    await runAs('a', borrower);
    await borrower.close();
    await runAs('a', lender);
  }
  expect(workers).toHaveLength(1);
  expect(workers[0].terminate).not.toHaveBeenCalled();
});

it('takes no thread from a busy lender, and ends its own at the close', async () => {
  const { lender, newBorrower, workers } = lendingThread();
  const borrower = newBorrower();
  await Promise.all([runAs('a', lender), runAs('a', borrower)]);
  await borrower.close();
  expect(workers[0].terminate).not.toHaveBeenCalled();
  expect(workers[1].terminate).toHaveBeenCalled();
});

it('ends a borrowed thread if the lender has closed', async () => {
  const { lender, newBorrower, workers } = lendingThread();
  const borrower = newBorrower();
  await runAs('a', lender);
  await runAs('a', borrower);
  await lender.close();
  await borrower.close();
  expect(workers[0].terminate).toHaveBeenCalled();
});

it('stops a script only after the process has had CPU time for it', async () => {
  vi.useFakeTimers();
  let user = 0;
  const cpuUsage = vi.spyOn(process, 'cpuUsage').mockImplementation(() => ({ user, system: 0 }));
  onTestFinished(() => void (vi.useRealTimers(), cpuUsage.mockRestore()));
  const postMessage = ({ shared }: ThreadTask) => Atomics.store(shared, STEP, 0);
  const worker = Object.assign(new EventEmitter(), { postMessage, terminate: vi.fn(async () => 0) });
  const thread = new BatchThread(() => worker as unknown as Worker);
  const outcome = runAs('a', thread);
  await vi.advanceTimersByTimeAsync(2 * BATCH.runMs);
  expect(worker.terminate).not.toHaveBeenCalled();
  cpuUsage.mockImplementation(() => ({ user: (user += 1_000_000), system: 0 }));
  await vi.advanceTimersByTimeAsync(2 * BATCH.runMs);
  expect(await outcome).toMatchObject({ type: 'stopped', index: 0 });
});
