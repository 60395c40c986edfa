/**
 * The program of a batch thread; batch-thread.ts is its other end. It gets one batch at a time, and shows in shared memory which step is
 * running, so that the right one is blamed when the thread is stopped.
 */
import type { MessagePort } from 'node:worker_threads';
import { parentPort } from 'node:worker_threads';
import { RUN_MS_MAX } from '../limits.ts';
import type { ThreadTask } from './batch-thread.ts';
import { Lua } from './lua.ts';
import { hasCommand } from './request.ts';
import type { Outcome } from './run-batch.ts';
import { runBatch } from './run-batch.ts';

const port = parentPort as MessagePort;
let lua: Lua | undefined;

// The engine prints why it aborts, which would break the format of the node's log.
Object.assign(console, { error: () => undefined });
// An exception ends the thread, and with it an engine that may be broken.
port.on('message', (task: ThreadTask) => void run(task).then((outcome) => port.postMessage(outcome)));

async function run({ batch, running }: ThreadTask): Promise<Outcome> {
  if (hasCommand(batch.steps, (name) => name === 'eval')) lua ??= await Lua.start(batch.resultBytesMax);
  const endMs = performance.now() + RUN_MS_MAX / 2;
  return runBatch(batch, {
    // Many slow steps end the batch between two of them, so that it is split.
    hasTime: (index) => {
      const before = Atomics.exchange(running, 0, index);
      return before < 0 || before === index || performance.now() < endMs;
    },
    evaluate: (draft, args) => (lua as Lua).evaluate(draft, args),
  });
}
