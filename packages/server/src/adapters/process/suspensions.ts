/**
 * Measures the time for which the machine was suspended and the monotonic clock did not advance, as on Linux.
 *
 * The system's uptime counts suspensions and never jumps, but reading it takes a system call or a file. The wall clock
 * is cheap and counts suspensions too, but may also have been set. So only a step of the wall clock leads to a look at
 * the uptime, and only what both clocks show counts.
 *
 * State: the total, how far each clock was ahead of the monotonic one at the last step, and when they were compared.
 */
export interface MachineClocks {
  monotonicMs(): number;
  wallMs(): number;
  uptimeMs(): number;
}

/** A shorter difference may be rounding, or a pause between two readings. */
const STEP_MS_MIN = 1000;

export class Suspensions {
  readonly #clocks: MachineClocks;
  #totalMs = 0;
  #comparedAtWallMs = -Infinity;
  #wallAheadMs: number;
  #uptimeAheadMs: number;

  constructor(clocks: MachineClocks) {
    this.#clocks = clocks;
    this.#wallAheadMs = clocks.wallMs() - clocks.monotonicMs();
    this.#uptimeAheadMs = clocks.uptimeMs() - clocks.monotonicMs();
  }

  totalMs(): number {
    const clocks = this.#clocks;
    const wallMs = clocks.wallMs();
    // Every step of a replica asks, and no suspension fits into a shorter time.
    if (Math.abs(wallMs - this.#comparedAtWallMs) < STEP_MS_MIN) return this.#totalMs;
    this.#comparedAtWallMs = wallMs;
    const wallAheadMs = wallMs - clocks.monotonicMs();
    const wallStepMs = wallAheadMs - this.#wallAheadMs;
    if (Math.abs(wallStepMs) < STEP_MS_MIN) return this.#totalMs;
    const uptimeAheadMs = clocks.uptimeMs() - clocks.monotonicMs();
    const suspendedMs = Math.min(wallStepMs, uptimeAheadMs - this.#uptimeAheadMs);
    if (suspendedMs >= STEP_MS_MIN) this.#totalMs += suspendedMs;
    this.#wallAheadMs = wallAheadMs;
    this.#uptimeAheadMs = uptimeAheadMs;
    return this.#totalMs;
  }
}
