/**
 * Starts the thread that writes the state tree. A thread takes almost as long to start as Node.js, so a server starts it early, while the
 * main thread is still loading the program. That is also why this file imports nothing of the storage.
 *
 * State: the thread that was started early, until a tree takes it.
 */
import { Worker } from 'node:worker_threads';

/** The same path from `src` and from `dist`. */
const PROGRAM = '../../../dist/bundle/tree-thread.cjs';
/** Half of V8's default. Much less promotes the garbage of a flush, and costs a fifth more CPU time. */
const YOUNG_GENERATION_MIB = 24;

let early: Worker | undefined;

export function startStorageThreadEarly(): void {
  early = start();
  early.unref();
  // If it fails before it is taken, the tree starts another one, and reports the failure of that.
  early.on('error', () => undefined).on('exit', () => (early = undefined));
}

export function takeStorageThread(): Worker {
  const thread = early ?? start();
  early = undefined;
  return thread;
}

function start(): Worker {
  // Flags and NODE_OPTIONS are meant for the main program: a preloaded module or --input-type would break the thread.
  return new Worker(new URL(PROGRAM, import.meta.url), {
    execArgv: [],
    env: {},
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
  });
}
