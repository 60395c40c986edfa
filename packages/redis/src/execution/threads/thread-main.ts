/**
 * The program of a batch thread; batch-thread.ts is its other end. It gets one batch at a time, and shows in shared
 * memory which step is running, so that the right one is blamed when the thread is stopped.
 */
import type { MessagePort } from 'node:worker_threads';
import { parentPort, receiveMessageOnPort } from 'node:worker_threads';
import { overLimit } from '@kvorum/common/internal';
import { load } from 'lua-redis-wasm';
import { hasScript } from '../../commands/request.ts';
import type { DraftHost, Stored } from '../../data/draft-host.ts';
import { STACK_BYTES } from '../lua/lua-stack.ts';
import { Lua } from '../lua/lua.ts';
import { runBatch } from '../run-batch.ts';
import { Assumptions } from './assumptions.ts';
import { limitGarbage } from './garbage.ts';
import { createPageCache } from './page-cache.ts';
import { pack, unpack } from './pieces.ts';
import { ReadAhead } from './read-ahead.ts';
import type { ReadAnswer, ReadRequest, ThreadOutcome, ThreadTask } from './thread-protocol.ts';
import { HAS_ASSUMED, IS_WAITING, STEP } from './thread-protocol.ts';

const TOO_LONG = { type: 'failed', ...overLimit('request-size', 'the commands take too long together') } as const;

const port = parentPort as MessagePort;
const readAhead = new ReadAhead();
let lua: Lua | undefined;
let pageCache: DraftHost['pageCache'] | undefined;

// An exception ends the thread, and with it an engine that may be broken.
port.on('message', (task: ThreadTask) => {
  const running = task.batch.isLarge ? runPacked(task) : run(task);
  void running.then((outcome) => port.postMessage(outcome)).then(() => limitGarbage(task.batch.threadBytesMax));
});

function runPacked(packed: ThreadTask): Promise<unknown> {
  return unpack(packed)
    .then((task) => run(task as ThreadTask))
    .then(pack);
}

async function run({ batch, mayAssume, shared }: ThreadTask): Promise<ThreadOutcome> {
  if (hasScript(batch.steps)) lua ??= await Lua.start({ load, stackBytes: STACK_BYTES }, batch.resultBytesMax);
  const reads = batch.reads as Map<string, Stored | undefined>;
  const guesser = readAhead.begin(batch.steps, reads, mayAssume && !batch.isLarge);
  const expected: string[] = [];
  let endMs = performance.now() + batch.runMs / 2;
  const assumptions = mayAssume ? new Assumptions(batch.keysMax) : undefined;
  pageCache ??= createPageCache(batch.threadBytesMax);
  const ran = runBatch(batch, {
    pageCache,
    // A batch that has run out of time ends between two steps, so that the executor splits it.
    hasTime: (index) => {
      const previousIndex = Atomics.exchange(shared, STEP, index);
      return previousIndex < 0 || previousIndex === index || performance.now() < endMs;
    },
    read: (needs) => {
      if (needs.every((need) => guesser.isAbsent(need))) {
        treatAsAbsent(needs, reads, shared);
        expected.push(...needs);
        return true;
      }
      if (assumptions?.covers(needs) === true) {
        treatAsAbsent(needs, reads, shared);
        assumptions.add(needs);
        return !assumptions.areTooMany;
      }
      const startMs = performance.now();
      const guesses = guesser.guess(needs, Atomics.load(shared, STEP)).filter((key) => !reads.has(key));
      assumptions?.onWait(needs, guesses);
      const answer = readBlocking({ type: 'read', needs, guesses }, shared);
      endMs += performance.now() - startMs;
      if (answer === false) return false;
      for (const [need, stored] of answer) reads.set(need, stored);
      return true;
    },
    evaluate: (draft, script, args) =>
      guesser.observe(draft, script, args, () => (lua as Lua).evaluate(draft, script, args)),
  });
  guesser.end();
  const outcome = ran.type === 'out-of-time' ? TOO_LONG : ran;
  const keys = assumptions?.keys ?? [];
  return keys.length + expected.length > 0 ? { type: 'assumed', keys, expected, outcome } : outcome;
}

function treatAsAbsent(needs: readonly string[], reads: Map<string, Stored | undefined>, shared: Int32Array): void {
  Atomics.store(shared, HAS_ASSUMED, 1);
  for (const need of needs) reads.set(need, undefined);
}

function readBlocking(request: ReadRequest, shared: Int32Array): ReadAnswer {
  Atomics.store(shared, IS_WAITING, 1);
  port.postMessage(request);
  while (Atomics.load(shared, IS_WAITING) === 1) Atomics.wait(shared, IS_WAITING, 1);
  return receiveMessageOnPort(port)?.message as ReadAnswer;
}
