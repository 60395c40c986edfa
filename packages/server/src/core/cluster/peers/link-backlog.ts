/**
 * Distinguishes a slow link to one peer from a lost message. A link delivers in order, so the reply to a heartbeat
 * proves that nothing sent before the request is still in flight. The link is _delayed_ while bulk data moves over it
 * and no such proof has come in the current round. Timeouts that resend count only the other rounds.
 *
 * State: the last proof, while the link moves bulk data. Invariant: a link that has stopped moving is delayed for at
 * most `QUIET_ROUNDS_MAX` more rounds.
 */
const QUIET_ROUNDS_MAX = 4;

interface Proof {
  /** The round in which it came. The reply to a later round is the next proof. */
  readonly round: number;
  readonly atMs: number;
  /** Outbound minus inbound reports of progress since then. */
  outboundSurplus: number;
}

export class LinkBacklog {
  readonly #roundTripMsMax: number;
  #round = 0;
  #progressRound = 0;
  #proof: Proof | undefined;

  constructor(roundTripMsMax: number) {
    this.#roundTripMsMax = roundTripMsMax;
  }

  /** Whether the link has moved bulk data in the last rounds. */
  get isBusy(): boolean {
    return this.#proof !== undefined;
  }

  get isDelayed(): boolean {
    return this.#proof !== undefined && this.#proof.round < this.#round;
  }

  /** Whether this node's messages queue for longer than a round trip may take, so the peer decides nothing in time. */
  isFlooded(nowMs: number): boolean {
    const proof = this.#proof;
    return proof !== undefined && proof.outboundSurplus > 0 && nowMs - proof.atMs > this.#roundTripMsMax;
  }

  startRound(round: number): void {
    this.#round = round;
    if (round - this.#progressRound > QUIET_ROUNDS_MAX) this.clear();
  }

  onProgress(direction: 'inbound' | 'outbound', nowMs: number): void {
    this.#progressRound = this.#round;
    this.#proof ??= { round: this.#round - 1, atMs: nowMs, outboundSurplus: 0 };
    this.#proof.outboundSurplus += direction === 'outbound' ? 1 : -1;
  }

  onReply(round: number, nowMs: number): void {
    if (this.#proof === undefined || round <= this.#proof.round) return;
    this.#proof = { round: this.#round, atMs: nowMs, outboundSurplus: 0 };
  }

  /** Nothing is in flight any more. */
  clear(): void {
    this.#proof = undefined;
  }
}
