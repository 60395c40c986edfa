/**
 * The retry loop and the back-off of all procedures. Stateless.
 *
 * Invariant: an error is retried only if the procedure's policy says so, and a cancellation never is.
 */
import type { Random } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Steps } from './steps.ts';

/** An attempt returns this to be repeated although nothing has failed, as when it polls. */
export const AGAIN = Symbol('again');

export interface RetryPolicy {
  readonly pauseMsMin: number;
  readonly pauseMsMax: number;
  /** Whether to retry, after `pauseMs`, when attempt number `attempt` has failed. Default: never. */
  mayRetry?(error: KvorumError, attempt: number, pauseMs: number): boolean;
}

export interface RetryHost {
  readonly random: Random;
  pause(delayMs: number): Steps<void>;
}

/**
 * Repeats `attempt`, with pauses, until it has a result or fails with an error that is not retried. Attempts are
 * numbered from 1.
 */
export function* retry<Result>(
  host: RetryHost,
  policy: RetryPolicy,
  attempt: (number: number) => Steps<Result | typeof AGAIN>,
): Steps<Result> {
  for (let number = 1; ; number += 1) {
    let failure: unknown = AGAIN;
    try {
      const result = yield* attempt(number);
      if (result !== AGAIN) return result;
    } catch (error) {
      failure = error;
    }
    yield* backOff(host, policy, number, failure);
  }
}

/** Pauses before the next attempt, or throws `failure` if there is to be none. */
export function backOff(host: RetryHost, policy: RetryPolicy, attempt: number, failure: unknown): Steps<void> {
  const pauseMs = backoffMs(host.random, policy, attempt);
  const isFailure = failure instanceof KvorumError && failure.code !== 'cancelled';
  if (failure === AGAIN || (isFailure && policy.mayRetry?.(failure, attempt, pauseMs))) return host.pause(pauseMs);
  throw failure;
}

/**
 * Returns the pause before a retry. The ceiling doubles with each failure. The pause is random in its upper half, so
 * that clients do not retry together, and is at least the `hintMs` that a server has asked for.
 */
export function backoffMs(
  random: Random,
  { pauseMsMin, pauseMsMax }: RetryPolicy,
  failures: number,
  hintMs = 0,
): number {
  const ceilingMs = Math.max(Math.min(pauseMsMax, pauseMsMin * 2 ** failures), 2 * hintMs);
  return (ceilingMs / 2) * (1 + random.nextUint32() / 2 ** 32);
}
