/**
 * Decides whether a follower may apply its decided entries later. Applying has a fixed cost, so a follower applies many
 * entries together, right after an acknowledgement has left. Heartbeat rounds bound the delay.
 *
 * It applies each entry at once while it has a watch, has just served a local read, or belongs to the metadata group.
 * The same holds while keys are about to expire, because the leader spreads the expiry over many entries to keep turns
 * short.
 *
 * State: whether the replica was an unobserved follower after its last step, the size of the messages whose
 * entries it has left unapplied, and whether those entries are due.
 */
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { ReplicaInput } from '../replication-protocol.ts';

/** What a follower accumulates at most before it applies the entries, while nothing waits for them. */
const APPLIED_TOGETHER = { entries: 32, bytes: 64 * 1024 };

export class BatchedApply<T extends LogTypes> {
  readonly #log: ReplicatedLog<T>;
  readonly #isAwaited: () => boolean;
  #wasUnobservedFollower = false;
  #unappliedBytes = 0;
  #isBatchFull = false;
  #mustApply = false;

  /** `isAwaited` tells whether anything on this node waits for the replica to apply entries. */
  constructor(log: ReplicatedLog<T>, isAwaited: () => boolean) {
    this.#log = log;
    this.#isAwaited = isAwaited;
  }

  onStepEnd(): void {
    this.#wasUnobservedFollower = this.#isUnobservedFollower();
  }

  #isUnobservedFollower(): boolean {
    return this.#log.isFollowing === true && !this.#isAwaited();
  }

  /** Counts the inputs of a step, and returns whether the step may leave its decided entries unapplied. */
  defersApply(inputs: readonly ReplicaInput[], appliedIndex: number): boolean {
    if (!this.#wasUnobservedFollower || this.#mustApply) return false;
    for (const input of inputs) {
      if (input.type === 'message') this.#unappliedBytes += input.body.length;
      else if (input.type !== 'persisted') return false;
    }
    const entries = this.#log.applicableIndex - appliedIndex;
    this.#isBatchFull = entries >= APPLIED_TOGETHER.entries || this.#unappliedBytes >= APPLIED_TOGETHER.bytes;
    return this.#isUnobservedFollower();
  }

  /** Whether the deferred entries are due. The node ends their deferral after the replica's next sync. */
  get isBatchFull(): boolean {
    return this.#isBatchFull;
  }

  /** Has the next step apply the entries. */
  endApplyDeferral(): void {
    this.#mustApply = true;
  }

  onApplied(): void {
    this.#unappliedBytes = 0;
    this.#isBatchFull = false;
    this.#mustApply = false;
  }
}
