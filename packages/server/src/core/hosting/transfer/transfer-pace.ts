/**
 * Paces the writes of received replica snapshots. A node pauses after each part for as long as the write took, so
 * clients keep half of the disk's time, and a node whose disk or CPU is busy fetches more slowly. It pauses longer
 * where `snapshotBytesPerSecond` demands that.
 *
 * State: when the pauses for the parts so far end. All fetches of a node share it.
 */
import type { Limits } from '@kvorum/common';

/** A slow write earns no longer a pause than its part takes at this rate, so that a slow disk is rebuilt too. */
const SLOW_BYTES_PER_SECOND = 8 * 1024 * 1024;

export class TransferPace {
  readonly #limits: Limits;
  #resumeMs = -Infinity;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Records a write of `bytes` that lasted from `startMs` to `nowMs`, and returns how long to pause. */
  pauseAfter(bytes: number, startMs: number, nowMs: number): number {
    const restMs = Math.min(nowMs - startMs, (1000 * bytes) / SLOW_BYTES_PER_SECOND);
    const ceilingMs = (1000 * bytes) / this.#limits.snapshotBytesPerSecond;
    this.#resumeMs = Math.max(Math.max(this.#resumeMs, startMs) + ceilingMs, nowMs + restMs);
    return this.#resumeMs - nowMs;
  }
}
