/**
 * Lets a test on the in-process cluster pass a timeout without waiting for it. Fake timers cannot do that:
 * `SystemClock` ignores them.
 */
import { setImmediate } from 'node:timers/promises';
import { SystemClock } from '@kvorum/client';
import { afterAll } from 'vitest';

/** A message takes one turn of the event loop, so this is its latency while time is skipped. */
const MS_PER_TURN = 2;

/**
 * Takes over every `SystemClock` until the end of the file, so it must be called before a cluster starts.
 * The returned function advances them at each turn of the event loop until the promise settles. `Date` stays behind.
 */
export function skippableTime(): <T>(pending: PromiseLike<T>) => Promise<T> {
  const { prototype } = SystemClock;
  const { monotonicMs, wallMs, setTimer } = prototype;
  const timers = new Set<{ dueMs: number; fire(): void; rearm(): void }>();
  let skippedMs = 0;
  const nowMs = (): number => monotonicMs() + skippedMs;

  prototype.monotonicMs = nowMs;
  prototype.wallMs = () => wallMs() + skippedMs;
  prototype.setTimer = function (delayMs, callback) {
    const cancel = (): void => {
      timers.delete(timer);
      cancelReal();
    };
    const fire = (): void => {
      cancel();
      callback();
    };
    const rearm = (): void => {
      cancelReal();
      cancelReal = setTimer.call(this, timer.dueMs - nowMs(), fire);
    };
    const timer = { dueMs: nowMs() + delayMs, fire, rearm };
    let cancelReal = setTimer.call(this, delayMs, fire);
    timers.add(timer);
    return cancel;
  };
  afterAll(() => void Object.assign(prototype, { monotonicMs, wallMs, setTimer }));

  return async (pending) => {
    let isSettled = false;
    const settled = Promise.allSettled([pending]).finally(() => (isSettled = true));
    while (!isSettled) {
      skippedMs += MS_PER_TURN;
      for (const timer of [...timers]) if (timers.has(timer) && timer.dueMs <= nowMs()) timer.fire();
      await setImmediate();
    }
    for (const timer of [...timers]) timer.rearm();
    const [outcome] = await settled;
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  };
}
