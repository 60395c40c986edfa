/** Estimates a duration by its mean and deviation, smoothed as TCP smooths round-trip times (RFC 6298, section 2). */
export class SmoothedTime {
  #meanMs: number;
  #deviationMs: number;

  constructor(firstMs: number) {
    this.#meanMs = firstMs;
    this.#deviationMs = firstMs / 2;
  }

  note(tookMs: number): void {
    this.#deviationMs += (Math.abs(tookMs - this.#meanMs) - this.#deviationMs) / 4;
    this.#meanMs += (tookMs - this.#meanMs) / 8;
  }

  /** A bound that is rarely exceeded. It is at least a quarter above the mean, even if all samples are equal. */
  get longestMs(): number {
    return this.#meanMs + Math.max(4 * this.#deviationMs, this.#meanMs / 4);
  }
}
