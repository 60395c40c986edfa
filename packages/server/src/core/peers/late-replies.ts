/**
 * Finds the peers that are alive but serve badly, as with packet loss. The failure detector cannot, because it lengthens its rounds until
 * their replies fit. Peers are measured only against each other, so none stands out in a cluster that is slow throughout.
 *
 * 1. A heartbeat reply is _late_ if it takes an election timeout more than twice the time in which a majority replied.
 * 2. Replies wait behind bulk data, and would at any leader. On such a link only a _stall_ is late: nothing at all arrives for that
 *    long, and for twice the silence before the last progress, since a slow link may deliver in regular bursts.
 * 3. A peer is _erratic_ if it was late `LATE_COUNT_MIN` times within `lateReplyRounds`, and `LATE_RATIO` times as often as the median peer.
 *    It stays so while it was late more than twice as often, since the worst links have few, long stalls. For that reason a long stall
 *    also counts twice.
 * 4. That verdict takes seconds. A peer is _doubtful_, and is given no leadership, from its second stall, if it was late more than twice as
 *    often as the median peer.
 *
 * State: the recent rounds, and when each peer was heard and was late. Invariant: the replies that one stall has held up count as one stall, so a single pause
 * or cut makes no peer erratic.
 */
import type { NodeId, Timings } from '@kvorum/common';

const LATE_COUNT_MIN = 5;
const LATE_RATIO = 4;
/** A stall is long if its reply is late by this many election timeouts, as after two retransmissions. */
const LONG_STALL_TIMEOUTS = 3;

interface Round {
  readonly startMs: number;
  readonly asked: readonly NodeId[];
  /** The number of replies that a majority still lacks. */
  missing: number;
  /** A reply after this time is late. */
  dueMs: number;
}

export class LateReplies {
  /** The election timeout that is in force. */
  timeoutMs: number;
  readonly #memoryMs: number;
  readonly #rounds = new Map<number, Round>();
  /** The arrival times of each peer's late replies, oldest first. */
  readonly #lateMs = new Map<NodeId, number[]>();
  readonly #heardMs = new Map<NodeId, number>();
  /** The silence before each link's last progress. */
  readonly #silenceMs = new Map<NodeId, number>();

  constructor({ electionTimeoutMs, heartbeatRoundMs, lateReplyRounds }: Timings) {
    this.timeoutMs = electionTimeoutMs;
    this.#memoryMs = lateReplyRounds * heartbeatRoundMs;
  }

  startRound(round: number, asked: readonly NodeId[], nowMs: number): void {
    const oldestMs = nowMs - this.#memoryMs;
    for (const [earlier, { startMs }] of this.#rounds) {
      if (startMs >= oldestMs) break;
      this.#rounds.delete(earlier);
    }
    for (const [peer, times] of this.#lateMs) {
      while ((times[0] ?? Infinity) < oldestMs) times.shift();
      if (times.length === 0) this.#lateMs.delete(peer);
    }
    this.#rounds.set(round, { startMs: nowMs, asked, missing: Math.ceil(asked.length / 2), dueMs: Infinity });
  }

  onReply(from: NodeId, number: number, isBehindBulk: boolean, nowMs: number): void {
    if (isBehindBulk) this.#checkStall(from, nowMs);
    this.#heardMs.set(from, nowMs);
    const round = this.#rounds.get(number);
    if (round === undefined) return;
    round.missing -= 1;
    if (round.missing === 0) round.dueMs = round.startMs + 2 * (nowMs - round.startMs) + this.timeoutMs;
    if (!isBehindBulk) this.#countIfLate(from, round, nowMs);
  }

  /** Bulk data has moved over the peer's link. */
  onProgress(from: NodeId, nowMs: number): void {
    this.#checkStall(from, nowMs);
    this.#silenceMs.set(from, nowMs - (this.#heardMs.get(from) ?? nowMs));
    this.#heardMs.set(from, nowMs);
  }

  #checkStall(from: NodeId, nowMs: number): void {
    const heardMs = this.#heardMs.get(from) ?? nowMs;
    if (nowMs - heardMs <= Math.max(this.timeoutMs, 2 * (this.#silenceMs.get(from) ?? 0))) return;
    const round = [...this.#rounds.values()].find(({ startMs, asked }) => startMs >= heardMs && asked.includes(from));
    if (round !== undefined) this.#countIfLate(from, round, nowMs);
  }

  #countIfLate(from: NodeId, round: Round, nowMs: number): void {
    if (nowMs <= round.dueMs) return;
    const times = this.#lateMs.get(from) ?? [];
    if (round.startMs < (times.at(-1) ?? -Infinity)) return;
    times.push(nowMs);
    if (nowMs - round.dueMs > LONG_STALL_TIMEOUTS * this.timeoutMs) times.push(nowMs);
    this.#lateMs.set(from, times);
  }

  /** The doubtful peers of rule 4, including `erratic`. */
  doubtful(answers: ReadonlyMap<NodeId, unknown>, erratic: readonly NodeId[]): readonly NodeId[] {
    const repeated = [...this.#lateMs].flatMap(([peer, times]) => (times[0] === times.at(-1) ? [] : peer));
    return this.erratic(answers, [...erratic, ...repeated]);
  }

  /** Returns the erratic peers, judged against those that have answered the last round. `known` is the previous result. */
  erratic(answers: ReadonlyMap<NodeId, unknown>, known: readonly NodeId[]): readonly NodeId[] {
    const countOf = (peer: NodeId): number => this.#lateMs.get(peer)?.length ?? 0;
    const often = [...this.#lateMs.keys()].filter((peer) => known.includes(peer) || countOf(peer) >= LATE_COUNT_MIN);
    if (often.length === 0) return often;
    const counts = [...answers.keys()].map(countOf).sort((a, b) => a - b);
    const median = counts[Math.ceil(counts.length / 2) - 1] ?? Infinity;
    return often.filter((peer) =>
      known.includes(peer) ? countOf(peer) > 2 * median : countOf(peer) >= LATE_RATIO * median,
    );
  }
}
