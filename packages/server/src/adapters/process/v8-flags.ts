/**
 * Every flag of V8 that the server sets. A flag holds for all threads of the process.
 *
 * Under saturating puts, only `--heap-growing-percent` has saved much CPU time: up to a fifth.
 * `--no-parallel-scavenge`, and on Node.js 24 `--semi-space-growth-factor`, have saved none there, and can cost up to a
 * tenth.
 */
import { setFlagsFromString } from 'node:v8';
import type { Worker } from 'node:worker_threads';

const IS_NODE_20 = process.versions.node.startsWith('20.');
const OPTIMIZED_BYTES_DEFAULT = 60 * 1024;
/** The time after which a new thread usually has its heap. */
const HEAP_SETUP_MS = 10;
/** The bytes of bytecode that a function runs between two steps towards its optimization. V8's default is 67,584. */
const INTERRUPT_BUDGET = { quiet: 200_000, busy: 24_000 };
/** A server is busy once it has received this much within `BUSY_WINDOW_MS`. */
const BUSY_BYTES = 32 * 1024;
const BUSY_WINDOW_MS = 1000;
/** The time in which a new server joins its cluster, and meets any load that waits for it. */
const QUIET_AFTER_MS = 5000;

/**
 * Sets the flags of a running server. Must run after the storage thread has started: once flags change, V8 rejects the
 * code cache of Node.js itself, and a thread takes three times as long to start.
 */
export function tuneV8(hasSmallBudget: boolean): void {
  // Buffers outside the small heap come and go fast, and would cause several full collections a second.
  setFlagsFromString('--heap-growing-percent=200');
  // The young generation shrinks while idle. Few objects survive, so it would stay small under load. A small budget has
  // no room for its 32 MiB or more, and keeps the size that it has. Each new thread resets a factor of 1.
  const setGrowth = (): void => setFlagsFromString(`--semi-space-growth-factor=${hasSmallBudget ? 1 : 16}`);
  setGrowth();
  if (hasSmallBudget) process.on('worker', (thread) => restoreDuringStart(thread, setGrowth));
  // Helper threads do not pay for so few survivors. Node.js 24 gains nothing from this flag.
  if (IS_NODE_20) setFlagsFromString('--no-parallel-scavenge');
}

/**
 * Makes V8 optimize early, except in a server that has only ever had little traffic. Returns the function that counts
 * the traffic.
 *
 * Node.js 20 has no mid-tier compiler, and a request passes hundreds of short functions. A busy server needs them
 * optimized soon. For a nearly idle one, compiling them all at once would take as much CPU time as its work. Later
 * versions have that compiler, and reject the flag.
 */
export function paceOptimizer(): (trafficBytes: number) => void {
  if (!IS_NODE_20) return () => undefined;
  let hasBeenBusy = false;
  let bytes = 0;
  let sinceMs = performance.now();
  // A function keeps its budget until that is spent, so a server that starts under load must never get the large one.
  setInterruptBudget(INTERRUPT_BUDGET.busy);
  const quietTimer = setTimeout(() => setInterruptBudget(INTERRUPT_BUDGET.quiet), QUIET_AFTER_MS).unref();
  return (trafficBytes) => {
    if (hasBeenBusy) return;
    bytes += trafficBytes;
    if (bytes < BUSY_BYTES) return;
    const nowMs = performance.now();
    hasBeenBusy = nowMs - sinceMs <= BUSY_WINDOW_MS;
    bytes = 0;
    sinceMs = nowMs;
    if (!hasBeenBusy) return;
    clearTimeout(quietTimer);
    setInterruptBudget(INTERRUPT_BUDGET.busy);
  };
}

function setInterruptBudget(bytes: number): void {
  setFlagsFromString(`--interrupt-budget=${bytes}`);
}

/** Sets the flags that a thread of the Redis port needs, before it starts. */
export function prepareRedisThread(): void {
  exposeGc();
  // Node.js 20 can crash in optimized code that has inlined a call of the Lua engine.
  if (IS_NODE_20) setFlagsFromString('--no-turbo-inline-js-wasm-calls');
}

/** Gives each later context the global `gc`. */
export function exposeGc(): void {
  setFlagsFromString('--expose-gc');
}

/** Makes a collection free dead buffers before it returns, which costs speed. */
export function sweepBuffersAtOnce(): void {
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
}

/**
 * Switches V8's optimizing compiler on or off. Each full collection discards optimized code. While they are frequent,
 * compiling it again costs more than the collections.
 */
export function setOptimizing(isOn: boolean): void {
  setFlagsFromString(`--max-optimized-bytecode-size=${isOn ? OPTIMIZED_BYTES_DEFAULT : 0}`);
}

/**
 * Calls `restore` while the thread starts. Starting a thread resets a V8 flag, and `restore` must set it again. The
 * reset happens early, whereas the `online` event can take a second on a busy machine. So this pauses briefly for the
 * reset, and repeats `restore` until the thread is online, in case the reset comes late.
 */
export function restoreDuringStart(thread: Worker, restore: () => void): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, HEAP_SETUP_MS);
  restore();
  const timer = setInterval(restore, 1).unref();
  const end = (): void => {
    clearInterval(timer);
    restore();
  };
  thread.once('online', end).once('exit', end);
}
