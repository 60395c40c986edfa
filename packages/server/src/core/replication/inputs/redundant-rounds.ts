/**
 * Lets a replica skip heartbeat rounds that would change nothing. With many partitions, rounds would otherwise be a
 * quarter of all steps.
 *
 * 1. Idle: a round without effects is a fixed point, so the same answers would have none again. Reads, such as
 *    those that prove a watch fresh, leave that fixed point only until they are confirmed.
 * 2. Busy: a replica that has decided several entries since the last round has nothing to repair, if its members vote
 *    as before. One is not enough: the last decision of a burst comes a round late, and the follower must then apply.
 *
 * State: the last round that was stepped, until something disturbs the group. Invariants: a replica skips for at most
 * `idleMsMax` after a step, so that its `LogClock` can tell an idle node from a paused one; a busy one for
 * `BUSY_ROUNDS_MAX`, so that its leader finds a stalled follower.
 */
import type { NodeId, Timings } from '@kvorum/common';
import type { ReplicaEffects, ReplicaInput } from '../replication-protocol.ts';

type Round = Extract<ReplicaInput, { type: 'heartbeat-round' }>;

const BUSY_ROUNDS_MAX = 4;

export interface RoundsHost {
  /** Whether the replica has nothing that counts rounds, apart from entries in flight. */
  isSteady(): boolean;
  /** Whether it has no entries in flight either. */
  isIdle(): boolean;
  decidedIndex(): number;
  hasSameVote(from: NodeId, body: Uint8Array): boolean;
}

export class RedundantRounds {
  readonly #idleMsMax: number;
  readonly #host: RoundsHost;
  #last: Round | undefined;
  /** The time until which rule 1 applies to the last stepped round. */
  #idleUntilMs = 0;
  /** Whether a step since that round has left something in flight. */
  #isInterrupted = false;
  #busyRoundsLeft = 0;
  #stepMs = 0;
  /** The decided index at the last round, whether that was stepped or skipped. */
  #decidedIndex = 0;

  constructor({ suspicionFactorMax, heartbeatRoundMs }: Timings, host: RoundsHost) {
    this.#host = host;
    // One more round of the greatest length still ends before the replica's clock would assume a pause.
    this.#idleMsMax = (suspicionFactorMax - 1) * heartbeatRoundMs;
  }

  onStep(inputs: readonly ReplicaInput[], effects: ReplicaEffects, nowMs: number): void {
    this.#stepMs = nowMs;
    if (nowMs < this.#idleUntilMs && this.#leavesLogUnchanged(inputs, effects)) {
      this.#isInterrupted = !this.#host.isIdle();
      return;
    }
    this.endIdlePeriod();
    for (const input of inputs) {
      if (input.type === 'heartbeat-news') this.#last = undefined;
      if (input.type !== 'heartbeat-round') continue;
      this.#last = input;
      this.#busyRoundsLeft = BUSY_ROUNDS_MAX;
      this.#decidedIndex = this.#host.decidedIndex();
      if (inputs.length === 1 && hasNone(effects) && this.#host.isIdle()) this.#idleUntilMs = this.#endOfPeriod(nowMs);
    }
    for (const { type } of effects.events) if (type !== 'applied') this.#last = undefined;
  }

  /** Has the next round stepped, unless rule 2 applies. */
  endIdlePeriod(): void {
    this.#idleUntilMs = 0;
    this.#isInterrupted = false;
  }

  #leavesLogUnchanged(inputs: readonly ReplicaInput[], { persist, events }: ReplicaEffects): boolean {
    if (persist !== undefined || events.length > 0 || this.#host.decidedIndex() !== this.#decidedIndex) return false;
    return inputs.every(({ type }) => type === 'request' || type === 'message');
  }

  /** The idle replicas of a node share their periods, so that one turn steps them all. */
  #endOfPeriod(nowMs: number): number {
    return nowMs - (nowMs % this.#idleMsMax) + this.#idleMsMax;
  }

  /** Whether rule 1 applies to a repetition of the last round. */
  isIdleAt(nowMs: number): boolean {
    return nowMs < this.#idleUntilMs && !this.#isInterrupted;
  }

  /** Returns false if the round needs a step. */
  trySkip({ answers, stalled, unwanted }: Round, nowMs: number): boolean {
    const last = this.#last;
    if (last?.stalled !== stalled || last.unwanted !== unwanted || last.answers.size !== answers.size) return false;
    if (this.isIdleAt(nowMs)) return hasSameAnswers(last, answers);
    const decidedIndex = this.#host.decidedIndex();
    const isRecent = nowMs - this.#stepMs < this.#idleMsMax;
    const isBusy = decidedIndex > this.#decidedIndex + 1;
    if (!isRecent || !isBusy || this.#busyRoundsLeft === 0 || !this.#host.isSteady()) return false;
    for (const [from, body] of answers)
      if (!last.answers.has(from) || !this.#host.hasSameVote(from, body)) return false;
    this.#decidedIndex = decidedIndex;
    this.#busyRoundsLeft -= 1;
    return true;
  }
}

/** An unchanged answer is the same object: see `decodePeerFrame`. */
function hasSameAnswers(last: Round, answers: Round['answers']): boolean {
  for (const [from, body] of answers) if (last.answers.get(from) !== body) return false;
  return true;
}

function hasNone({ persist, send, sendAfterPersist, outcomes, events, again }: ReplicaEffects): boolean {
  return (
    persist === undefined && !again && send.length + sendAfterPersist.length + outcomes.length + events.length === 0
  );
}
