/**
 * Plays the run: a position moves through the window, and then scrolls the window. The speed is proportional to the
 * window's width.
 */
import { element } from './canvas.ts';
import type { TimeWindow } from './time-window.ts';

/** The real time that it takes to play one window's width. */
const WINDOW_MS = 12_000;
/** When the position reaches this fraction of the window, the window starts to scroll. */
const FOLLOW_SHARE = 0.7;
/** Limits one frame's step, so that a tab that was hidden continues where it stopped. */
const FRAME_MS_MAX = 100;

export class Playback {
  readonly #time: TimeWindow;
  readonly #onMove: () => void;
  #atUs: number | undefined;
  #frameMs: number | undefined;

  constructor(time: TimeWindow, onMove: () => void) {
    this.#time = time;
    this.#onMove = onMove;
    element('play').addEventListener('click', () => this.toggle());
  }

  get isPlaying(): boolean {
    return this.#frameMs !== undefined;
  }

  /** The playback position. Undefined if it is not in view. */
  get atUs(): number | undefined {
    const { fromUs, toUs } = this.#time;
    return this.#atUs === undefined || this.#atUs < fromUs || this.#atUs > toUs ? undefined : this.#atUs;
  }

  toggle(): void {
    if (this.isPlaying) this.#stop();
    else {
      this.#atUs = this.atUs ?? this.#time.fromUs;
      this.#frameMs = performance.now();
      requestAnimationFrame((nowMs) => this.#step(nowMs));
    }
    element('play').textContent = this.isPlaying ? '❚❚ pause' : '▶ play';
    this.#onMove();
  }

  #stop(): void {
    this.#frameMs = undefined;
  }

  #step(nowMs: number): void {
    if (this.#frameMs === undefined) return;
    const passedMs = Math.min(Math.max(0, nowMs - this.#frameMs), FRAME_MS_MAX);
    this.#frameMs = nowMs;
    const { fromUs, widthUs, endUs } = this.#time;
    // The user may have moved the window since the last frame.
    const atUs = (this.atUs ?? fromUs) + (passedMs / WINDOW_MS) * widthUs;
    this.#atUs = Math.min(atUs, endUs);
    this.#time.pan(Math.max(0, atUs - (fromUs + FOLLOW_SHARE * widthUs)));
    if (atUs >= endUs) this.toggle();
    else requestAnimationFrame((next) => this.#step(next));
    this.#onMove();
  }
}
