/** The tables of a group with a log, as commands and queries see them. */
import type { GroupId } from '@kvorum/common';
import type { BackupTable } from './backup-table.ts';
import type { DiscardTable } from './attachments/discard-table.ts';
import type { Overdue, OverdueTable } from './overdue.ts';
import type { GroupHistory } from './history/group-history.ts';
import type { ResultTable } from './idempotency/result-table.ts';
import type { IndexReader, IndexTable } from './indexes/index-table.ts';
import type { CommitRecord, DecisionTable } from './intents/decision-table.ts';
import type { Intent } from './intents/intent-record.ts';
import type { IntentTable } from './intents/intent-table.ts';
import type { LargeCommitTable } from './intents/large-commit-table.ts';
import type { Invariants } from './invariants.ts';
import type { KeyTable } from './key-value/key-table.ts';
import type { Keyspace } from './keyspace.ts';
import type { LeaseTable } from './leases/lease-table.ts';
import type { PurgeTable } from './purge-table.ts';
import type { UsageTable } from './usage/usage-table.ts';

export interface Tables {
  readonly group: GroupId;
  readonly invariants: Invariants;
  /**
   * True only while the group has no TTL, lease, idempotency result, intent, index or sweep, and the tables of those
   * have nothing to flush. Plain puts and reads then skip these tables. It changes no result, so replicas may differ.
   */
  readonly isPlain: boolean;
  readonly keys: Keyspace;
  readonly leases: LeaseTable;
  readonly results: ResultTable;
  readonly intents: IntentTable;
  readonly decisions: DecisionTable;
  readonly history: GroupHistory;
  readonly overdue: OverdueTable;
  readonly purges: PurgeTable;
  readonly usage: UsageTable;
  readonly largeCommits: LargeCommitTable;
  readonly backups: BackupTable;
  readonly discards: DiscardTable;
  readonly indexes: IndexTable;
}

/** A copy of the tables for a cluster snapshot, which later entries do not change. */
export interface PinnedTables {
  readonly group: GroupId;
  readonly keys: KeyTable;
  readonly intents: readonly Intent[];
  readonly commits: readonly (CommitRecord & { readonly home: GroupId })[];
  readonly overdue: Overdue | undefined;
  readonly indexes: IndexReader & { readonly unflushedBytes: number };
  readonly isRestoring: boolean;
}
