/**
 * Every flag of V8 that the server sets. A flag holds for all threads of the process.
 *
 * Node.js warns that changing a flag in a running VM can crash it or lose data. The server therefore sets each flag
 * once, while it starts, and repeats only one that V8 itself resets. A flag belongs here only if it avoids a crash,
 * keeps the memory budget, or saves 5 % of the CPU time.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const IS_NODE_20 = process.versions.node.startsWith('20.');

/**
 * Must run after the storage thread has started, and before the node does. Once flags change, V8 rejects the code cache
 * of Node.js itself, and a thread takes three times as long to start.
 */
export function setV8Flags(): void {
  // CPU time: buffers outside the small heap come and go fast, and would cause several full collections a second.
  setFlagsFromString('--heap-growing-percent=200');
  // CPU time: few objects survive a scavenge, so helper threads cost more than they save. Node.js 24 gains nothing.
  if (IS_NODE_20) setFlagsFromString('--no-parallel-scavenge');
  // Memory budget: the memory watch forces collections, and then measures what they have freed.
  exposeGc();
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  // Crash: Node.js 20 can fail in optimized code that has inlined a call of the Lua engine.
  if (IS_NODE_20) setFlagsFromString('--no-turbo-inline-js-wasm-calls');
}

/**
 * Memory budget: a small one has no room for a young generation of 32 MiB or more, which would displace its clients.
 * Must run after `setV8Flags`. V8 resets this flag whenever a thread starts.
 */
export function keepYoungGenerationSmall(): void {
  const stopGrowth = (): void => setFlagsFromString('--semi-space-growth-factor=1');
  stopGrowth();
  process.on('worker', (thread) => thread.once('online', stopGrowth));
}

/**
 * Gives each later context the global `gc`, unless some thread has done so already. The storage thread can need it
 * before the other flags are set.
 */
export function exposeGc(): void {
  if (runInNewContext('typeof gc') === 'undefined') setFlagsFromString('--expose-gc');
}
