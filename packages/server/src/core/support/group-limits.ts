/**
 * Derives the limits of one group's replica from those of its node. Replicas need not agree on them.
 *
 * 1. A limit per group is stated for twelve partitions. With fewer, a group gets several shares of it (`shareOf`), but
 *    no more than the `sharesPerGroupMax` that the node's memory affords.
 * 2. The data groups on a node divide a limit per node equally.
 *
 * Stateless. Each limit is computed when it is read, because a split lowers it. What a replica then holds beyond a
 * limit stays valid, and only keeps more from being admitted.
 */
import type { Limits } from '@kvorum/common';
import { shareOf } from '@kvorum/common/internal';

/** The number of groups that share the limits. */
export interface GroupCounts {
  /** The partitions of the cluster. Infinity for a group that gets a single share, such as the metadata group. */
  readonly partitions: () => number;
  /** The replicas that share the node's memory. */
  readonly hostedGroups: () => number;
}

/** A log keeps at most one entry per this many bytes of its memory, because an entry is more than its payload. */
const BYTES_PER_ENTRY = 512;

export class GroupLimits {
  readonly #limits: Limits;
  readonly #partitions: () => number;
  readonly #hostedGroups: () => number;

  constructor(limits: Limits, { partitions = () => Infinity, hostedGroups = () => 1 }: Partial<GroupCounts> = {}) {
    this.#limits = limits;
    this.#partitions = partitions;
    this.#hostedGroups = hostedGroups;
  }

  /** Applies rule 1 to a limit that is stated for twelve partitions. */
  share(stated: number): number {
    return Math.min(shareOf(stated, this.#partitions()), stated * this.#limits.sharesPerGroupMax);
  }

  /** The shares of all groups together. The metadata group has one. */
  get allShares(): number {
    return 1 + this.share(this.#partitions());
  }

  /** A single leader sends all undecided commands over each of its links, which would drop frames beyond its limit. */
  get pendingBytesMax(): number {
    const { pendingBytesPerGroupMax: stated, peerBacklogBytesMax } = this.#limits;
    return Math.min(this.share(stated), Math.max(stated, peerBacklogBytesMax / 2));
  }

  get pendingCommandsMax(): number {
    return this.share(this.#limits.pendingCommandsPerGroupMax);
  }

  get pendingReadsMax(): number {
    return this.share(this.#limits.pendingReadsPerGroupMax);
  }

  /** The size that ends the reply to a batch of gets. Like a run of pages, it leaves room in its connection. */
  get replyBytesMax(): number {
    const { readBytesPerReplyMax: stated, readBytesPerConnectionMax } = this.#limits;
    return Math.min(this.share(stated), Math.max(stated, readBytesPerConnectionMax / 2));
  }

  get acceptsInFlightMax(): number {
    return this.share(this.#limits.acceptsInFlightMax);
  }

  get retainedBytesMax(): number {
    return Math.min(this.share(this.#limits.retainedBytesMax), this.#tailBytes());
  }

  get retainedEntriesMax(): number {
    return Math.min(this.share(this.#limits.retainedEntriesMax), this.#tailBytes() / BYTES_PER_ENTRY);
  }

  get retainedForSnapshotBytesMax(): number {
    return this.#limits.retainedForSnapshotBytesMax;
  }

  /** The limit of the change ring. `RingBudget` also enforces the node's limit, which it divides by need. */
  get ringBytesMax(): number {
    return this.share(this.#limits.watchHistoryBytesPerGroupMax);
  }

  /** The size of the leader's messages that a lagging follower may hold. */
  get delayedMessageBytesMax(): number {
    return this.#limits.unwrittenBytesPerNodeMax / this.#hostedGroups() / 2;
  }

  /** The memory for reservations. A reservation outlives its request, so the client endpoint does not count it. */
  get reservationBytesMax(): number {
    return this.#limits.pendingBytesPerNodeMax / this.#hostedGroups();
  }

  /** The memory for the log's tail after a compaction. The tail then grows to twice this size. */
  #tailBytes(): number {
    return this.#limits.retainedBytesPerNodeMax / this.#hostedGroups() / 2;
  }
}
