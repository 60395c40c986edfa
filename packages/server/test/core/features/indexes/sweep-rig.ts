/** A cluster in memory with one index, whose records are written with the raw operations of a client. */
import type { Operation, OperationResult } from '@kvorum/client/core';
import type { Expiry, GroupId, TransactionOperation } from '@kvorum/common';
import { ANY_PAGE, keysWith, NO_EXPIRY } from '@kvorum/common';
import { dataGroups } from '@kvorum/common/internal';
import { b, text } from '@kvorum/test-support/core/values';
import type { GroupReplica } from '../../../../src/core/replication/group-replica.ts';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';
import { SnapshotRig } from '../snapshots/snapshot-rig.ts';

export const MARKER = 'b#index#uname,';
const marker = b(MARKER);

/** Puts a record that has one entry, as a writer that knows the index does. */
export function covering(name: string, position: string, expiry: Expiry = NO_EXPIRY): TransactionOperation[] {
  const entry = b(MARKER + position);
  return [
    { type: 'put', key: b(`b/${name}`), value: b(position), expiry, covers: [{ marker, entries: [entry] }] },
    { type: 'put', key: entry, value: b(name), expiry: NO_EXPIRY, covered: true },
  ];
}

export class SweepRig extends SnapshotRig {
  constructor(partitions: number, size = 1) {
    super(size, { partitions });
    this.register();
  }

  get groups(): GroupId[] {
    return dataGroups(this.cluster.layout);
  }

  run(operation: Operation, group?: GroupId): OperationResult {
    return this.start<OperationResult>((timeoutMs, done) => {
      this.core.submit(operation, timeoutMs, done, undefined, group ? { group, splits: 0 } : undefined);
      return () => undefined;
    }).wait();
  }

  everywhere(operation: Operation): OperationResult[] {
    return this.groups.map((group) => this.run(operation, group));
  }

  register(): void {
    this.run({ type: 'put', key: marker, value: b('built') });
    this.everywhere({ type: 'index-register', key: marker });
  }

  write(operations: readonly TransactionOperation[]): void {
    for (let at = 0; at < operations.length; at += 1000) this.transact(...operations.slice(at, at + 1000)).wait();
  }

  /** Deletes all records with range deletes, as `clear()` does. */
  clear(): void {
    while (this.keys('b/').length > 0) this.everywhere({ type: 'delete-range', key: b('b/'), end: b('b0') });
  }

  /** The keys with this prefix as `rest=value`, sorted. */
  keys(prefix: string): string[] {
    const query = { ...ANY_PAGE, key: b(prefix), end: b(`${prefix}~`), detail: 'values', keysMax: 1000 } as const;
    const entries = this.everywhere(query).flatMap((page) => (page.type === 'page' ? page.entries : []));
    return entries.map(({ key, value }) => `${text(key).slice(prefix.length)}=${text(value ?? b(''))}`).sort();
  }

  get indexEntries(): string[] {
    return this.keys(MARKER).filter((entry) => entry !== '=built');
  }

  /** The totals over the leaders. */
  get backlog(): { marks: number; orphans: number; registrations: number } {
    const total = { marks: 0, orphans: 0, registrations: 0 };
    for (const group of this.groups) {
      const { backlog, registrations } = this.#leader(group).applied.coordination!.indexes;
      total.marks += backlog.marks;
      total.orphans += backlog.orphans;
      total.registrations += registrations.length;
    }
    return total;
  }

  /** Runs until no group has changed for a second. */
  drain(): void {
    for (let before = ''; before !== this.revisions; this.cluster.run(1000)) before = this.revisions;
  }

  get revisions(): string {
    return this.groups.map((group) => this.#leader(group).applied?.revision).join();
  }

  /** The number of lists, marks and orphans that node 1 has stored. An export makes it flush. */
  countStored(): number {
    let isFlushed = false;
    this.core.export(
      { group: 1, splits: 0 },
      2 ** 20,
      () => undefined,
      () => (isFlushed = true),
      1,
    );
    this.cluster.until(() => isFlushed);
    const range = keysWith(Uint8Array.of(SIDE_RECORD, sideKinds.indexRecord));
    let count = 0;
    for (const group of this.groups) {
      const view = this.cluster.server(1).stateStorage.snapshot(group, range);
      count += view.next(2 ** 30).filter(({ value }) => value !== undefined).length;
      view.close();
    }
    return count;
  }

  #leader(group: GroupId): GroupReplica {
    this.cluster.until(() => this.leaderOf(group) !== 0);
    return this.cluster.server(this.leaderOf(group)).node.group(group) as GroupReplica;
  }
}
