import timers from 'node:timers/promises';

const TIMER_MS_MAX = 2 ** 31 - 1;

/** Waits on the monotonic clock. Resolves early if `signal` aborts. */
export async function pause(durationMs: number, signal: AbortSignal): Promise<void> {
  for (let leftMs = durationMs; leftMs > 0 && !signal.aborted; leftMs -= TIMER_MS_MAX)
    await timers.setTimeout(Math.min(leftMs, TIMER_MS_MAX), undefined, { signal }).catch(() => undefined);
}
