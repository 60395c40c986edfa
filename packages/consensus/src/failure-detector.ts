/**
 * The eventually perfect failure detector of a node: one heartbeat request and reply per peer and period, for all
 * groups together (Cachin, Guerraoui and Rodrigues, Introduction to Reliable and Secure Distributed Programming, 2nd
 * edition, section 2.6.4, "increasing timeout"). The length of a round adapts to the round-trip time, so that nodes
 * that are far away, or short of CPU time, are not suspected. A peer that shares no group with this node is called
 * distant. Each round probes one distant peer, however many there are (Das, Gupta and Motivala, "SWIM", DSN 2002,
 * section 4.3).
 *
 * The node sends the requests that `startRound` returns, and passes the result of `endRound` to the leader elections.
 * Invariant: unless its process is known to have ended, a peer is suspected exactly if it has not answered, and its
 * link has moved no bulk data, for as many rounds as the timeout spans.
 */
import type { NodeId } from '@kvorum/common';
import { mark } from './marks.ts';
import { RoundTrips } from './round-trips.ts';

export interface FailureDetectorOptions {
  /** The length of a round in a healthy cluster with short round trips. */
  readonly delayMs: number;
  /** How much a round is lengthened after a false suspicion. */
  readonly delayStepMs: number;
  readonly delayMsMax: number;
  /** Rounds without a false suspicion after which the delay shrinks by one step. */
  readonly calmRounds: number;
  /** The time without an answer after which a peer is suspected. The silence must also last at least one round. */
  readonly timeoutMs: number;
}

export interface RoundEnd {
  /** The peers that have answered within the timeout. */
  readonly alive: ReadonlySet<NodeId>;
  /** The peers that became suspected in this round. */
  readonly suspected: readonly NodeId[];
}

/**
 * How long the detector remembers the silences of a bursty link, in multiples of `calmRounds`. Rounds are then still
 * long enough for the link's next transfer.
 */
const BURST_MEMORY = 10;
/** A silence is long if it exceeds this fraction of the shortest round. */
const LONG_SILENCE_FRACTION = 0.75;
/** The number of consecutive long silences that make a link bursty. */
const BURSTY_SILENCES_MIN = 3;
/** The length of a round while a link is bursty, in multiples of its silence. */
const BURST_MARGIN = 1.5;

export class FailureDetector {
  /** The current timeout, initially `options.timeoutMs`. @internal */
  timeoutMs: number;
  readonly #options: FailureDetectorOptions;
  #peers: readonly NodeId[];
  #distant: readonly NodeId[] = [];
  /** The distant peers to probe in the next round, out of turn. */
  readonly #needed = new Set<NodeId>();
  /** The peers that the current round probed. */
  #asked: readonly NodeId[] = [];
  #round = 0;
  readonly #roundTrips: RoundTrips;
  /** How much false suspicions have added to the delay. */
  #extraDelayMs = 0;
  #calmRounds = 0;
  /** The peers that answered in the current round. */
  readonly #answered = new Set<NodeId>();
  /** The suspects that were cleared in this round by a late answer to an earlier round. */
  readonly #answeredLate = new Set<NodeId>();
  readonly #suspects = new Set<NodeId>();
  /** For how many rounds each peer has not answered. */
  readonly #silentRounds = new Map<NodeId, number>();
  /** When each peer last answered, or its link made progress. */
  readonly #heardMs = new Map<NodeId, number>();
  /** For each peer, the number of consecutive long silences in its link's progress since it last answered. */
  readonly #longSilences = new Map<NodeId, number>();
  /** The minimum length of a round while a link delivers in bursts. */
  #burst = { roundMs: 0, untilRound: 0 };

  constructor(peers: readonly NodeId[], options: FailureDetectorOptions) {
    this.#peers = peers;
    this.#options = options;
    this.timeoutMs = options.timeoutMs;
    this.#roundTrips = new RoundTrips(options.delayMs, options.delayMsMax);
  }

  /**
   * From the next round on, probes `peers` in every round, and the `distant` peers in turn or while they owe an answer.
   */
  setPeers(peers: readonly NodeId[], distant: readonly NodeId[] = []): void {
    for (const former of [...this.#peers, ...this.#distant]) {
      if (peers.includes(former) || distant.includes(former)) continue;
      this.#suspects.delete(former);
      this.#silentRounds.delete(former);
      this.#heardMs.delete(former);
      this.#longSilences.delete(former);
      this.#roundTrips.forget(former);
    }
    this.#peers = peers;
    this.#distant = distant;
    this.#asked = this.#asked.filter((peer) => this.knows(peer));
  }

  /** Probes the peer in the next round even if it is distant, because something depends on it now. */
  need(peer: NodeId): void {
    this.#needed.add(peer);
  }

  knows(peer: NodeId): boolean {
    return this.#peers.includes(peer) || this.#distant.includes(peer);
  }

  /** How long a round that begins now lasts. */
  get delayMs(): number {
    const { delayMsMax } = this.#options;
    const delayMs = Math.max(this.#options.delayMs, this.#burst.roundMs);
    return Math.min(Math.max(delayMs, this.#roundTrips.longestMs) + this.#extraDelayMs, delayMsMax);
  }

  /** The time within which the slowest peer usually answers. @internal */
  get roundTripMs(): number {
    return this.#roundTrips.longestMs;
  }

  get suspects(): ReadonlySet<NodeId> {
    return this.#suspects;
  }

  /** Begins a round. Returns its number and the peers to send a heartbeat request to. */
  startRound(nowMs: number): { readonly round: number; readonly ask: readonly NodeId[] } {
    this.#round += 1;
    if (this.#round > this.#burst.untilRound) this.#burst.roundMs = 0;
    this.#roundTrips.start(this.#round, nowMs);
    this.#answered.clear();
    const inTurn = this.#distant.slice(0, 1);
    const others = this.#distant.slice(1);
    this.#distant = [...others, ...inTurn];
    const outOfTurn = others.filter((peer) => this.#needed.has(peer) || this.#silentRoundsOf(peer) > 0);
    this.#needed.clear();
    this.#asked = [...this.#peers, ...inTurn, ...outOfTurn];
    return { round: this.#round, ask: this.#asked };
  }

  #silentRoundsOf(peer: NodeId): number {
    return this.#silentRounds.get(peer) ?? 0;
  }

  /** Records a peer's answer to the request of `round`. Returns true if that ends a suspicion. */
  onReply(from: NodeId, round: number, nowMs: number): boolean {
    const isMeasured = this.#roundTrips.onAnswer(from, round, nowMs);
    this.#heardMs.set(from, nowMs);
    this.#longSilences.delete(from);
    if (round === this.#round) this.#answered.add(from);
    if (!this.#suspects.has(from)) return false;
    this.#suspects.delete(from);
    if (isMeasured && round !== this.#round) this.#answeredLate.add(from);
    return true;
  }

  /**
   * Records that bulk data is moving over the link to the peer, which counts as an answer. Returns true when that ends
   * a suspicion.
   * @internal
   */
  onProgress(from: NodeId, nowMs: number): boolean {
    const silenceMs = nowMs - (this.#heardMs.get(from) ?? -Infinity);
    this.#heardMs.set(from, nowMs);
    this.#answered.add(from);
    this.need(from);
    this.#adaptToBursts(from, silenceMs);
    if (!this.#suspects.has(from)) return false;
    this.#suspects.delete(from);
    // A slow link delivers in bursts, such as TLS records, and a round must span the silence between two bursts.
    this.#roundTrips.note(from, silenceMs);
    return true;
  }

  /**
   * Counts a peer's long silences, and lengthens the rounds after three. One long silence may be a pause of the peer.
   * Several in a row, without an answer between them, are the pace of its link.
   */
  #adaptToBursts(from: NodeId, silenceMs: number): void {
    const { delayMs, delayMsMax, calmRounds } = this.#options;
    const isLong = silenceMs > LONG_SILENCE_FRACTION * delayMs && silenceMs <= delayMsMax;
    const longSilences = isLong ? (this.#longSilences.get(from) ?? 0) + 1 : 0;
    this.#longSilences.set(from, longSilences);
    if (longSilences < BURSTY_SILENCES_MIN) return;
    const roundMs = Math.max(this.#burst.roundMs, BURST_MARGIN * silenceMs);
    this.#burst = { roundMs, untilRound: this.#round + BURST_MEMORY * calmRounds };
  }

  /** Suspects the peer at once, because its process has ended. Returns whether the suspicion is new. */
  onEnded(peer: NodeId): boolean {
    if (!this.knows(peer) || this.#suspects.has(peer)) return false;
    this.#suspects.add(peer);
    this.#silentRounds.set(peer, this.#silentRoundsMax());
    this.#answered.delete(peer);
    return true;
  }

  #silentRoundsMax(): number {
    return Math.ceil(this.timeoutMs / this.delayMs);
  }

  endRound(): RoundEnd {
    const suspected: NodeId[] = [];
    const alive = new Set(this.#distant.filter((peer) => !this.#suspects.has(peer)));
    const { calmRounds } = this.#options;
    const silentRoundsMax = this.#silentRoundsMax();
    for (const peer of this.#asked) {
      const silentRounds = this.#answered.has(peer) ? 0 : this.#silentRoundsOf(peer) + 1;
      this.#silentRounds.set(peer, silentRounds);
      // The round-trip time of a peer that is long gone must not keep rounds long.
      if (silentRounds > calmRounds) this.#roundTrips.forget(peer);
      // A suspect stays suspected even if the timeout has grown since.
      if (this.#suspects.has(peer)) continue;
      if (silentRounds < silentRoundsMax) alive.add(peer);
      else {
        this.#suspects.add(peer);
        alive.delete(peer);
        suspected.push(peer);
      }
    }
    // If no peer answered, this node may be the one that is cut off. Probing all peers finds that out quickly.
    if (this.#answered.size === 0) {
      for (const peer of this.#distant) this.need(peer);
    }
    this.#roundTrips.endRound();
    this.#adjustDelay();
    return { alive, suspected };
  }

  /** Lengthens the rounds by one step after a false suspicion, and shortens them by one after enough calm rounds. */
  #adjustDelay(): void {
    const { calmRounds, delayMs, delayStepMs, delayMsMax } = this.#options;
    // A late peer that also answered this round was only paused. Any other late peer shows that the delay is too short.
    const isTooShort = [...this.#answeredLate].some((peer) => !this.#answered.has(peer));
    this.#answeredLate.clear();
    if (isTooShort) {
      mark('late-heartbeat');
      this.#extraDelayMs = Math.min(this.#extraDelayMs + delayStepMs, delayMsMax - delayMs);
      this.#calmRounds = 0;
      return;
    }
    this.#calmRounds += 1;
    if (this.#calmRounds >= calmRounds) {
      this.#calmRounds = 0;
      this.#extraDelayMs = Math.max(this.#extraDelayMs - delayStepMs, 0);
    }
  }
}
