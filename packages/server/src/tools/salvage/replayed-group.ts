/**
 * A group's data, from a replica after its accepted log. A replica that has not made every split holds the keys of
 * other groups too, which are left out.
 *
 * State: a view of the replica's stored state, under the replayed changes in memory.
 */
import type { BackupEntry } from '@kvorum/client/core';
import type { SavedMarks } from '@kvorum/client/internal';
import type { GroupId, KeyRange, Version } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import type { HistoryPolicy } from '@kvorum/common/internal';
import { SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { allKeys } from '../../adapters/storage/lsm-tree/sorted-table.ts';
import { storedApplied } from '../../core/state/group-state.ts';
import { IndexTable } from '../../core/state/indexes/index-table.ts';
import { DecisionTable } from '../../core/state/intents/decision-table.ts';
import { IntentTable } from '../../core/state/intents/intent-table.ts';
import type { KeyRecord } from '../../core/state/key-value/key-record.ts';
import { KeyTable } from '../../core/state/key-value/key-table.ts';
import { RecordCache } from '../../core/state/key-value/record-cache.ts';
import { RestoreTable } from '../../core/state/key-value/restore-table.ts';
import type { GroupStorage } from '../../core/state/side-records.ts';
import type { PinnedTables } from '../../core/state/tables.ts';
import { ReadableState } from './readable-state.ts';
import type { Wanted } from './replay.ts';
import { replay, replayUntilDamage } from './replay.ts';
import type { Replica } from './replicas.ts';

/** What could not be read of a damaged replica. */
export interface Unreadable {
  readonly group: GroupId;
  readonly keys: readonly Uint8Array[];
  /** The ranges of corrupt blocks, whose keys are unknown. */
  readonly ranges: readonly KeyRange[];
  /** The number of entries at the end of the log that could not be replayed. */
  readonly logEntries: number;
  /** Whether the group's position is lost, and with it the log time and the whole log. */
  readonly isPositionLost: boolean;
}

/** Only a damaged replica is read past corruption. */
type Condition = 'complete' | 'intact' | 'damaged';

export class ReplayedGroup {
  readonly directory: string;
  /** Whether the replica is known to have every acknowledged write. */
  readonly isComplete: boolean;
  readonly revision: Version;
  readonly hasUnfinishedRestore: boolean;
  readonly tables: PinnedTables;
  /** Undefined if the group's state machine cannot be loaded. */
  readonly historyPolicy: HistoryPolicy | undefined;
  /** The leader's wall-clock time at the last entry; 0 if the entries record none. */
  readonly wallMs: number;
  readonly #wanted: Wanted;
  readonly #logMs: number;
  readonly #readable: ReadableState | undefined;
  readonly #unreplayed: Pick<Unreadable, 'logEntries' | 'isPositionLost'>;

  constructor(replica: Replica, wanted: Wanted, condition: Condition) {
    const { group, tail } = replica;
    const replayed = condition === 'damaged' ? replayUntilDamage(replica) : replay(replica, wanted);
    this.#wanted = wanted;
    this.#readable = condition === 'damaged' ? new ReadableState(replica.storage) : undefined;
    const storage = this.#readable ?? replayed?.storage ?? replica.storage;
    // The storage never changes, so it is its own pin.
    const pin = { get: storage.get.bind(storage), snapshot: storage.snapshot.bind(storage), close: () => undefined };
    const applied = replayed?.state.applied ?? storedApplied(group, storage);
    const restore = replayed ? replayed.machine.restoreVersion : new RestoreTable({ group, storage }).marker;
    const isPositionLost = replayed === undefined && applied.index === 0;
    this.directory = replica.directory;
    this.isComplete = condition === 'complete' && replayed?.unreplayed === 0;
    this.hasUnfinishedRestore = restore !== undefined;
    this.tables = replayed?.machine.pin(pin) ?? storedTables({ group, storage });
    this.historyPolicy = replayed?.machine.history.view.policy;
    this.wallMs = replayed?.machine.history.table.summary.header.wallMs ?? 0;
    this.#logMs = applied.logMs;
    this.#unreplayed = { logEntries: replayed?.unreplayed ?? tail.length, isPositionLost };
    this.revision = isPositionLost ? this.#highestVersion() : applied.revision;
  }

  /** Returns what `entries` has left out; undefined for an intact replica. */
  unreadable(): Unreadable | undefined {
    if (this.#readable === undefined) return undefined;
    const { keys, ranges } = this.#readable.lossesOf(this.tables.keys);
    return { group: this.#wanted.group, keys: keys.filter((key) => this.holds(key)), ranges, ...this.#unreplayed };
  }

  holds(key: Uint8Array): boolean {
    return groupOfKey(this.#wanted.layout, key) === this.#wanted.group;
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
        if (!this.#isSaved(record) || !this.holds(record.key)) continue;
        const { key, version, value } = record;
        const expiresInMs = this.remainingMs(record);
        yield expiresInMs === undefined ? { key, version, value } : { key, version, value, expiresInMs };
      }
    }
  }

  /** The marks of the indexes, in pages that each fit a block of a backup. Throws CorruptRecord. */
  *marks(): Iterable<SavedMarks> {
    const { indexes } = this.tables;
    for (const index of indexes.registrations) {
      for (let after: number | undefined = 0; after !== undefined;) {
        const { marks, next } = indexes.marksAfter(index, after);
        const records = marks.filter(({ changedKey }) => this.holds(changedKey)).map(({ record }) => record);
        if (records.length > 0) yield { marker: index.marker, records };
        after = next;
      }
    }
  }

  /** The TTL that the record had left at the replica's last entry. */
  remainingMs({ deadlineMs }: KeyRecord): number | undefined {
    return deadlineMs === undefined ? undefined : Math.max(0, Math.ceil(deadlineMs - this.#logMs));
  }

  #highestVersion(): Version {
    let highest = this.tables.intents.reduce((most, { revision }) => Math.max(most, revision), 0);
    for (const { version } of this.entries()) highest = Math.max(highest, version);
    return highest;
  }

  #isSaved(record: KeyRecord): boolean {
    return record.lease === undefined && this.remainingMs(record) !== 0;
  }
}

/** Loads only the tables that a backup needs, for a group whose state machine cannot be loaded. */
function storedTables(place: GroupStorage): PinnedTables {
  const { group } = place;
  return {
    group,
    keys: new KeyTable(place, new RecordCache(0)),
    intents: [...new IntentTable(place).all],
    commits: [...new DecisionTable(place).commits].map((commit) => ({ ...commit, home: group })),
    overdue: undefined,
    indexes: new IndexTable(place, new RecordCache(0)),
    isRestoring: false,
  };
}
