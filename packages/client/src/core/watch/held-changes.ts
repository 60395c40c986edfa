/**
 * Holds back the changes of a large transaction until its last revision has arrived, so that they enter a watch as one run.
 *
 * State: the held changes of each group. Invariants: a group's deliveries have no gaps; at most `bytesMax` stay held, and a transaction
 * that exceeds that is delivered in pieces.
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

interface Held {
  readonly from: Version;
  readonly changes: Change[];
  readonly commit: LargeCommit;
}

export class HeldChanges {
  readonly #bytesMax: number;
  readonly #groups = new Map<GroupId, Held>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  /** Takes what has arrived, and returns what may be delivered now. */
  pass(group: GroupId, arrived: Delivery): Delivery {
    const held = this.#groups.get(group);
    if (held === undefined && arrived.largeCommits === undefined) return arrived;
    const { from } = held ?? arrived;
    const changes = held?.changes ?? [];
    const largeCommits = [...(held ? [held.commit] : []), ...(arrived.largeCommits ?? [])];
    for (const change of arrived.changes) {
      changes.push(change);
      this.#bytes += bytesOf(change);
    }
    const commit = this.#bytes > this.#bytesMax ? undefined : largeCommits.find(({ last }) => last > arrived.to);
    const to = commit === undefined ? arrived.to : Math.max(from, commit.first - 1);
    const firstHeld = changes.findIndex(({ revision }) => revision > to);
    const ready = changes.splice(0, firstHeld < 0 ? changes.length : firstHeld);
    for (const change of ready) this.#bytes -= bytesOf(change);
    if (commit === undefined) this.#groups.delete(group);
    else this.#groups.set(group, { from: to, changes, commit });
    return { from, to, changes: ready, largeCommits };
  }

  clear(): void {
    this.#groups.clear();
    this.#bytes = 0;
  }
}
