/**
 * Lets a single leader send its entries to one follower in batches. A majority does not need that follower, the
 * _spare_, and each frame costs CPU time at both ends and a sync (the "thrifty" variant, see read-rounds.ts).
 *
 * 1. A follower becomes the spare when it has not acknowledged a decided entry, unless the spare lacks one too.
 * 2. The spare gets entries at most every `BATCH_MS`, so the first write after a pause goes to all followers at once.
 * 3. A batch leaves at once if it exceeds `BATCH_BYTES`, or if its group has no up-to-date majority without the spare.
 *
 * For example, n2 acknowledges each write while n3 is the spare. If n2 stalls, one write waits for the next batch. n3
 * then decides that write, and n2 becomes the spare. A batch also overtakes an n2 that is merely slower than n3.
 *
 * State: the spare, when it last got entries, and the timer of its next batch. Invariant: a batch only delays messages,
 * as the network could, and by `BATCH_MS` at most.
 */
import type { CancelTimer, Clock, NodeId } from '@kvorum/common';
import { majorityOf } from '@kvorum/consensus';
import type { GroupReplica } from '../../replication/group-replica.ts';

const BATCH_MS = 10;
const BATCH_BYTES = 64 * 1024;

type LedGroup = Pick<GroupReplica, 'leader' | 'log' | 'members'>;

export class SpareFollower {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly #sendBatch: () => void;
  #spare: NodeId = 0;
  #sentMs = -Infinity;
  #cancelTimer: CancelTimer | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>, sendBatch: () => void) {
    this.#clock = clock;
    this.#sendBatch = sendBatch;
  }

  /** Applies rule 1 after a step of a leader. Returns the spare, or 0 if this group cannot do without it (rule 3). */
  chooseFor({ leader, log, members }: LedGroup): NodeId {
    if (log === undefined) return 0;
    const isBehind = (member: NodeId): boolean =>
      member !== leader && (log.acceptedIndexOf?.(member) ?? 0) < log.decidedIndex;
    const staysSpare = members.includes(this.#spare) && isBehind(this.#spare);
    if (!staysSpare) this.#spare = members.find(isBehind) ?? this.#spare;
    const upToDate = members.filter((member) => member !== this.#spare && !isBehind(member));
    return upToDate.length >= majorityOf(members.length) ? this.#spare : 0;
  }

  /** Returns whether the spare's frame, which has grown to `bytes`, waits for the next batch (rules 2 and 3). */
  holds(bytes: number): boolean {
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
