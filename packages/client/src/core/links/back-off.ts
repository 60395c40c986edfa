/**
 * Lengthens a link's timeout after a leader has exceeded it, as TCP does (RFC 6298, section 5).
 *
 * Only awaited replies are sampled. So if commits suddenly took longer than the timeout, no attempt would ever be
 * sampled, and each would be abandoned just before its reply.
 *
 * State: the lengthened timeout and its end. By then, the replies that it has allowed have corrected the estimate.
 */
const TIMEOUT_MS_MAX = 8000;
/** For how many of its own lengths a timeout holds. */
const LIFETIME_FACTOR = 4;

export class BackOff {
  #timeoutMs = 0;
  #untilMs = 0;

  /** Returns the lengthened timeout, or 0 if there is none. */
  timeoutMs(nowMs: number): number {
    return nowMs < this.#untilMs ? this.#timeoutMs : 0;
  }

  /** Records a wait that has ended without a reply. The timeout becomes at least twice as long. */
  onWaited(waitedMs: number, nowMs: number): void {
    const timeoutMs = Math.min(2 * waitedMs, TIMEOUT_MS_MAX);
    if (timeoutMs < this.timeoutMs(nowMs)) return;
    this.#timeoutMs = timeoutMs;
    this.#untilMs = nowMs + LIFETIME_FACTOR * timeoutMs;
  }
}
