/**
 * Starts the thread that writes the state tree. A thread takes almost as long to start as Node.js, so a server starts
 * it early, while the main thread is still loading the program. That is also why this file imports nothing of the
 * storage.
 *
 * State: the thread that was started early, until a tree takes it; the latest thread; the text of its program. A
 * rebuild starts another thread, and by then an upgrade may have replaced or removed the file.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { hasWorkingDirectory, startThread } from './start-thread.ts';

/** The same path from `src` and from `dist`. */
const PROGRAM = '../../../dist/bundle/tree-thread.cjs';
/**
 * The size of a thread's young generation: half of V8's default. Much less would promote the garbage of a flush, and
 * cost a fifth more CPU time.
 */
const YOUNG_GENERATION_MIB = 24;
const TERMINATE_MS_MAX = 1000;

let early: Worker | undefined;
let latest: Worker | undefined;
let program: string | undefined;

export function startStorageThreadEarly(): void {
  // A relative --data-dir has not been resolved yet, so the directory must not change.
  if (!hasWorkingDirectory()) return;
  // If this thread fails before it is taken, the tree starts another one, and reports that one's failure.
  try {
    early = start();
  } catch {
    return;
  }
  early.unref();
  early.on('error', () => undefined).on('exit', () => (early = undefined));
}

/** Throws if the system or Node.js refuses a thread, or the program is missing. */
export function takeStorageThread(): Worker {
  const thread = early ?? start();
  early = undefined;
  return thread;
}

/**
 * Ends a thread that hangs, without reporting its end to the tree. Resolves with false if the thread is stuck in the
 * system, where nothing can interrupt it.
 */
export async function abandonStorageThread(): Promise<boolean> {
  const ending = latest?.removeAllListeners('exit').terminate();
  return Promise.race([Promise.resolve(ending).then(() => true), delay(TERMINATE_MS_MAX, false)]);
}

function start(): Worker {
  program ??= readFileSync(new URL(PROGRAM, import.meta.url), 'utf8');
  latest = startThread('kvorum storage', program, YOUNG_GENERATION_MIB);
  return latest;
}
