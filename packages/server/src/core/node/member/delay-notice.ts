/**
 * Tells the node, at most once per heartbeat round, that requests have waited for a slow peer link.
 *
 * State: whether any has in this round.
 */
export class DelayNotice {
  readonly #tell: (() => void) | undefined;
  #isDue = false;

  constructor(tell: (() => void) | undefined) {
    this.#tell = tell;
  }

  onDelayedRequest(): void {
    this.#isDue = true;
  }

  onHeartbeatRound(): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    this.#tell?.();
  }
}
