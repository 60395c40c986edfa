/**
 * The revisions of a group's latest large transactions, by which a watch delivers each as one.
 *
 * State: one record with the commits, ordered by their last revisions. Invariant: a commit is known before any of its
 * parts is applied.
 *
 * Stored form (side record 18, from cluster version 5): a list with the first and last revision of each of the latest
 * 1,024 large transactions.
 */
import type { Version } from '@kvorum/common';
import type { LargeCommit } from '@kvorum/common/internal';
import { LARGE_COMMITS_MAX, readLargeCommits, writeLargeCommits } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { SIDE_RECORD, sideKinds, SingleRecord } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import type { Intent } from './intent-record.ts';

const largeCommitsRecord: RecordKind<readonly LargeCommit[]> = {
  prefix: [SIDE_RECORD, sideKinds.largeCommits],
  what: (group) => `the large commits of group ${group}`,
  write: writeLargeCommits,
  read: readLargeCommits,
};

export class LargeCommitTable implements Table {
  readonly #record: SingleRecord<readonly LargeCommit[]>;

  constructor(place: GroupStorage) {
    this.#record = new SingleRecord<readonly LargeCommit[]>(place, largeCommitsRecord, []);
  }

  /** The commits that end above `from` and begin at or below `to`; undefined if there are none. */
  overlapping(from: Version, to: Version): readonly LargeCommit[] | undefined {
    const commits = this.#record.value;
    if ((commits.at(-1)?.last ?? 0) <= from) return undefined;
    const found = commits.filter(({ first, last }) => last > from && first <= to);
    return found.length > 0 ? found : undefined;
  }

  /**
   * Records the transaction of a committed part, unless it is known. Its other parts are the open ones with the same
   * base.
   */
  add(part: Intent, open: Iterable<Intent>): void {
    if (this.overlapping(part.revision - 1, part.revision) !== undefined) return;
    const revisions = [part, ...open]
      .filter(({ isPart, base, writes }) => isPart && base === part.base && writes.length > 0)
      .map(({ revision }) => revision);
    const commit = { first: Math.min(...revisions), last: Math.max(...revisions) };
    if (part.writes.length === 0 || commit.first === commit.last) return;
    this.#record.set([...this.#record.value, commit].sort((a, b) => a.last - b.last).slice(-LARGE_COMMITS_MAX));
  }

  startFlush(): Flush {
    return this.#record.startFlush();
  }
}
