/**
 * Bounds the memory of client frames that have arrived in part: each has a deadline that progress renews, and all share
 * a budget. When the budget is exceeded, the holder with the most bytes loses its connection that has been silent for
 * the longest.
 *
 * State: the senders with an unfinished frame, the longest silent first. Invariant: their bytes total at most
 * `unfinishedFrameBytesMax`.
 */
import type { CancelTimer, Clock, Counter, Gauge, Metrics, Settings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';

export interface FrameSender {
  readonly account: ClientAccount;
  /** Closes the connection and stops reading from it. */
  evict(reason: string): void;
}

interface Unfinished {
  bytes: number;
  /** The frame's size when the deadline was set. */
  renewedAtBytes: number;
  cancelDeadline: CancelTimer;
}

export class UnfinishedFrames {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #settings: Settings;
  readonly #senders = new Map<FrameSender, Unfinished>();
  #bytes = 0;
  readonly #gauge: Gauge;
  readonly #timedOut: Counter;
  readonly #overBudget: Counter;

  constructor(clock: Pick<Clock, 'setTimer'>, metrics: Metrics, settings: Settings) {
    this.#clock = clock;
    this.#settings = settings;
    this.#gauge = metrics.gauge('unfinished_frame_bytes');
    this.#timedOut = metrics.counter('connections_evicted_total', { reason: 'frame-timeout' });
    this.#overBudget = metrics.counter('connections_evicted_total', { reason: 'frame-budget' });
  }

  /** The sender's current frame has grown to `bytes`. */
  grow(sender: FrameSender, bytes: number): void {
    const frame = this.#senders.get(sender) ?? {
      bytes: 0,
      renewedAtBytes: bytes,
      cancelDeadline: this.#setDeadline(sender),
    };
    if (bytes - frame.renewedAtBytes >= this.#settings.limits.transferBytesMin) {
      frame.cancelDeadline();
      frame.cancelDeadline = this.#setDeadline(sender);
      frame.renewedAtBytes = bytes;
    }
    this.#senders.delete(sender);
    this.#senders.set(sender, frame);
    this.#bytes += bytes - frame.bytes;
    frame.bytes = bytes;
    this.#gauge.set(this.#bytes);
    const bytesMax = this.#settings.limits.unfinishedFrameBytesMax;
    while (this.#bytes > bytesMax) {
      const [largest] = Holdings.of(this.#senders, ([{ account }, held]) => [account.holder, held.bytes]).largest();
      const [silent] = largest as [FrameSender, Unfinished];
      silent.account.onRefused('bytes');
      this.#evict(
        silent,
        this.#overBudget,
        `the server has reached its limit of ${bytesMax} bytes of unfinished frames`,
      );
    }
  }

  /** The sender's frame is complete, or its connection has closed. */
  end(sender: FrameSender): void {
    const frame = this.#senders.get(sender);
    if (frame === undefined) return;
    frame.cancelDeadline();
    this.#senders.delete(sender);
    this.#bytes -= frame.bytes;
    this.#gauge.set(this.#bytes);
  }

  #setDeadline(sender: FrameSender): CancelTimer {
    const { frameTimeoutMs } = this.#settings.timings;
    return this.#clock.setTimer(frameTimeoutMs, () => {
      this.#evict(sender, this.#timedOut, `a frame was not completed within ${frameTimeoutMs / 1000} s`);
    });
  }

  #evict(sender: FrameSender, counter: Counter, reason: string): void {
    this.end(sender);
    counter.add(1);
    sender.evict(reason);
  }
}
