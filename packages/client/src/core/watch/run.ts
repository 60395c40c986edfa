/**
 * A run is a list of changes of one group that entered a watch together: a part of a stream, or a page of the state. It
 * refers to the list that all watchers of a subscription share. An item is made only when it is taken, and its cursor
 * only when that is read.
 *
 * Stateless, apart from the run's next index.
 */
import type { Change, GroupId, Version } from '@kvorum/common';
import type { LargeCommit } from '@kvorum/common/internal';
import { keyAfter } from '@kvorum/common/internal';
import type { GroupPosition, Load } from './cursor.ts';
import type { Trail } from './journal.ts';

export interface Run {
  readonly type: 'run';
  readonly group: GroupId;
  readonly changes: readonly Change[];
  readonly largeCommits: readonly LargeCommit[] | undefined;
  readonly isState: boolean;
  /**
   * True if the cursors depend only on the subscription, so that all its watchers with this flag have the same items.
   */
  readonly isCommon: boolean;
  /** The position of the watch before the run. */
  readonly before: Trail;
  /** The position of the group after the run. */
  readonly revision: Version;
  readonly skip: number;
  readonly load: Load | undefined;
  /** The index of the first change that has not been taken. */
  next: number;
}

export class ChangeItem {
  readonly type = 'change';
  readonly change: Change;
  readonly index: number;
  readonly #run: Run;

  constructor(run: Run, index: number) {
    this.change = run.changes[index] as Change;
    this.#run = run;
    this.index = index;
  }

  get group(): GroupId {
    return this.#run.group;
  }

  /** The list that has this change, if other watchers of that list have an identical item. */
  get commonList(): readonly Change[] | undefined {
    return this.#run.isCommon ? this.#run.changes : undefined;
  }

  /** True for a key of the state, which is a put with the key's version as its revision. */
  get isState(): boolean {
    return this.#run.isState;
  }

  /** True if the group's next change has the same revision, or lies within the same large commit. */
  get hasMore(): boolean {
    const { isState, changes, largeCommits } = this.#run;
    if (isState) return false;
    const own = this.change.revision;
    // A run ends within a large commit only if a change of the following revision is held back.
    const revision = changes[this.index + 1]?.revision ?? this.#run.revision + 1;
    return revision === own || (largeCommits !== undefined && areInOneCommit(largeCommits, own, revision));
  }

  /** The position after this item. */
  get trail(): Trail {
    return this.#run.before.with(this.#position());
  }

  #position(): GroupPosition {
    const { group, changes, isState, revision, skip, load } = this.#run;
    if (isState) return { group, revision, skip, load: load && { ...load, next: keyAfter(this.change.key) } };
    if (this.index === changes.length - 1) return { group, revision, skip, load };
    const own = this.change.revision;
    if (changes[this.index + 1]?.revision !== own) return { group, revision: own, skip: 0, load };
    let first = this.index;
    while (first > 0 && changes[first - 1]?.revision === own) first -= 1;
    return { group, revision: own - 1, skip: this.index - first + 1, load };
  }
}

function areInOneCommit(commits: readonly LargeCommit[], earlier: Version, later: Version): boolean {
  return commits.some(({ first, last }) => first <= earlier && later <= last);
}
