/** A replica after its whole accepted log. State: a view of its stored state, under the replayed changes in memory. */
import type { BackupEntry } from '@kvorum/client/core';
import type { Version } from '@kvorum/common';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { allKeys } from '../adapters/storage/lsm-tree/sorted-table.ts';
import { CoordinationMachine } from '../core/state/coordination-machine.ts';
import { GroupState } from '../core/state/group-state.ts';
import type { KeyRecord } from '../core/state/key-value/key-record.ts';
import { RecordCache } from '../core/state/key-value/record-cache.ts';
import type { PinnedTables } from '../core/state/tables.ts';
import type { Replica } from './replicas.ts';

/** Returns the state after the replica's whole log. Nothing flushes it. Throws CorruptRecord or UnknownFormat. */
export function replay({ group, storage, tail }: Replica): { state: GroupState; machine: CoordinationMachine } {
  const metrics = new MetricsRegistry();
  const machine = new CoordinationMachine(group, storage, { cache: new RecordCache(0), metrics });
  const state = new GroupState(group, storage, machine, { settings: defaultSettings, metrics });
  for (const entry of tail) {
    if (entry.kind === 'stop-sign') state.skip(state.applied.index);
    else state.apply(state.applied.index, entry.payload);
  }
  return { state, machine };
}

export class ReplayedGroup {
  readonly directory: string;
  /** Whether the replica is known to have every acknowledged write. */
  readonly isComplete: boolean;
  readonly revision: Version;
  readonly hasUnfinishedRestore: boolean;
  readonly tables: PinnedTables;
  readonly #logMs: number;

  constructor(replica: Replica, isComplete: boolean) {
    const { state, machine } = replay(replica);
    const { storage } = replica;
    this.directory = replica.directory;
    this.isComplete = isComplete;
    this.revision = state.applied.revision;
    this.hasUnfinishedRestore = machine.restoreVersion !== undefined;
    // The storage never changes, so it is its own pin.
    this.tables = machine.pin({
      get: storage.get.bind(storage),
      snapshot: storage.snapshot.bind(storage),
      close: () => undefined,
    });
    this.#logMs = state.applied.logMs;
  }

  /** The value that a backup has for the key. */
  get(key: Uint8Array): Uint8Array | undefined {
    const record = this.tables.keys.get(key);
    return record && this.#isSaved(record) ? record.value : undefined;
  }

  /** The entries of a backup, with the hidden keys last. Throws CorruptRecord. */
  *entries(): Iterable<BackupEntry> {
    for (const range of [allKeys, SAVED_HIDDEN_KEYS]) {
      for (const record of this.tables.keys.scan(range, false)) {
        if (!this.#isSaved(record)) continue;
        const { key, version, value } = record;
        const expiresInMs = this.remainingMs(record);
        yield expiresInMs === undefined ? { key, version, value } : { key, version, value, expiresInMs };
      }
    }
  }

  /** The TTL that the record had left at the replica's last entry. */
  remainingMs({ deadlineMs }: KeyRecord): number | undefined {
    return deadlineMs === undefined ? undefined : Math.max(0, Math.ceil(deadlineMs - this.#logMs));
  }

  #isSaved(record: KeyRecord): boolean {
    return record.lease === undefined && this.remainingMs(record) !== 0;
  }
}
