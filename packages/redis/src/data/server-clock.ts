/**
 * The clock of TIME. Scripts use its microseconds as unique names and as an order, because in Redis no two of them run
 * in the same one.
 *
 * State: the last reading, which the threads of a gateway share. Invariant: each reading is greater than all earlier
 * ones, also after the wall clock was set back.
 */

/** The clock's last reading. A thread that receives it shares its memory. */
export type ServerClock = BigInt64Array;

/**
 * The offset from the monotonic clock to the wall clock. The former adds the fraction that the latter lacks, and the
 * offset keeps it within the current millisecond.
 */
let offsetMs = performance.timeOrigin;

export function createServerClock(): ServerClock {
  return new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT));
}

/** Returns microseconds since 1970. */
export function readServerClock(clock: ServerClock): bigint {
  const wallUs = BigInt(Math.floor(1000 * preciseWallMs()));
  for (;;) {
    const lastUs = Atomics.load(clock, 0);
    const nextUs = wallUs > lastUs ? wallUs : lastUs + 1n;
    if (Atomics.compareExchange(clock, 0, lastUs, nextUs) === lastUs) return nextUs;
  }
}

function preciseWallMs(): number {
  const [beforeMs, monotonicMs, afterMs] = [Date.now(), performance.now(), Date.now()];
  offsetMs = Math.min(Math.max(offsetMs, beforeMs - monotonicMs), afterMs + 1 - monotonicMs);
  return monotonicMs + offsetMs;
}
