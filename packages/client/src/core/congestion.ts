/**
 * Tells from the latency of writes whether they wait in the servers' queues, as TCP Vegas does for packets (Brakmo and Peterson, 1995).
 * A distant cluster or a slow disk makes all writes slow, and does not count.
 *
 * State: about the shortest latency. It drifts towards later ones, so that one outlier or a moved leader is forgotten.
 */
const FACTOR = 3;
/** Shorter latencies vary that much without any queue. */
const LATENCY_MS_MIN = 10;
const DRIFT = 1 / 256;

export class Congestion {
  #shortestMs = Infinity;

  /** Takes the latency of a write, and returns whether most of it was spent in queues. */
  note(latencyMs: number): boolean {
    const shortestMs = Math.min(this.#shortestMs, latencyMs);
    this.#shortestMs = shortestMs + DRIFT * (latencyMs - shortestMs);
    return latencyMs >= Math.max(LATENCY_MS_MIN, FACTOR * shortestMs);
  }
}
