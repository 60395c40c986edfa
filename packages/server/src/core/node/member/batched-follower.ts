/**
 * Lets a single leader send its entries to one follower in batches. A majority does not need that follower, and each
 * frame costs CPU time at both ends and a sync (the "thrifty" variant, see read-rounds.ts).
 *
 * 1. A follower becomes the batched one when it has not acknowledged a decided entry, unless the batched one lacks an
 *    entry of that group too.
 * 2. Its entries wait until `BATCH_MS` after the last batch. The first write after a pause thus goes to all at once.
 * 3. Entries do not wait if their frame exceeds `BATCH_BYTES`, if their group has no up-to-date majority without the
 *    follower, or if the follower awaits decisions (decision-requests.ts). Any other message takes them along.
 *
 * For example, n2 acknowledges each write while n3 is batched. If n2 stalls, one write waits for the next batch. n3
 * then decides that write, and n2 is batched from then on. A batch also overtakes an n2 that is merely slower than n3.
 *
 * State: the follower, the end of its last batch, and the timer of the next. Invariant: a batch only delays messages,
 * as the network could, and by `BATCH_MS` at most.
 */
import type { CancelTimer, Clock, NodeId } from '@kvorum/common';
import { majorityOf } from '@kvorum/consensus';
import type { GroupReplica } from '../../replication/group-replica.ts';

const BATCH_MS = 10;
const BATCH_BYTES = 64 * 1024;

type LedGroup = Pick<GroupReplica, 'leader' | 'log' | 'members'>;

export class BatchedFollower {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly #sendBatch: () => void;
  #follower: NodeId = 0;
  #sentMs = -Infinity;
  #cancelTimer: CancelTimer | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>, sendBatch: () => void) {
    this.#clock = clock;
    this.#sendBatch = sendBatch;
  }

  /** Applies rule 1 after a step of a leader. Returns the batched follower, or 0 if this group needs it (rule 3). */
  chooseFor({ leader, log, members }: LedGroup): NodeId {
    const isBehind = (member: NodeId): boolean =>
      member !== leader && (log.acceptedIndexOf?.(member) ?? 0) < log.decidedIndex;
    const staysBatched = members.includes(this.#follower) && isBehind(this.#follower);
    if (!staysBatched) this.#follower = members.find(isBehind) ?? this.#follower;
    const upToDate = members.filter((member) => member !== this.#follower && !isBehind(member));
    return upToDate.length >= majorityOf(members.length) ? this.#follower : 0;
  }

  /** Returns whether the follower's frame, which has grown to `bytes`, waits for the next batch (rules 2 and 3). */
  mayDelay(bytes: number): boolean {
    const leftMs = this.#sentMs + BATCH_MS - this.#clock.monotonicMs();
    if (leftMs <= 0 || bytes > BATCH_BYTES) {
      this.#endBatch();
      return false;
    }
    this.#cancelTimer ??= this.#clock.setTimer(leftMs, () => this.#endBatch());
    return true;
  }

  #endBatch(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#sentMs = this.#clock.monotonicMs();
    this.#sendBatch();
  }

  stop(): void {
    this.#cancelTimer?.();
  }
}
