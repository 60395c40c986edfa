/**
 * Tells from the latency of writes whether they wait in a server's queues, as TCP Vegas does for packets (Brakmo and
 * Peterson, 1995). A distant server or a slow disk makes all of that server's writes slow, and does not count.
 *
 * State: an estimate of each link's minimum latency. It drifts towards recent samples, so that an outlier is forgotten.
 */
const FACTOR = 3;
/** The lowest latency that can count as congestion. Shorter ones vary by that factor without any queue. */
const LATENCY_MS_MIN = 10;
const DRIFT = 1 / 256;
/** Congestion can last for minutes, but a server that has become permanently slower must cease to count. */
const CONGESTED_DRIFT = 1 / 32_768;

export class Congestion {
  readonly #shortestMs = new WeakMap<object, number>();

  /** Takes the latency of a write over this link, and returns whether most of it was spent in queues. */
  note(link: object, latencyMs: number): boolean {
    const shortestMs = Math.min(this.#shortestMs.get(link) ?? Infinity, latencyMs);
    const isCongested = latencyMs >= Math.max(LATENCY_MS_MIN, FACTOR * shortestMs);
    this.#shortestMs.set(link, shortestMs + (isCongested ? CONGESTED_DRIFT : DRIFT) * (latencyMs - shortestMs));
    return isCongested;
  }
}
