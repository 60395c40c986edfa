/**
 * Turns work that calls back once into a promise that an abort signal can end.
 */
import { setMaxListeners } from 'node:events';
import { KvorumError } from '@kvorum/common';

interface Started {
  /** Stops the work, and returns an error that carries its outcome. */
  cancel(): KvorumError;
  release(): void;
}

/** Calls often share a signal, and Node.js takes time in proportion to a signal's listeners to add or remove one. */
const abortListeners = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `listener` when `signal` aborts. Returns a function that removes the listener. */
function onAbortOf(signal: AbortSignal, listener: () => void): () => void {
  const listeners = abortListeners.get(signal) ?? new Set();
  if (listeners.size === 0) {
    abortListeners.set(signal, listeners);
    // Node.js would warn of a leak from the eleventh listener on.
    setMaxListeners(0, signal);
    signal.addEventListener('abort', notifyAll);
  }
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener('abort', notifyAll);
  };
}

function notifyAll(this: AbortSignal): void {
  for (const listener of abortListeners.get(this) ?? []) listener();
}

/** `settle` rejects the promise if it is given a `KvorumError`, and resolves it otherwise. */
export function settleOnce<T>(
  signal: AbortSignal | undefined,
  start: (settle: (outcome: T | KvorumError) => void) => Started,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(new KvorumError('cancelled', 'the operation was cancelled before it started', { cause: signal.reason }));
      return;
    }
    let settled = false;
    let started = undefined as Started | undefined;
    const settle = (outcome: T | KvorumError): void => {
      if (settled) return;
      settled = true;
      removeListener?.();
      // `start` may settle before it returns; then there is nothing to release yet.
      started?.release();
      if (outcome instanceof KvorumError) reject(outcome);
      else resolve(outcome);
    };
    const onAbort = (): void => {
      settled = true;
      removeListener?.();
      const { outcome, message } = (started as Started).cancel();
      started?.release();
      reject(new KvorumError('cancelled', message, { cause: signal?.reason, outcome }));
    };
    const removeListener = signal && onAbortOf(signal, onAbort);
    started = start(settle);
    if (settled) started.release();
  });
}
