/**
 * Delays the changes of a large transaction until its last revision has arrived, so that they enter a watch as one
 * run.
 *
 * State: the delayed changes of each group. Invariants: a group's deliveries have no gaps; a client's watchers together
 * stay within one budget, and a transaction that exceeds it is delivered in pieces. The newest revision stays delayed
 * even then, so a change follows every piece but the last.
 */
import type { Change, GroupId, Version } from '@kvorum/common';
import type { LargeCommit } from '@kvorum/common/internal';
import { bytesOf } from './watch-buffer.ts';

/** All changes in (from, to], and the large transactions among them. */
export interface Delivery {
  readonly from: Version;
  readonly to: Version;
  readonly changes: readonly Change[];
  readonly largeCommits: readonly LargeCommit[] | undefined;
}

interface Delayed {
  readonly from: Version;
  readonly changes: Change[];
  readonly commit: LargeCommit;
}

/** The bytes that the watchers of one client may still delay. */
export interface DelayBudget {
  bytesLeft: number;
}

export class DelayedChanges {
  readonly #budget: DelayBudget;
  readonly #groups = new Map<GroupId, Delayed>();
  #bytes = 0;

  constructor(budget: DelayBudget) {
    this.#budget = budget;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  /** Takes what has arrived, and returns what may be delivered now. */
  pass(group: GroupId, arrived: Delivery): Delivery {
    const delayed = this.#groups.get(group);
    if (delayed === undefined && arrived.largeCommits === undefined) return arrived;
    const { from } = delayed ?? arrived;
    const changes = delayed?.changes ?? [];
    const largeCommits = [...(delayed ? [delayed.commit] : []), ...(arrived.largeCommits ?? [])];
    for (const change of arrived.changes) {
      changes.push(change);
      this.#charge(bytesOf(change));
    }
    const commit = largeCommits.find(({ last }) => last > arrived.to);
    const pieceEnd = this.#budget.bytesLeft < 0 ? (changes.at(-1)?.revision ?? 0) - 1 : from;
    const to = commit === undefined ? arrived.to : Math.max(from, commit.first - 1, pieceEnd);
    const firstDelayed = changes.findIndex(({ revision }) => revision > to);
    const ready = changes.splice(0, firstDelayed < 0 ? changes.length : firstDelayed);
    this.#release(ready);
    if (commit === undefined) this.#groups.delete(group);
    else this.#groups.set(group, { from: to, changes, commit });
    return { from, to, changes: ready, largeCommits };
  }

  clear(): void {
    for (const { changes } of this.#groups.values()) this.#release(changes);
    this.#groups.clear();
  }

  #release(changes: readonly Change[]): void {
    for (const change of changes) this.#charge(-bytesOf(change));
  }

  #charge(bytes: number): void {
    this.#bytes += bytes;
    this.#budget.bytesLeft -= bytes;
  }
}
