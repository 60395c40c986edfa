/**
 * Connects the core's actions and procedures to promises and abort signals.
 *
 * Invariant: an abort only stops the action. The promise settles when the action calls back, so its error has the true
 * outcome.
 */
import { setMaxListeners } from 'node:events';
import { KvorumError } from '@kvorum/common';
import { SystemClock } from '../../adapters/system-clock.ts';
import { SystemRandom } from '../../adapters/system-random.ts';
import type { AGAIN, RetryHost, RetryPolicy } from '../../core/steps/retry.ts';
import { retry } from '../../core/steps/retry.ts';
import type { Action, Steps } from '../../core/steps/steps.ts';
import { pause, perform, run } from '../../core/steps/steps.ts';

type Signal = AbortSignal | undefined;

const clock = new SystemClock();

export const systemHost: RetryHost = { random: new SystemRandom(), pause: (delayMs) => perform(pause(clock, delayMs)) };

/** Calls often share a signal, and Node.js takes time in proportion to a signal's listeners to add or remove one. */
const abortListeners = new WeakMap<AbortSignal, Set<() => void>>();

const doNothing = (): void => undefined;

export function cancelled(signal: Signal, what = 'the operation'): KvorumError {
  return new KvorumError('cancelled', `${what} was cancelled`, { cause: signal?.reason });
}

export function throwIfAborted(signal: Signal, what?: string): void {
  if (signal?.aborted === true) throw cancelled(signal, what);
}

/** Calls `listener` when `signal` aborts, or at once if it has. Returns a function that removes the listener. */
export function onAbort(signal: Signal, listener: () => void): () => void {
  if (signal?.aborted === true) listener();
  if (signal === undefined || signal.aborted) return doNothing;
  const listeners = abortListeners.get(signal) ?? new Set();
  if (listeners.size === 0) {
    abortListeners.set(signal, listeners);
    withoutListenerLimit(signal).addEventListener('abort', notifyAll);
  }
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener('abort', notifyAll);
  };
}

function notifyAll(this: AbortSignal): void {
  for (const listener of abortListeners.get(this) ?? []) listener();
}

/** Node.js would warn of a leak from the eleventh listener on. */
export function withoutListenerLimit(signal: AbortSignal): AbortSignal {
  setMaxListeners(0, signal);
  return signal;
}

/**
 * Runs `task` with a signal that aborts with `signal`, and also when the task has ended, so that none of its work
 * outlives it.
 */
export async function withScope<Result>(
  signal: Signal,
  task: (scope: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const scope = new AbortController();
  const removeListener = onAbort(signal, () => scope.abort(signal?.reason));
  try {
    return await task(scope.signal);
  } finally {
    removeListener();
    scope.abort();
  }
}

/** Starts the action, unless `signal` has aborted. `what` is the subject of the error when it aborts later. */
export function toPromise<Result>(
  action: Action<Result>,
  signal: Signal,
  what?: string,
  timeoutMs = Infinity,
): Promise<Result> {
  if (signal?.aborted !== true) return start(action, signal, what, timeoutMs);
  const message = 'the operation was cancelled before it started';
  return Promise.reject(new KvorumError('cancelled', message, { cause: signal.reason }));
}

function start<Result>(action: Action<Result>, signal: Signal, what?: string, timeoutMs = Infinity): Promise<Result> {
  return new Promise((resolve, reject) => {
    let isDone = false;
    let removeListener = doNothing;
    const stop = action(timeoutMs, (outcome) => {
      isDone = true;
      removeListener();
      if (outcome instanceof KvorumError) reject(outcome);
      else resolve(outcome);
    });
    if (!isDone) removeListener = onAbort(signal, () => stop(cancelled(signal, what)));
  });
}

/**
 * Runs a procedure without a deadline. Unlike one in the core, it may throw or return any value, as the application's
 * code does.
 */
export function runProcedure<Result>(steps: Steps<Result>, signal?: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    function* settle(): Steps<void> {
      try {
        resolve(yield* steps);
      } catch (error) {
        // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- users may throw any value
        reject(error);
      }
    }
    void start((timeoutMs, done) => run(settle(), () => 0, timeoutMs, done), signal);
  });
}

/**
 * The `await` of a procedure in `runProcedure`. A stop does not interrupt it, so `task` must observe the signal itself.
 * It must reject, not throw.
 */
export function* awaiting<Result>(task: () => Promise<Result>): Steps<Result> {
  const settled = yield* perform<{ value: Result } | { error: unknown }>((_timeoutMs, done) => {
    task().then(
      (value) => done({ value }),
      (error: unknown) => done({ error }),
    );
    return doNothing;
  });
  if ('error' in settled) throw settled.error;
  return settled.value;
}

/** `retry` for an attempt that returns a promise. `signal` ends the pauses. */
export function retryAsync<Result>(
  policy: RetryPolicy,
  attempt: (number: number) => Promise<Result | typeof AGAIN>,
  signal?: AbortSignal,
): Promise<Result> {
  return runProcedure(
    retry<Result>(systemHost, policy, (number) => awaiting(() => attempt(number))),
    signal,
  );
}
