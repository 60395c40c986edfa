/**
 * Finds the peers that are alive but serve badly, as with packet loss. The failure detector cannot, because it
 * lengthens its rounds until their replies fit. Peers are measured only against each other, so none stands out in a
 * cluster that is slow throughout.
 *
 * 1. A heartbeat reply is _late_ if it takes an election timeout more than twice the time in which a majority replied.
 * 2. Replies wait behind bulk data, and would at any leader. On such a link only a _stall_ is late: nothing at all
 *    arrives for that long, and for twice the silence before the last progress, since a slow link may deliver in
 *    bursts.
 * 3. A peer _stands out_ while it was late more than twice as often as the median peer, within `lateReplyRounds`. From
 *    its second stall, that keeps it on probation.
 * 4. It becomes _erratic_ when it was late `LATE_COUNT_MIN` times, and `LATE_RATIO` times as often as the median peer,
 *    and stays so while it stands out. The worst links have few, long stalls, so a long stall counts twice.
 *
 * State: the recent rounds. Invariant: the replies that one stall has held up count as one stall, so a single pause or
 * cut makes no peer erratic.
 */
import type { Timings } from '@kvorum/common';
import type { PeerHealth } from './peer-health.ts';

const LATE_COUNT_MIN = 5;
const LATE_RATIO = 4;
/** A stall is long if its reply is late by this many election timeouts, as after two retransmissions. */
const LONG_STALL_TIMEOUTS = 3;

interface Round {
  readonly startMs: number;
  readonly asked: readonly PeerHealth[];
  /** The number of replies that a majority still lacks. */
  missingReplies: number;
  /** A reply after this time is late. */
  dueMs: number;
}

export class LateReplies {
  /** The election timeout that is in force. */
  timeoutMs: number;
  readonly #memoryMs: number;
  readonly #rounds = new Map<number, Round>();

  constructor({ electionTimeoutMs, heartbeatRoundMs, lateReplyRounds }: Timings) {
    this.timeoutMs = electionTimeoutMs;
    this.#memoryMs = lateReplyRounds * heartbeatRoundMs;
  }

  startRound(round: number, asked: readonly PeerHealth[], nowMs: number): void {
    const oldestMs = nowMs - this.#memoryMs;
    for (const [earlier, { startMs }] of this.#rounds) {
      if (startMs >= oldestMs) break;
      this.#rounds.delete(earlier);
    }
    this.#rounds.set(round, { startMs: nowMs, asked, missingReplies: Math.ceil(asked.length / 2), dueMs: Infinity });
  }

  /** The caller updates `heardMs` afterwards, here and for `onProgress`. */
  onReply(peer: PeerHealth, roundNumber: number, nowMs: number): void {
    if (peer.backlog.isBusy) this.#checkStall(peer, nowMs);
    const round = this.#rounds.get(roundNumber);
    if (round === undefined) return;
    const roundTripMs = nowMs - round.startMs;
    peer.fastestReplyMs = Math.min(peer.fastestReplyMs, roundTripMs);
    round.missingReplies -= 1;
    if (round.missingReplies === 0) round.dueMs = round.startMs + 2 * roundTripMs + this.timeoutMs;
    if (!peer.backlog.isBusy) this.#countIfLate(peer, round, nowMs);
  }

  /** Bulk data has moved over the peer's link. */
  onProgress(peer: PeerHealth, nowMs: number): void {
    this.#checkStall(peer, nowMs);
    peer.burstGapMs = nowMs - (peer.heardMs ?? nowMs);
  }

  /** Applies rules 3 and 4 to a peer. `answering` are the peers that have answered the last round. */
  compare(peer: PeerHealth, answering: readonly PeerHealth[], nowMs: number): void {
    const count = this.#recentLateCount(peer, nowMs);
    if (count === 0 && !peer.isErratic) return;
    const counts = answering.map((other) => this.#recentLateCount(other, nowMs));
    counts.sort((a, b) => a - b);
    const median = counts[Math.ceil(counts.length / 2) - 1] ?? Infinity;
    const standsOut = count > 2 * median;
    const hasStalledTwice = peer.lateMs[0] !== peer.lateMs.at(-1);
    if (standsOut && hasStalledTwice) peer.probation.onDoubt(nowMs);
    if (peer.isErratic) peer.isErratic = standsOut;
    else peer.isErratic = count >= Math.max(LATE_COUNT_MIN, LATE_RATIO * median);
  }

  /** Drops the peer's old late replies, and counts the others. */
  #recentLateCount({ lateMs }: PeerHealth, nowMs: number): number {
    while ((lateMs[0] ?? Infinity) < nowMs - this.#memoryMs) lateMs.shift();
    return lateMs.length;
  }

  #checkStall(peer: PeerHealth, nowMs: number): void {
    const { heardMs = nowMs, burstGapMs } = peer;
    if (nowMs - heardMs <= Math.max(this.timeoutMs, 2 * burstGapMs)) return;
    const round = [...this.#rounds.values()].find(({ startMs, asked }) => startMs >= heardMs && asked.includes(peer));
    if (round !== undefined) this.#countIfLate(peer, round, nowMs);
  }

  #countIfLate(peer: PeerHealth, round: Round, nowMs: number): void {
    const { lateMs } = peer;
    if (nowMs <= round.dueMs) return;
    const isStallCounted = round.startMs < (lateMs.at(-1) ?? -Infinity);
    if (isStallCounted) return;
    peer.isFarAway = round.startMs + 2 * peer.fastestReplyMs > round.dueMs;
    lateMs.push(nowMs);
    const countsTwice = nowMs - round.dueMs > LONG_STALL_TIMEOUTS * this.timeoutMs;
    if (countsTwice) lateMs.push(nowMs);
  }
}
