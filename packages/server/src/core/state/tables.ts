/**
 * The tables of a group with a log, as commands and queries see them.
 *
 * To add a table, give its records a kind in side-records.ts, store them with `SideRecords` or `SingleRecord`, and list
 * the table in `loadTables`. A kind that is not read when the table loads also belongs in `readOnDemand`, and needs
 * `checkRecord`. record-fates.ts says where a split puts each kind.
 */
import type { GroupId, Logger, Metrics } from '@kvorum/common';
import { DiscardTable } from './attachments/discard-table.ts';
import { BackupTable } from './backup-table.ts';
import type { ChangeSink } from './change-sink.ts';
import { unwatched } from './change-sink.ts';
import { GroupHistory } from './history/group-history.ts';
import { HistoryAudit } from './history/history-audit.ts';
import { PreviousValues } from './history/previous-values.ts';
import { ResultTable } from './idempotency/result-table.ts';
import type { IndexReader } from './indexes/index-table.ts';
import { IndexTable } from './indexes/index-table.ts';
import type { CommitRecord } from './intents/decision-table.ts';
import { DecisionTable } from './intents/decision-table.ts';
import type { Intent } from './intents/intent-record.ts';
import { IntentTable } from './intents/intent-table.ts';
import { LargeCommitTable } from './intents/large-commit-table.ts';
import type { Audited } from './invariants.ts';
import { Invariants } from './invariants.ts';
import { KeyTable } from './key-value/key-table.ts';
import type { RecordCache } from './key-value/record-cache.ts';
import { Keyspace } from './keyspace.ts';
import { LeaseTable } from './leases/lease-table.ts';
import type { Overdue } from './overdue.ts';
import { OverdueTable } from './overdue.ts';
import { PurgeTable } from './purge-table.ts';
import type { GroupStorage } from './side-records.ts';
import type { Table } from './state-machine.ts';
import { storedCounts } from './stored-counts.ts';
import { UsageTable } from './usage/usage-table.ts';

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

export interface MachineOptions {
  readonly cache: RecordCache;
  readonly metrics: Metrics;
  readonly changes?: ChangeSink | undefined;
  /** Takes the violations of invariants. */
  readonly logger?: Logger | undefined;
}

export interface LoadedTables extends Tables {
  /** Set at the start of an entry, and cleared by any command but a plain put. */
  isPlain: boolean;
  /**
   * All tables, in the order of their storage keys. They also expire in that order: leases before timers, so that no
   * lock waits behind a backlog of keys.
   */
  readonly all: readonly Table[];
  /** The tables that are skipped while `isPlain`, and the others. */
  readonly optional: readonly Table[];
  readonly basic: readonly Table[];
  /** The tables that can have deadlines. */
  readonly timed: readonly Table[];
  readonly audited: readonly Audited[];
}

export function loadTables(
  place: GroupStorage,
  { cache, metrics, changes = unwatched }: MachineOptions,
  invariants = new Invariants(place.group, metrics),
): LoadedTables {
  const intents = new IntentTable(place);
  const table = new KeyTable(place, cache);
  const previous = new PreviousValues(place, table);
  const history = new GroupHistory(place, previous);
  const indexes = new IndexTable(place, cache);
  const keys = new Keyspace(place, table, metrics, changes, {
    intents,
    history: history.recorder,
    indexes,
    invariants,
  });
  const leases = new LeaseTable(place, keys, metrics, intents, invariants);
  const decisions = new DecisionTable(place);
  const results = new ResultTable(place);
  const overdue = new OverdueTable(place, keys.timers, leases, intents);
  const discards = new DiscardTable(place, keys);
  const purges = new PurgeTable(place, {
    group: place.group,
    counts: storedCounts(place),
    history: history.table,
    results,
    intents,
    keys,
    discards,
  });
  const usage = new UsageTable(place, table, intents);
  const largeCommits = new LargeCommitTable(place);
  const backups = new BackupTable(place);
  const all: Table[] = [
    keys.table,
    keys.restore,
    keys.leased,
    leases,
    keys.timers,
    results,
    intents,
    decisions,
    history.table,
    overdue,
    purges,
    previous,
    usage,
    largeCommits,
    backups,
    discards,
    indexes,
  ];
  const optional: Table[] = [leases, keys.timers, results, intents, decisions, purges, discards, indexes];
  const basic = all.filter((table) => !optional.includes(table));
  const timed = all.filter((table) => 'expire' in table);
  const audited = [intents, leases, new HistoryAudit(history.table, (revision) => intents.has(revision))];
  return {
    group: place.group,
    invariants,
    isPlain: false,
    keys,
    leases,
    results,
    intents,
    decisions,
    history,
    overdue,
    purges,
    usage,
    largeCommits,
    backups,
    discards,
    indexes,
    all,
    optional,
    basic,
    timed,
    audited,
  };
}
