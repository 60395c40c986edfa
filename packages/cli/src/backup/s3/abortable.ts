/**
 * Gives a signal to code that takes none, as AWS's providers do. A request or a program that such code leaves behind
 * would keep this process from exiting, and would pile up in an agent.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { addAbortListener, setMaxListeners } from 'node:events';
import type { ClientRequest } from 'node:http';
import { ProcessTree, sendSignal } from '../../locks/process-tree.ts';

const CHANNELS = ['http.client.request.start', 'child_process'];

type Started = { readonly request: ClientRequest } | { readonly process: ChildProcess };

/** The signal ends each HTTP request and each program of `work`, including those that start after the abort. */
export async function runAbortable<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const isWithinWork = new AsyncLocalStorage<true>();
  const onStart = (started: unknown): void => {
    if (isWithinWork.getStore()) watch(started as Started, signal);
  };
  setMaxListeners(0, signal);
  for (const channel of CHANNELS) subscribe(channel, onStart);
  try {
    return await isWithinWork.run(true, work);
  } finally {
    for (const channel of CHANNELS) unsubscribe(channel, onStart);
    // Tracking the context slows every promise down.
    isWithinWork.disable();
  }
}

function watch(started: Started, signal: AbortSignal): void {
  if ('request' in started) {
    addAbortListener(signal, () => started.request.destroy());
    return;
  }
  // Nobody can answer a program that prompts. Its pipes do not exist yet.
  queueMicrotask(() => started.process.stdin?.destroy());
  addAbortListener(signal, () => kill(started.process));
}

function kill(child: ChildProcess): void {
  if (child.pid === undefined) return;
  const tree = new ProcessTree(child, { pid: child.pid, mark: '', sharedGroup: undefined });
  if (tree.isChildRunning) for (const { pid } of tree.look()) sendSignal(pid, 'SIGKILL');
  // A daemon that the program has started may hold the pipes.
  for (const pipe of child.stdio) pipe?.destroy();
}
