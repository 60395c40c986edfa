/**
 * Lengthens a link's timeout while its node answers writes too late, as TCP does (RFC 6298, section 5).
 *
 * Only awaited replies are sampled. So if commits suddenly took longer than the timeout, no attempt would ever be
 * sampled, and each would be abandoned just before its reply.
 *
 * 1. A single timeout changes nothing, because its usual cause is a dead connection, which may die again soon.
 * 2. If a later retry times out too, and no write was answered in between, the timeout doubles.
 * 3. So does any timeout while it is lengthened.
 * 4. It holds until a write is prompt, or for a few of its lengths, in which replies can correct the estimate.
 *
 * State: the lengthened timeout and its end, and the time of the first timeout since a write was answered.
 */
const TIMEOUT_MS_MAX = 8000;
/** For how many of its own lengths a timeout holds. */
const LIFETIME_FACTOR = 4;

/** One attempt at a write. @internal */
export interface Attempt {
  readonly startMs: number;
  readonly isRetry: boolean;
}

export class BackOff {
  #timeoutMs = 0;
  #untilMs = 0;
  #firstTimedOutMs = Infinity;

  /** Returns the lengthened timeout, or 0 if there is none. */
  timeoutMs(nowMs: number): number {
    return nowMs < this.#untilMs ? this.#timeoutMs : 0;
  }

  /** Records an attempt that has exceeded `timeoutMs`. */
  onTimedOut({ startMs, isRetry }: Attempt, timeoutMs: number, nowMs: number): void {
    this.#firstTimedOutMs = Math.min(this.#firstTimedOutMs, nowMs);
    const lengthenedMs = this.timeoutMs(nowMs);
    const isRepeated = isRetry && startMs >= this.#firstTimedOutMs;
    if (!isRepeated && lengthenedMs === 0) return;
    this.#timeoutMs = Math.max(lengthenedMs, Math.min(2 * timeoutMs, TIMEOUT_MS_MAX));
    this.#untilMs = nowMs + LIFETIME_FACTOR * this.#timeoutMs;
  }

  onAnswered(isPrompt: boolean): void {
    this.#firstTimedOutMs = Infinity;
    if (isPrompt) this.#untilMs = 0;
  }
}
