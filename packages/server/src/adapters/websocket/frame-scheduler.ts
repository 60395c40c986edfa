/**
 * Keeps a burst of client frames from delaying timers and peers. Frames are handled as they arrive until the turn's
 * time slice is spent. Further ones wait, their sockets are paused, and their connections take turns, one frame each.
 *
 * State: the waiting frames by connection. Invariants: the frames of a connection are handled in order; a connection is
 * paused exactly while it has waiting frames; the frames of a closed connection are dropped.
 */
import type { Clock, Counter, Limits, Metrics, Settings } from '@kvorum/common';

/** Frames up to this size get a second slice, so that a light client does not queue behind heavy ones. */
const LIGHT_FRAME_BYTES = 1024;

export interface FrameSource {
  handle(frame: Uint8Array): void;
  pause(): void;
  resume(): void;
}

export class FrameScheduler {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'defer'>;
  readonly #sliceMs: number;
  readonly #limits: Limits;
  readonly #deferred: Counter;
  /** The connections with waiting frames, in round-robin order. */
  readonly #waiting = new Map<FrameSource, Uint8Array[]>();
  #waitingBytes = 0;
  /** When the first frame of this turn arrived; negative before that. */
  #turnStartMs = -1;
  #isScheduled = false;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'defer'>, metrics: Metrics, { limits, timings }: Settings) {
    this.#clock = clock;
    this.#sliceMs = timings.turnSliceMs;
    this.#limits = limits;
    this.#deferred = metrics.counter('frames_deferred_total');
  }

  onFrame(source: FrameSource, frame: Uint8Array): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#turnStartMs < 0) this.#turnStartMs = nowMs;
    this.#schedule();
    const queue = this.#waiting.get(source);
    if (queue === undefined && this.#hasTimeFor(frame, nowMs - this.#turnStartMs)) return source.handle(frame);
    this.#deferred.add(1);
    this.#waitingBytes += frame.length;
    if (queue === undefined) {
      this.#waiting.set(source, [frame]);
      source.pause();
    } else queue.push(frame);
    // A longer turn is better than unbounded memory.
    while (this.#waitingBytes > this.#limits.unfinishedFrameBytesMax) this.#handleNext();
  }

  onClose(source: FrameSource): void {
    for (const frame of this.#waiting.get(source) ?? []) this.#waitingBytes -= frame.length;
    this.#waiting.delete(source);
  }

  #hasTimeFor(frame: Uint8Array, spentMs: number): boolean {
    if (frame.length <= LIGHT_FRAME_BYTES) return spentMs < 2 * this.#sliceMs;
    return spentMs < this.#sliceMs && this.#waiting.size === 0;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    this.#turnStartMs = -1;
    if (this.#waiting.size === 0) return;
    const endMs = this.#clock.monotonicMs() + this.#sliceMs;
    do this.#handleNext();
    while (this.#waiting.size > 0 && this.#clock.monotonicMs() < endMs);
    if (this.#waiting.size > 0) this.#schedule();
  };

  #handleNext(): void {
    const [source, queue] = this.#waiting.entries().next().value as [FrameSource, Uint8Array[]];
    const frame = queue.shift() as Uint8Array;
    this.#waitingBytes -= frame.length;
    this.#waiting.delete(source);
    if (queue.length > 0) this.#waiting.set(source, queue);
    else source.resume();
    source.handle(frame);
  }
}
