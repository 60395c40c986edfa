/**
 * Settles the transactions across partitions that were open when the nodes stopped. Stateless.
 *
 * 1. An intent with a commit record at its home is applied.
 * 2. An intent without one was never committed, if its group and its home are both complete.
 * 3. Any other intent is in doubt: its home may lag, or may have dropped the record while this replica lagged.
 * 4. A commit record beyond its participant's revision belongs to a torn transaction, whose prepare never arrived.
 */
import type { GroupId, Version } from '@kvorum/common';
import { applyCommitted } from '../../core/features/snapshots/pinned-group.ts';
import type { ReplayedGroup } from './replayed-group.ts';

/** The part of a transaction in one group. */
export interface Branch {
  readonly group: GroupId;
  readonly home: GroupId;
  /** The revision of its prepare in `group`. */
  readonly revision: Version;
}

export interface DoubtfulWrite extends Branch {
  readonly operation: 'put' | 'delete' | 'touch';
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly ttlMs: number | undefined;
}

export interface Settlement {
  readonly inDoubt: readonly DoubtfulWrite[];
  readonly torn: readonly Branch[];
}

export function settleTransactions(groups: ReadonlyMap<GroupId, ReplayedGroup>): Settlement {
  const records = [...groups.values()].flatMap(({ tables }) => tables.commits);
  const committed = new Map(records.map((commit) => [nameOf(commit), commit]));
  const commits = [...committed.values()];
  const inDoubt: DoubtfulWrite[] = [];
  for (const replayed of groups.values()) {
    // A child that is taken from its ancestor has that group's intents.
    const { group } = replayed.tables;
    applyCommitted(replayed.tables, commits);
    for (const { home, revision, writes } of replayed.tables.intents) {
      const branch = { group, home, revision };
      if (committed.has(nameOf(branch)) || (replayed.isComplete && groups.get(home)?.isComplete === true)) continue;
      for (const { key, record } of writes.filter((write) => replayed.holds(write.key))) {
        const value = record?.version === revision ? record.value : undefined;
        const operation = record === undefined ? 'delete' : value === undefined ? 'touch' : 'put';
        inDoubt.push({ ...branch, operation, key, value, ttlMs: record && replayed.remainingMs(record) });
      }
    }
  }
  const torn = commits
    .filter(({ group, revision }) => revision > (groups.get(group)?.revision ?? 0))
    .map(({ group, home, revision }) => ({ group, home, revision }));
  return { inDoubt, torn };
}

function nameOf({ group, home, revision }: Branch): string {
  return `${group} ${home} ${revision}`;
}
