/**
 * Lets an idle replica skip heartbeat rounds. A round that had no effects is a fixed point: the same answers would have none again.
 *
 * State: that round, if the last step took nothing else. Invariant: a replica skips for at most `skipMsMax`, so that its `LogClock` can
 * still tell an idle node from a paused one.
 */
import type { Timings } from '@kvorum/common';
import type { ReplicaEffects, ReplicaInput } from './replication-protocol.ts';

type Round = Extract<ReplicaInput, { type: 'heartbeat-round' }>;

export class IdleRounds {
  readonly #skipMsMax: number;
  readonly #isSettled: () => boolean;
  #last: Round | undefined;
  #lastMs = 0;

  /** `isSettled` tells whether the replica has nothing that counts rounds. */
  constructor({ suspicionFactorMax, heartbeatRoundMs }: Timings, isSettled: () => boolean) {
    this.#isSettled = isSettled;
    // One more round of the greatest length still ends before the replica's clock would assume a pause.
    this.#skipMsMax = (suspicionFactorMax - 1) * heartbeatRoundMs;
  }

  onStep(inputs: readonly ReplicaInput[], effects: ReplicaEffects, nowMs: number): void {
    const only = inputs.length === 1 ? inputs[0] : undefined;
    this.#last = only?.type === 'heartbeat-round' && hasNone(effects) && this.#isSettled() ? only : undefined;
    this.#lastMs = nowMs;
  }

  /** An unchanged answer is the same object: see `decodePeerFrame`. */
  repeats({ answers, stalled }: Round, nowMs: number): boolean {
    const last = this.#last;
    if (last?.stalled !== stalled || last.answers.size !== answers.size) return false;
    for (const [from, body] of answers) if (last.answers.get(from) !== body) return false;
    return nowMs - this.#lastMs < this.#skipMsMax;
  }
}

function hasNone({ persist, send, sendAfterPersist, outcomes, events, again }: ReplicaEffects): boolean {
  return (
    persist === undefined && !again && send.length + sendAfterPersist.length + outcomes.length + events.length === 0
  );
}
