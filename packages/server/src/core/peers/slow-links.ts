/**
 * Distinguishes a slow link from a lost message. A link delivers in order, so the reply to a heartbeat proves that nothing sent before the
 * request is still in flight. A peer is _delayed_ while bulk data moves over its link and no such proof has come in the current round.
 * Timeouts that resend count only the other rounds.
 *
 * State: the links that have moved bulk data in the last rounds. Invariant: a peer whose link has stopped moving is delayed for at most
 * `QUIET_ROUNDS_MAX` more rounds.
 */
import type { Clock, NodeId } from '@kvorum/common';

const QUIET_ROUNDS_MAX = 4;

interface BusyLink {
  progressRound: number;
  /** The round in which the last proof came. The reply to a later round is the next proof. */
  provenRound: number;
  provenMs: number;
  /** Outbound minus inbound reports of progress since then. */
  outboundSurplus: number;
}

export class SlowLinks {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #roundTripMsMax: number;
  readonly #links = new Map<NodeId, BusyLink>();
  #round = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, roundTripMsMax: number) {
    this.#clock = clock;
    this.#roundTripMsMax = roundTripMsMax;
  }

  startRound(round: number): void {
    this.#round = round;
    for (const [peer, { progressRound }] of this.#links)
      if (round - progressRound > QUIET_ROUNDS_MAX) this.#links.delete(peer);
  }

  onProgress(peer: NodeId, direction: 'inbound' | 'outbound'): void {
    let link = this.#links.get(peer);
    if (link === undefined) {
      link = {
        progressRound: 0,
        provenRound: this.#round - 1,
        provenMs: this.#clock.monotonicMs(),
        outboundSurplus: 0,
      };
      this.#links.set(peer, link);
    }
    link.progressRound = this.#round;
    link.outboundSurplus += direction === 'outbound' ? 1 : -1;
  }

  onReply(peer: NodeId, round: number): void {
    const link = this.#links.get(peer);
    if (link === undefined || round <= link.provenRound) return;
    link.provenRound = this.#round;
    link.provenMs = this.#clock.monotonicMs();
    link.outboundSurplus = 0;
  }

  /** The link is gone, and with it what was in flight. */
  forget(peer: NodeId): void {
    this.#links.delete(peer);
  }

  /** Whether the link has moved bulk data in the last rounds. */
  isBusy(peer: NodeId): boolean {
    return this.#links.has(peer);
  }

  isDelayed(peer: NodeId): boolean {
    return (this.#links.get(peer)?.provenRound ?? Infinity) < this.#round;
  }

  get delayed(): ReadonlySet<NodeId> {
    return new Set([...this.#links.keys()].filter((peer) => this.isDelayed(peer)));
  }

  /** Whether a majority of the members, this node included, have answered and are not delayed. */
  hasPromptMajority(members: readonly NodeId[], answers: ReadonlyMap<NodeId, unknown>): boolean {
    const prompt = members.filter((member) => answers.has(member) && !this.isDelayed(member));
    return 2 * (prompt.length + 1) > members.length;
  }

  /**
   * Leaves out the answer of a leader to which this node's messages take longer than a round trip may, if the group has a prompt majority
   * without it. That leader is alive but cannot decide anything in time, so it is replaced once the others find the same.
   */
  withoutFloodedLeader<Answer>(
    leader: NodeId,
    members: readonly NodeId[],
    answers: ReadonlyMap<NodeId, Answer>,
  ): ReadonlyMap<NodeId, Answer> {
    const link = this.#links.get(leader);
    const isFlooded =
      link !== undefined &&
      link.outboundSurplus > 0 &&
      this.#clock.monotonicMs() - link.provenMs > this.#roundTripMsMax;
    if (!isFlooded || !this.hasPromptMajority(members, answers)) return answers;
    return new Map([...answers].filter(([member]) => member !== leader));
  }
}
