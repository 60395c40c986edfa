/**
 * Keeps the process within its memory budget. The allocator keeps freed memory, so the resident size rarely falls, and
 * says only that the budget is near. From there on, the watch bounds the main thread's heap and buffers by a ceiling.
 * The ceiling falls below the planned one as far as needed to keep the resident size at `HIGHEST_SHARE` of the budget.
 *
 * 1. Garbage is collected before that memory reaches the ceiling. Close to the budget it is collected sooner.
 * 2. If too little memory is free afterwards, memory is _short_: caches are dropped, and client queues lose their
 *    overcommit.
 * 3. If none is free, the largest consumers are disconnected.
 * 4. If there are no such consumers, and even the planned ceiling is exceeded, memory is _full_: leaders refuse the
 *    commands that would take more (core/features/memory/memory-guard.ts).
 *
 * State: the pressure, the last samples and the main thread's peak. Invariant: the watch has a timer only while memory
 * is short, or is being allocated near the budget.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import type { heapUse } from './heap.ts';

export type Pressure = 'none' | 'short' | 'full';

export interface MemoryHost {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  residentBytes(): number;
  readonly heapUse: typeof heapUse;
  collectGarbage(generation: 'young' | 'all'): void;
  dropCaches(): void;
  /** Returns the bytes that the disconnected client held; 0 if no client holds much. */
  disconnectLargest(): number;
  onPressure(pressure: Pressure): void;
}

/** Thresholds of the resident size, as shares of the budget. */
const NEAR_SHARE = 0.6;
const CRITICAL_SHARE = 0.88;
/** The resident size, as a share of the budget, that the process may have when the main thread is at its ceiling. */
const HIGHEST_SHARE = 0.94;
/**
 * The lowest ceiling, as a share of the planned one. The resident size also includes the memory of a program that
 * embeds the server, which could otherwise take the whole ceiling.
 */
const LOWEST_CEILING_SHARE = 0.75;
/** The share of V8's heap limit that counts as the ceiling. */
const HEAP_CEILING_SHARE = 0.7;
/** The load above which memory is short. The load is the memory in use as a share of the ceiling. */
const SHORT_LOAD = 0.85;
/** The minimum growth of the load between two collections. */
const STEP_LOAD = 0.06;
/**
 * The pause after a full collection, as a multiple of its duration. It ends early if the ceiling is exceeded by
 * `URGENT_BYTES`.
 */
const REST_FACTOR = 3;
const URGENT_BYTES = 8 * 1024 * 1024;
const SAMPLE_MS = 5;
/** The shortest duration of pressure, and the interval at which it is measured again. */
const PRESSURE_MS = 2000;

export class MemoryWatch {
  pressure: Pressure = 'none';
  /** The resident size at the last check. */
  residentBytes = 0;
  readonly #host: MemoryHost;
  readonly #budgetBytes: number;
  readonly #plannedCeilingBytes: number;
  /** The most that the main thread has held. The allocator has kept about as much. */
  #peakBytes = 0;
  #load = 0;
  #isAbovePlan = false;
  /** The lowest load since the last collection, and since the last full one. */
  #leastLoad = 0;
  #liveLoad = 0;
  #pressedAtMs = 0;
  #restedAtMs = 0;
  #cancelTimer: CancelTimer | undefined;

  /** `ceilingBytes` is the part of the budget that the main thread may hold. */
  constructor(host: MemoryHost, budgetBytes: number, ceilingBytes: number) {
    this.#host = host;
    this.#budgetBytes = budgetBytes;
    this.#plannedCeilingBytes = ceilingBytes;
  }

  /** Checks the memory in use. Call it whenever much may have been allocated, as after each of V8's own collections. */
  check(): void {
    const { clock } = this.#host;
    const [loadBefore, residentBefore] = [this.#load, this.residentBytes];
    this.residentBytes = this.#host.residentBytes();
    const load = this.#measure();
    const residentShare = this.residentBytes / this.#budgetBytes;
    // Threads and native code can take more than their shares, which only the resident size shows.
    const isCritical = residentShare > CRITICAL_SHARE && this.residentBytes > residentBefore;
    if (this.pressure !== 'none' && clock.monotonicMs() - this.#pressedAtMs >= PRESSURE_MS) this.#relieve();
    else if (load > this.#leastLoad + STEP_LOAD && (load > 1 || isCritical)) this.#collect(isCritical);

    this.#cancelTimer?.();
    const isAllocating = Math.abs(load - loadBefore) > STEP_LOAD / 8 && Math.max(load, residentShare) > NEAR_SHARE;
    const delayMs = isAllocating ? SAMPLE_MS : this.pressure === 'none' ? undefined : PRESSURE_MS;
    this.#cancelTimer = delayMs === undefined ? undefined : clock.setTimer(delayMs, () => this.check());
  }

  get #ceilingBytes(): number {
    const besideBytes = this.residentBytes - this.#peakBytes;
    const roomBytes = HIGHEST_SHARE * this.#budgetBytes - besideBytes;
    return Math.min(Math.max(roomBytes, LOWEST_CEILING_SHARE * this.#plannedCeilingBytes), this.#plannedCeilingBytes);
  }

  #measure(): number {
    const { bytes, limitShare } = this.#host.heapUse();
    this.#peakBytes = Math.max(bytes, this.#peakBytes);
    this.#load = Math.max(bytes / this.#ceilingBytes, limitShare / HEAP_CEILING_SHARE);
    this.#isAbovePlan = bytes > this.#plannedCeilingBytes || limitShare > HEAP_CEILING_SHARE;
    this.#leastLoad = Math.min(this.#load, this.#leastLoad);
    this.#liveLoad = Math.min(this.#load, this.#liveLoad);
    return this.#load;
  }

  /** Collects garbage (step 1). The young generation takes a millisecond or two, and the whole heap takes tens. */
  #collect(isCritical: boolean): void {
    this.#host.collectGarbage('young');
    const load = (this.#leastLoad = this.#measure());
    // Freed buffers stay resident, so the heap's garbage can exceed the budget while the load is low.
    if (load <= Math.max(isCritical ? 0 : SHORT_LOAD, this.#liveLoad + STEP_LOAD)) return;
    const isUrgent = isCritical || (load - 1) * this.#ceilingBytes > URGENT_BYTES;
    if (isUrgent || this.#host.clock.monotonicMs() >= this.#restedAtMs) this.#relieve();
  }

  /** Measures what is alive, and takes steps 2 to 4. */
  #relieve(): void {
    const host = this.#host;
    const startMs = host.clock.monotonicMs();
    host.collectGarbage('all');
    const load = (this.#liveLoad = this.#leastLoad = this.#measure());
    const nowMs = host.clock.monotonicMs();
    this.#restedAtMs = nowMs + REST_FACTOR * (nowMs - startMs);
    if (load > SHORT_LOAD) {
      this.#pressedAtMs = nowMs;
      host.dropCaches();
      const isExhausted = load > 1 && this.pressure !== 'none';
      this.#setPressure(isExhausted && !this.#disconnect() && this.#isAbovePlan ? 'full' : 'short');
    } else if (nowMs - this.#pressedAtMs >= PRESSURE_MS) this.#setPressure('none');
  }

  /** Returns false if there is no client to disconnect. */
  #disconnect(): boolean {
    const excessBytes = (this.#load - SHORT_LOAD) * this.#ceilingBytes;
    let freedBytes = 0;
    while (freedBytes < excessBytes) {
      const bytes = this.#host.disconnectLargest();
      if (bytes === 0) break;
      freedBytes += bytes;
    }
    return freedBytes > 0;
  }

  #setPressure(pressure: Pressure): void {
    if (pressure === this.pressure) return;
    this.pressure = pressure;
    this.#host.onPressure(pressure);
  }
}
