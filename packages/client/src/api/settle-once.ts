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
      signal?.removeEventListener('abort', onAbort);
      // `start` may settle before it returns; then there is nothing to release yet.
      started?.release();
      if (outcome instanceof KvorumError) reject(outcome);
      else resolve(outcome);
    };
    const onAbort = (): void => {
      settled = true;
      const { outcome, message } = (started as Started).cancel();
      started?.release();
      reject(new KvorumError('cancelled', message, { cause: signal?.reason, outcome }));
    };
    if (signal !== undefined) {
      // Calls often share a signal; Node.js would warn of a leak from the eleventh listener on.
      setMaxListeners(0, signal);
      signal.addEventListener('abort', onAbort, { once: true });
    }
    started = start(settle);
    if (settled) started.release();
  });
}
