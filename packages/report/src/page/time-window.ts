/**
 * The span of time that all pictures of the page show, and how it moves.
 */
const WINDOW_US_MIN = 50;

export class TimeWindow {
  readonly beginUs: number;
  readonly endUs: number;
  #fromUs: number;
  #toUs: number;
  readonly #listeners: (() => void)[] = [];

  constructor(beginUs: number, endUs: number) {
    this.beginUs = beginUs;
    this.endUs = Math.max(endUs, beginUs + WINDOW_US_MIN);
    this.#fromUs = beginUs;
    this.#toUs = this.endUs;
  }

  get fromUs(): number {
    return this.#fromUs;
  }

  get toUs(): number {
    return this.#toUs;
  }

  get widthUs(): number {
    return this.#toUs - this.#fromUs;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Shows the span. If it extends beyond the run, it is shifted, and narrowed only if it is longer than the run. */
  show(fromUs: number, toUs: number): void {
    const width = Math.min(Math.max(toUs - fromUs, WINDOW_US_MIN), this.endUs - this.beginUs);
    this.#fromUs = Math.min(Math.max(fromUs, this.beginUs), this.endUs - width);
    this.#toUs = this.#fromUs + width;
    for (const listener of this.#listeners) listener();
  }

  /** Zooms around `atUs`, which keeps its position on screen. A factor below 1 zooms in. */
  zoom(atUs: number, factor: number): void {
    const width = Math.min(Math.max(this.widthUs * factor, WINDOW_US_MIN), this.endUs - this.beginUs);
    const share = (atUs - this.#fromUs) / this.widthUs;
    this.show(atUs - share * width, atUs + (1 - share) * width);
  }

  pan(byUs: number): void {
    this.show(this.#fromUs + byUs, this.#toUs + byUs);
  }

  center(atUs: number): void {
    this.show(atUs - this.widthUs / 2, atUs + this.widthUs / 2);
  }
}
