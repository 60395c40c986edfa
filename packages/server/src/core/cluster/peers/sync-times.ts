/**
 * How long this node's WAL syncs took, for each of the last seconds. A second's figure is the mean of its syncs, each
 * weighted by its duration, because a write is that much likelier to wait for a long one. For example, a stall of
 * 800 ms among a hundred syncs of 2 ms gives 640 ms, where the plain mean would hide it.
 *
 * State: the sums of the current second, and the recent figures. Invariant: a sync counts in one second only, however
 * long it took.
 */
export const SYNC_WINDOW_MS = 20_000;

export class SyncTimes {
  #sumMs = 0;
  #sumOfSquares = 0;
  readonly #seconds: { readonly endMs: number; readonly syncMs: number }[] = [];

  add(ms: number): void {
    this.#sumMs += ms;
    this.#sumOfSquares += ms * ms;
  }

  /** Ends a second, and returns its figure; 0 if no sync completed in it. */
  endSecond(nowMs: number): number {
    const syncMs = this.#currentMs();
    this.#sumMs = 0;
    this.#sumOfSquares = 0;
    if (syncMs > 0) this.#seconds.push({ endMs: nowMs, syncMs });
    while ((this.#seconds[0]?.endMs ?? Infinity) < nowMs - SYNC_WINDOW_MS) this.#seconds.shift();
    return syncMs;
  }

  /** The highest figure that `count` of the recent seconds have reached, the current one included. */
  reachedIn(count: number): number {
    const figures = [this.#currentMs(), ...this.#seconds.map(({ syncMs }) => syncMs)];
    figures.sort((a, b) => b - a);
    return figures[count - 1] ?? 0;
  }

  #currentMs(): number {
    return this.#sumMs === 0 ? 0 : Math.round(this.#sumOfSquares / this.#sumMs);
  }
}
