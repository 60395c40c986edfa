/**
 * Tells a slow connection from a node that does not answer. A request on a connection that is still working through
 * earlier bytes is not lost, and sending it again would only lengthen the queue.
 *
 * State: the frame in transit, the latest reply, and one timed request. Invariant: frames that cross the link quickly
 * leave no trace, so traffic on a fast link never delays the retry of a request that a later one has overtaken.
 */

/** A frame that takes longer from its first part to its end shows a slow link. */
const SLOW_FRAME_MS = 50;

export class LinkProgress {
  /** When the first and the latest part of the frame in transit were reported. */
  #partial: { readonly firstMs: number; lastMs: number } | undefined;
  #slowMs = -Infinity;
  #highestAnswered = 0;
  #answeredMs = -Infinity;
  /** The newest request at the time of the latest reply. Later ones have not waited behind that reply. */
  #newestAtAnswer = 0;
  /**
   * A request that has been neither answered nor overtaken, or 0, and the shortest time that this has lasted for any.
   */
  #timedId = 0;
  #timedSinceMs = 0;
  #shortestMs = Infinity;

  onSent(id: number, nowMs: number): void {
    if (this.#timedId !== 0) return;
    this.#timedId = id;
    this.#timedSinceMs = nowMs;
  }

  /**
   * How long requests have queued on the connection, beyond twice its round trip. It grows even while earlier replies
   * trickle in.
   */
  lagMs(nowMs: number): number {
    return this.#timedId === 0 ? 0 : Math.max(0, nowMs - this.#timedSinceMs - 2 * this.#shortestMs);
  }

  /** `isDelayed`: the server is waiting for a slow link of its own. */
  onProgress(isDelayed: boolean, nowMs: number): void {
    if (isDelayed) this.#slowMs = nowMs;
    else (this.#partial ??= { firstMs: nowMs, lastMs: nowMs }).lastMs = nowMs;
  }

  onFrame(nowMs: number): void {
    if (this.#partial === undefined) return;
    if (nowMs - this.#partial.firstMs >= SLOW_FRAME_MS) this.#slowMs = nowMs;
    this.#partial = undefined;
  }

  onAnswered(id: number, newestId: number, nowMs: number): void {
    if (id > this.#highestAnswered) this.#highestAnswered = id;
    this.#answeredMs = nowMs;
    this.#newestAtAnswer = newestId;
    if (this.#timedId === 0 || id < this.#timedId) return;
    this.#shortestMs = Math.min(this.#shortestMs, nowMs - this.#timedSinceMs);
    this.#timedId = 0;
  }

  /**
   * Returns the last time at which a slow frame made progress or, while request `id` waited and no later one had been
   * answered, an earlier request was answered.
   */
  advancedMs(id = 0): number {
    const isQueued = this.#highestAnswered < id && id <= this.#newestAtAnswer;
    const queueMs = isQueued ? this.#answeredMs : -Infinity;
    return Math.max(this.#partial?.lastMs ?? -Infinity, this.#slowMs, queueMs);
  }
}
