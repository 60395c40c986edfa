/**
 * Bounds the memory of client frames that have arrived in part: each has a deadline that progress renews, and all share
 * a budget. When the budget is exceeded, the holder with the most bytes loses its connection that has been silent for
 * the longest.
 *
 * Invariant: their bytes total at most `unfinishedFrameBytesMax`.
 */
import type { Clock, Gauge, Metrics, Settings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { BufferPool } from '@kvorum/common/internal';

export interface FrameSender {
  readonly account: ClientAccount;
  /** Closes the connection and stops reading from it. */
  evict(reason: string): void;
}

export class UnfinishedFrames {
  readonly #pool: BufferPool<FrameSender>;
  readonly #gauge: Gauge;

  constructor(clock: Clock, metrics: Metrics, settings: Settings) {
    const { limits, timings } = settings;
    const timedOut = metrics.counter('connections_evicted_total', { reason: 'frame-timeout' });
    const overBudget = metrics.counter('connections_evicted_total', { reason: 'frame-budget' });
    this.#gauge = metrics.gauge('unfinished_frame_bytes');
    this.#pool = new BufferPool(clock, settings, {
      bytesMax: () => limits.unfinishedFrameBytesMax,
      timeoutMs: () => timings.frameTimeoutMs,
      evict: (sender, cause) => {
        this.#gauge.set(this.#pool.bytes);
        if (cause === 'timeout') {
          timedOut.add(1);
          sender.evict(`a frame was not completed within ${timings.frameTimeoutMs / 1000} s`);
        } else {
          overBudget.add(1);
          sender.evict(
            `the server has reached its limit of ${limits.unfinishedFrameBytesMax} bytes of unfinished frames`,
          );
        }
      },
    });
  }

  /** The sender's current frame has grown to `bytes`. */
  grow(sender: FrameSender, bytes: number): void {
    this.#pool.hold(sender, bytes);
    this.#pool.shrink(([longestSilent]) => longestSilent as FrameSender);
    this.#gauge.set(this.#pool.bytes);
  }

  /** The sender's frame is complete, or its connection has closed. */
  end(sender: FrameSender): void {
    if (this.#pool.bytesOf(sender) === 0) return;
    this.#pool.hold(sender, 0);
    this.#gauge.set(this.#pool.bytes);
  }
}
