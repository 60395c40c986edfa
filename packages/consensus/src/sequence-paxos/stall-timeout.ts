/**
 * The number of heartbeat rounds after which a leader treats its unanswered accepts to one member as lost.
 *
 * The leader then prepares the member again, and ignores its answers until that is done. If the member's syncs take
 * longer than the timeout, none of its answers would ever count. An answer after the timeout proves that nothing was
 * lost, so it doubles the timeout. Each round with a prompt answer shortens it again.
 *
 * State: the timeout, and whether it has expired since the member's last answer.
 */
/** The longest timeout, as a multiple of the shortest. */
const GROWTH_MAX = 32;

export class StallTimeout {
  readonly #roundsMin: number;
  #rounds: number;
  #hasExpired = false;

  constructor(roundsMin: number) {
    this.#roundsMin = roundsMin;
    this.#rounds = roundsMin;
  }

  get rounds(): number {
    return this.#rounds;
  }

  onExpired(): void {
    this.#hasExpired = true;
  }

  /** Records an answer that has come while the member is being prepared again. */
  onLateAnswer(): void {
    if (this.#hasExpired) this.#rounds = Math.min(2 * this.#rounds, GROWTH_MAX * this.#roundsMin);
    this.#hasExpired = false;
  }

  /** Records a round in which the member has made progress, after one in which it was not stalled. */
  onPromptRound(): void {
    this.#rounds = Math.max(this.#rounds - 1, this.#roundsMin);
    this.#hasExpired = false;
  }
}
