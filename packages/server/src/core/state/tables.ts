/** The tables of a group with a log, as commands and queries see them. */
import type { GroupId } from '@kvorum/common';
import type { OverdueTable } from './overdue.ts';
import type { HistoryTable } from './history/history-table.ts';
import type { ResultTable } from './idempotency/result-table.ts';
import type { DecisionTable } from './intents/decision-table.ts';
import type { IntentTable } from './intents/intent-table.ts';
import type { Keyspace } from './keyspace.ts';
import type { LeaseTable } from './leases/lease-table.ts';

export interface Tables {
  readonly group: GroupId;
  readonly keys: Keyspace;
  readonly leases: LeaseTable;
  readonly results: ResultTable;
  readonly intents: IntentTable;
  readonly decisions: DecisionTable;
  readonly history: HistoryTable;
  readonly overdue: OverdueTable;
}
