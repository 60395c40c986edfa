/**
 * Runs a sequence of asynchronous actions without promises, so that the simulator can run it. A procedure is a
 * generator that yields actions; `run` resumes it with each result, or throws the action's error into it.
 *
 * Invariants: a run has one action in flight and one deadline; it calls `done` once; it starts no action after `stop`
 * or the deadline.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { deadlinePassed } from './errors.ts';

/** @internal */
export type Callback<Result> = (outcome: Result | KvorumError) => void;

/** Makes an action or a run fail with `reason`, unless it has completed. @internal */
export type Stop = (reason: KvorumError) => void;

/** Calls `done` once, possibly before it returns. `timeoutMs` may be `Infinity`. */
export type Action<Result> = (timeoutMs: number, done: Callback<Result>) => Stop;

export type Steps<Result> = Generator<Action<unknown>, Result, unknown>;

export function* perform<Result>(action: Action<Result>): Steps<Result> {
  return (yield action) as Result;
}

/** The time until the deadline of the run. */
export function timeLeft(): Steps<number> {
  return perform(
    waiting<number>((finish, timeoutMs) => {
      finish(timeoutMs);
      return [];
    }),
  );
}

/** Performs the actions concurrently. If any of them fails, throws the first error once all have completed. */
export function* performAll<Result>(actions: readonly Action<Result>[]): Steps<Result[]> {
  if (actions.length === 0) return [];
  return yield* perform<Result[]>((timeoutMs, done) => {
    const results: Result[] = [];
    let error: KvorumError | undefined;
    let open = actions.length;
    const stops = actions.map((action, index) =>
      action(timeoutMs, (outcome) => {
        if (outcome instanceof KvorumError) error ??= outcome;
        else results[index] = outcome;
        open -= 1;
        if (open === 0) done(error ?? results);
      }),
    );
    return (reason) => stops.forEach((stop) => stop(reason));
  });
}

/** `nowMs` reads a monotonic clock. */
export function run<Result>(
  steps: Steps<Result>,
  nowMs: () => number,
  timeoutMs: number,
  done: Callback<Result>,
): Stop {
  const deadlineMs = nowMs() + timeoutMs;
  let stopReason: KvorumError | undefined;
  let stopAction: Stop | undefined;
  let actions = 0;
  const resume = (outcome: unknown): void => {
    actions += 1;
    const action = actions;
    stopAction = undefined;
    let next: IteratorResult<Action<unknown>, Result>;
    try {
      next = outcome instanceof KvorumError ? steps.throw(outcome) : steps.next(outcome);
    } catch (error) {
      if (error instanceof KvorumError) return done(error);
      throw error;
    }
    if (next.done === true) return done(next.value);
    if (stopReason !== undefined) return resume(stopReason);
    const leftMs = deadlineMs - nowMs();
    if (leftMs <= 0) return resume(deadlinePassed());
    const stop = next.value(leftMs, resume);
    // The action may have completed already, and the next one be in flight.
    if (action === actions) stopAction = stop;
  };
  resume(undefined);
  return (reason) => {
    stopReason ??= reason;
    stopAction?.(reason);
  };
}

/**
 * An action that only waits, so that a stop ends it at once. `start` sets up timers and listeners, of which the first
 * to call `finish` decides the outcome, and returns the functions that remove them.
 */
export function waiting<Result>(
  start: (finish: Callback<Result>, timeoutMs: number) => readonly ((() => void) | undefined)[],
): Action<Result> {
  return (timeoutMs, done) => {
    let removers: ReturnType<typeof start> = [];
    let isFinished = false;
    const finish: Callback<Result> = (outcome) => {
      if (isFinished) return;
      isFinished = true;
      for (const remove of removers) remove?.();
      done(outcome);
    };
    removers = start(finish, timeoutMs);
    if (isFinished) for (const remove of removers) remove?.();
    return finish;
  };
}

/** Waits for `delayMs`, or until the deadline. */
export function pause(clock: Clock, delayMs: number): Action<void> {
  return waiting((finish, timeoutMs) => [clock.setTimer(Math.min(delayMs, timeoutMs), () => finish())]);
}

/** Calls `onExpiry` once `leftMs` is no longer positive. The time that is left may grow, and may be `Infinity`. */
export function setDeadline(clock: Pick<Clock, 'setTimer'>, leftMs: () => number, onExpiry: () => void): CancelTimer {
  let cancel: CancelTimer | undefined;
  const arm = (delayMs: number): void => {
    if (delayMs < Infinity) cancel = clock.setTimer(Math.max(0, Math.ceil(delayMs)), check);
  };
  const check = (): void => (leftMs() > 0 ? arm(leftMs()) : onExpiry());
  arm(leftMs());
  return () => cancel?.();
}

/** Calls `onStall` after `timeoutMs` without progress. `advancedMs` returns the time of the last progress, if any. */
export function setStallDeadline(
  clock: Pick<Clock, 'setTimer' | 'monotonicMs'>,
  timeoutMs: number,
  advancedMs: () => number | undefined,
  onStall: () => void,
): CancelTimer {
  const startMs = clock.monotonicMs();
  const leftMs = (): number => Math.max(startMs, advancedMs() ?? startMs) + timeoutMs - clock.monotonicMs();
  return setDeadline(clock, leftMs, onStall);
}
