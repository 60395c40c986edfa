/**
 * Links of limited bandwidth. Each direction transmits one frame after the other, so a heartbeat waits behind
 * everything sent before it, as it does in the buffers of a real link.
 *
 * State: the queue of each limited direction. Invariant: frames leave a queue in the order in which they entered it.
 */
import { RECEIPT_INTERVAL_MS } from '@kvorum/common/internal';
import type { Schedule } from './schedule.ts';

const SLICE_US = RECEIPT_INTERVAL_MS * 1000;

export interface Transmission {
  readonly bytes: number;
  /** Whether the frame's connection has closed, so that the frame needs no more bandwidth. */
  isCancelled?(): boolean;
  /** Called when more of the frame's bytes have been sent. */
  onProgress(): void;
  onSent(): void;
}

export class LimitedLink {
  readonly #schedule: Schedule;
  readonly #queue: Transmission[] = [];
  /** The bytes of the queue's first frame that have been sent. */
  #sentBytes = 0;
  /** The time spent sending since the last report of progress, or since the link was last idle. */
  #busyUs = 0;
  /** Infinity once the limit is lifted. */
  bytesPerSecond: number;

  constructor(schedule: Schedule, bytesPerSecond: number) {
    this.#schedule = schedule;
    this.bytesPerSecond = bytesPerSecond;
  }

  get isLimited(): boolean {
    return this.bytesPerSecond < Infinity || this.#queue.length > 0;
  }

  transmit(transmission: Transmission): void {
    if (this.#queue.push(transmission) > 1) return;
    this.#busyUs = 0;
    this.#sendSlice();
  }

  #sendSlice(): void {
    const first = this.#queue[0] as Transmission;
    const leftUs = first.isCancelled?.() === true ? 0 : ((first.bytes - this.#sentBytes) * 1e6) / this.bytesPerSecond;
    const sliceUs = Math.min(Math.ceil(leftUs), SLICE_US - this.#busyUs);
    if (sliceUs < leftUs) this.#sentBytes += (sliceUs * this.bytesPerSecond) / 1e6;
    this.#schedule.after(sliceUs, () => {
      this.#busyUs = (this.#busyUs + sliceUs) % SLICE_US;
      if (sliceUs > 0 && this.#busyUs === 0) first.onProgress();
      if (sliceUs >= leftUs) {
        this.#sentBytes = 0;
        this.#queue.shift();
        first.onSent();
      }
      if (this.#queue.length > 0) this.#sendSlice();
    });
  }
}
