/**
 * The times of a group's changes from cluster version 4 on: a hybrid logical clock (Kulkarni et al., 2014) without its
 * counter. The clock follows the leaders' headers and the transactions of other groups.
 *
 * Invariant: from `sinceMs` on, each time is a consistent cut. It divides the changes of every key at one point of
 * their order, no transaction has changes on both sides, and no later change has left the history.
 */
import type { Reader, Version, Writer } from '@kvorum/common';
import { HISTORY_SKEW_MS_MAX } from '@kvorum/common/internal';

export class Timeline {
  bornMs: number;
  #nowMs: number;
  #lostThroughMs: number;
  /**
   * The time from which the clock has stepped back, and the revision of the last change before that. Both are 0 once it
   * is trimmed.
   */
  #stepFromMs = 0;
  #stepRevision: Version = 0;

  constructor(bornMs: number, sinceMs: number) {
    this.bornMs = bornMs;
    this.#nowMs = sinceMs;
    this.#lostThroughMs = sinceMs;
  }

  static read(reader: Reader): Timeline {
    const timeline = new Timeline(reader.uint(), reader.uint());
    timeline.#nowMs = reader.uint();
    timeline.#stepFromMs = reader.uint();
    timeline.#stepRevision = reader.uint();
    return timeline;
  }

  write(writer: Writer): void {
    writer.uint(this.bornMs).uint(this.#lostThroughMs).uint(this.#nowMs);
    writer.uint(this.#stepFromMs).uint(this.#stepRevision);
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get sinceMs(): number {
    return Math.max(this.#lostThroughMs, this.#stepFromMs);
  }

  /**
   * Advances the clock. After a step back, the later headers may have been the wrong ones, so their changes may have
   * happened at any time until the clock catches up again.
   */
  advanceTo(timeMs: number): void {
    if (this.#nowMs < this.#stepFromMs && timeMs >= this.#stepFromMs) this.#lostThroughMs = timeMs;
    if (timeMs > this.#nowMs) this.#nowMs = timeMs;
  }

  /**
   * Advances the clock to a header's time, or steps it back to one that is far behind. Otherwise one wrong clock would
   * stop it for years.
   */
  onHeader(wallMs: number, lastRetained: Version | undefined): void {
    if (this.#nowMs - wallMs <= HISTORY_SKEW_MS_MAX) return this.advanceTo(wallMs);
    if (lastRetained !== undefined) {
      this.#stepFromMs = Math.max(this.#stepFromMs, this.#nowMs);
      this.#stepRevision = lastRetained;
    }
    this.#nowMs = wallMs;
    this.bornMs = Math.min(this.bornMs, wallMs);
    this.#lostThroughMs = Math.min(this.#lostThroughMs, wallMs);
  }

  /** Records that the history lacks a change of this time. */
  onLost(timeMs: number): void {
    this.#lostThroughMs = Math.max(this.#lostThroughMs, Math.min(timeMs, this.#nowMs));
  }

  onTrimmed(through: Version, timeMsMax: number): void {
    this.onLost(timeMsMax);
    if (through < this.#stepRevision) return;
    this.#stepFromMs = 0;
    this.#stepRevision = 0;
  }
}
