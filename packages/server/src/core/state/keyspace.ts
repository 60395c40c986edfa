/**
 * The keys of a group with the tables that follow them. Every change of a key passes through `#change`, which updates
 * those tables and reports the change to watches. The history records a change before that, while the key still has its
 * previous value. The rules of indexes see all changes of a command before it makes them (indexes/).
 *
 * Invariants: a key's own record says what ends it; a key with a deadline has a timer for that deadline, unless its
 * expiry waits for an intent. A plain put need not read, so it may leave one stale timer, which is discarded when it
 * fires.
 */
import type { CommandCursor, Counter, GroupId, KeyRange, Metrics, Version } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes, NO_KEY } from '@kvorum/common';
import type { KeyScope } from '@kvorum/common/internal';
import { hasRule, isEntryKey, isEvent, isHidden, isStrictMode, visibleParts } from '@kvorum/common/internal';
import type { ChangeSink } from './change-sink.ts';
import { TimerIndex } from './expiry/timer-index.ts';
import type { Timer } from './expiry/timer-records.ts';
import type { HistoryRecorder } from './history/history-recorder.ts';
import { DELETE, EXPIRED, PUT } from './history/segment.ts';
import type { Effects, IndexedStep, KeyChange, ListOperation, Released } from './indexes/index-rules.ts';
import { IndexRules } from './indexes/index-rules.ts';
import type { IndexTable } from './indexes/index-table.ts';
import type { Deleter } from './indexes/released-entries.ts';
import { ReleasedEntries } from './indexes/released-entries.ts';
import type { Write } from './intents/intent-record.ts';
import type { IntentTable } from './intents/intent-table.ts';
import { keyLock } from './intents/lock-set.ts';
import type { Invariants } from './invariants.ts';
import { LeasedKeys } from './key-value/leased-keys.ts';
import type { ReadProbe } from './read-probe.ts';
import type { GroupStorage } from './side-records.ts';
import type { ApplyContext } from './state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, KEY_WORK_BYTES } from './state-machine.ts';
import type { KeyRecord, Lifetime } from './key-value/key-record.ts';
import type { KeyAndRecord, KeyTable } from './key-value/key-table.ts';
import { RestoreTable } from './key-value/restore-table.ts';

/** A touch changes only the lifetime, and a fence or a recovery drops keys. Neither is an event. */
type Cause = 'put' | 'delete' | 'expired' | 'touch' | 'dropped';

const NO_LIFETIME: Lifetime = {};
const NONE: readonly never[] = [];
/** The work of updating one entry list or mark, or of releasing one entry. */
const INDEX_WORK_BYTES = KEY_WORK_BYTES / 2;
/** Indexes raise an entry's work no further, so that the expiry of records cannot crowd out the renewals of leases. */
const INDEX_WORK_BYTES_MAX = 2 * ENTRY_WORK_BYTES_MAX;

interface Neighbours {
  readonly intents: IntentTable;
  readonly history: HistoryRecorder;
  readonly indexes: IndexTable;
  readonly invariants: Invariants;
}

export class Keyspace {
  readonly table: KeyTable;
  readonly restore: RestoreTable;
  readonly leased: LeasedKeys;
  readonly timers: TimerIndex;
  readonly changes: ChangeSink;
  readonly indexes: IndexTable;
  readonly released: ReleasedEntries;
  readonly #indexRules: IndexRules;
  readonly #intents: IntentTable;
  readonly #history: HistoryRecorder;
  readonly #invariants: Invariants;
  readonly #expirations: Counter;
  #removedVersionMax: Version = 0;
  #expiringVersionMax: Version = 0;
  /** The last result of `unchangedAfter`; undefined if a key of the scope has changed since. */
  readonly #unchangedAfter: Record<KeyScope, Version | undefined> = { all: undefined, hidden: undefined };

  constructor(
    place: GroupStorage,
    table: KeyTable,
    metrics: Metrics,
    changes: ChangeSink,
    { intents, history, indexes, invariants }: Neighbours,
  ) {
    this.table = table;
    this.restore = new RestoreTable(place);
    this.leased = new LeasedKeys(place);
    this.timers = new TimerIndex(place, (timer, context) => this.#onTimer(timer, context));
    this.changes = changes;
    this.indexes = indexes;
    this.released = new ReleasedEntries(indexes, table, (key) => this.isLocked(key));
    this.#indexRules = new IndexRules(indexes, table);
    this.#intents = intents;
    this.#history = history;
    this.#invariants = invariants;
    this.#expirations = metrics.counter('expirations_total', { kind: 'key' });
  }

  /** No key that was removed since the state was loaded had a higher version. */
  get removedVersionMax(): Version {
    return this.#removedVersionMax;
  }

  /** An upper bound on the versions of the keys that got a TTL or a lease since the state was loaded. */
  get expiringVersionMax(): Version {
    return this.#expiringVersionMax;
  }

  /**
   * Whether the keys of an ended lease may stay until later entries. It needs cluster version 5, which only the history
   * stores.
   */
  get canDropLater(): boolean {
    return this.#history.defers;
  }

  /** Returns a revision after which the scope has not changed: the `current` one of the first call since it did. */
  unchangedAfter(current: Version, scope: KeyScope): Version {
    return (this.#unchangedAfter[scope] ??= current);
  }

  /** Called once per entry, unless the group stays plain throughout it. */
  beginLogEntry({ header }: ApplyContext): void {
    this.restore.beginLogEntry(header);
    this.#indexRules.beginLogEntry(hasRule(header, 'markerLossInterrupts'));
  }

  get(key: Uint8Array): KeyRecord | undefined {
    return this.table.get(key);
  }

  /** The stored keys that a command finds in the range. */
  *inOrder(range: KeyRange): Iterable<KeyAndRecord> {
    for (const part of this.#history.hidesKeys ? visibleParts(range) : [range]) yield* this.table.inOrder(part);
  }

  hasAnyIn(range: KeyRange): boolean {
    const [first] = this.inOrder(range);
    return first !== undefined;
  }

  /** Makes the gateways visit the group's pages again, as a change of a hidden key does. */
  markHiddenChanged(): void {
    this.#unchangedAfter.hidden = undefined;
  }

  /** Removes a key that has been absent since a fence. That is no deletion, so a restore may still write it. */
  removeDiscarded(key: Uint8Array): void {
    this.table.remove(key);
  }

  /** Reads what a change of the key reads, unless it is a plain put. */
  probe(key: Uint8Array, readsRecord: boolean, probe: ReadProbe, step?: IndexedStep): void {
    if (readsRecord || this.#history.willKeepPrevious(key, false)) probe.read(() => this.get(key));
    if (this.timers.size > 0) probe.read(() => this.timers.deadlineOf(bytesToMapKey(key)));
    this.probeIndexes(key, probe, step);
  }

  /** Reads what the rules of indexes read for a change of the key, or for an operation on one index. */
  probeIndexes(key: Uint8Array, probe: ReadProbe, step?: IndexedStep): void {
    if (!this.indexes.mayConcern(key)) return;
    this.#indexRules.probe(key, probe, (entry) => this.probe(entry, true, probe), step);
  }

  /** Reads what those rules read for the value or the covers of a put, or for an operation on an index. */
  probeNamed(step: KeyChange | ListOperation, probe: ReadProbe): void {
    if (this.indexes.mayConcern(step.key)) this.#indexRules.probeNamed(step, probe);
  }

  /** Reads what the expiry of an entry reads. */
  probeExpiry(context: ApplyContext, probe: ReadProbe): void {
    for (const { id } of this.timers.peekDue(context)) {
      if (!probe.takeSample()) continue;
      const key = mapKeyToBytes(id);
      probe.read(() => this.get(key));
      this.probeIndexes(key, probe);
    }
  }

  /** Applies the rules of indexes to a plain put, before `put`. */
  indexPut({ bytes, keyStart, keyEnd, valueBytes, end }: CommandCursor, context: ApplyContext): void {
    if (!this.indexes.mayConcern(bytes, keyStart, keyEnd)) return;
    const change = { key: bytes.subarray(keyStart, keyEnd), value: bytes.subarray(end - valueBytes, end) };
    this.#applyIndexRules([change], NONE, context);
  }

  /** Applies a plain put, which is still encoded. */
  put({ bytes, keyStart, keyEnd, valueBytes, end }: CommandCursor, version: Version, context: ApplyContext): void {
    const history = this.#history;
    // The encoding of a put ends with its value.
    const start = end - valueBytes;
    let defers = false;
    if (history.admit(version, bytes, keyStart, keyEnd)) {
      const reads = history.readsPrevious(bytes, keyStart, keyEnd, true);
      const previous = reads ? (this.get(bytes.subarray(keyStart, keyEnd)) ?? 'absent') : undefined;
      defers = history.add(PUT, version, bytes, keyStart, keyEnd, bytes, start, end, undefined, previous, context);
    }
    this.#change('put', version, bytes, keyStart, keyEnd, bytes, start, end, undefined, defers);
  }

  /** Gives the key a value without a lifetime. Like a plain put, it may leave a stale timer. */
  set(key: Uint8Array, version: Version, value: Uint8Array, context: ApplyContext): void {
    if (this.indexes.mayConcern(key)) this.#applyIndexRules([{ key, value }], NONE, context);
    const defers = this.#record(PUT, version, key, value, undefined, context);
    this.#change('put', version, key, 0, key.length, value, 0, value.length, undefined, defers);
  }

  /** Gives the key this record, which is a touch if its version is older than `revision`. Undefined deletes the key. */
  write(key: Uint8Array, record: KeyRecord | undefined, revision: Version, context: ApplyContext): void {
    if (this.indexes.mayConcern(key)) this.writeAll([{ key, record }], NONE, revision, context);
    else this.#write(key, record, revision, context);
  }

  /** Makes the writes of one command, each like `write`, and then its operations on indexes. */
  writeAll(
    writes: readonly Write[],
    operations: readonly ListOperation[],
    revision: Version,
    context: ApplyContext,
  ): void {
    const changes = this.#indexedChanges(writes, revision);
    const released = this.#applyIndexRules(changes, operations, context);
    for (const { key, record } of writes) this.#write(key, record, revision, context);
    if (released.length > 0) this.released.dispose(released, changes, this.#deleterAt(revision, context));
  }

  #write(key: Uint8Array, record: KeyRecord | undefined, revision: Version, context: ApplyContext): void {
    if (record === undefined) {
      const found = this.get(key);
      // A key that a transaction has created and deleted again leaves no trace.
      if (found !== undefined) this.#remove(key, 'delete', revision, context, found.version, found);
      return;
    }
    const { version, value } = record;
    if (version !== revision) return this.#touch(key, record);
    const defers = this.#record(PUT, version, key, value, record, context);
    this.#change('put', version, key, 0, key.length, value, 0, value.length, record, defers);
  }

  /** Reports the writes of an intent to watches and to the history, which hold them back until it has finished. */
  announce(writes: readonly Write[], revision: Version, home: GroupId, context: ApplyContext): void {
    const changes = writes.filter(({ key, record }) =>
      record ? record.version === revision : this.get(key) !== undefined,
    );
    const indexed = this.#indexedChanges(changes, revision);
    if (indexed.length > 0) countWork(this.#indexRules.announce(indexed), 0, context);
    this.changes.prepared(
      revision,
      changes.map(({ key, record }) => ({ key, value: record?.value })),
    );
    this.#history.preparing(home);
    for (const { key, record } of changes) {
      const defers = this.#record(record ? PUT : DELETE, revision, key, record?.value ?? NO_KEY, record, context);
      if (defers) this.table.keepPresent(key);
    }
    this.#history.prepared(revision);
  }

  /** Like `writeAll`, without events. No event could report a deleted entry, so released ones become orphans. */
  writeAnnounced(
    writes: readonly Write[],
    operations: readonly ListOperation[],
    revision: Version,
    context: ApplyContext,
  ): void {
    const changes = this.#indexedChanges(writes, revision);
    const released = this.#applyIndexRules(changes, operations, context);
    for (const { key, record } of writes) {
      if (record === undefined) this.#drop(key);
      else this.#touch(key, record);
    }
    if (released.length > 0) this.released.dispose(released, changes, undefined);
  }

  /** Expires a key out of turn if its TTL has run out, unless an intent has locked it. */
  expireIfDue(key: Uint8Array, context: ApplyContext): void {
    const atMs = this.get(key)?.deadlineMs ?? Infinity;
    if (atMs <= context.logMs) this.#onTimer({ id: bytesToMapKey(key), atMs }, context);
  }

  /**
   * Removes a key that exists. `version` is at least the key's: a removal of many keys passes its revision, and so
   * reads none of them. `found` saves the history a read.
   */
  remove(
    key: Uint8Array,
    cause: 'delete' | 'expired',
    revision: Version,
    context: ApplyContext,
    version = revision,
    found?: KeyRecord,
  ): void {
    if (this.leased.isDropped(key)) return this.drop(key, version);
    const released = this.indexes.mayConcern(key)
      ? this.#applyIndexRules([{ key, value: undefined }], NONE, context)
      : NONE;
    this.#remove(key, cause, revision, context, version, found);
    if (released.length > 0) this.released.dispose(released, NONE, this.#deleterAt(revision, context));
  }

  #remove(
    key: Uint8Array,
    cause: 'delete' | 'expired',
    revision: Version,
    context: ApplyContext,
    version: Version,
    found: KeyRecord | undefined,
  ): void {
    if (this.leased.isDropped(key)) return this.#drop(key, version);
    this.#removedVersionMax = Math.max(this.#removedVersionMax, version);
    const defers = this.#record(
      cause === 'delete' ? DELETE : EXPIRED,
      revision,
      key,
      NO_KEY,
      NO_LIFETIME,
      context,
      found,
    );
    this.#change(cause, revision, key, 0, key.length, undefined, 0, 0, NO_LIFETIME, defers);
  }

  /** Like `remove`, without an event. Without a `version`, it reads the key's. */
  drop(key: Uint8Array, version: Version = 0): void {
    const released = this.indexes.mayConcern(key)
      ? this.#indexRules.apply([{ key, value: undefined }], NONE).released
      : NONE;
    this.#drop(key, version);
    if (released.length > 0) this.released.dispose(released, NONE, undefined);
  }

  #drop(key: Uint8Array, version: Version = 0): void {
    this.#removedVersionMax = Math.max(this.#removedVersionMax, version || (this.get(key)?.version ?? 0));
    this.#change('dropped', 0, key, 0, key.length, undefined, 0, 0, NO_LIFETIME, false);
  }

  /** The writes that may concern an index. A touch concerns none. */
  #indexedChanges(writes: readonly Write[], revision: Version): readonly KeyChange[] {
    if (this.indexes.size === 0) return NONE;
    let changes: KeyChange[] | undefined;
    for (const { key, record, covers, covered } of writes) {
      const isTouch = record !== undefined && record.version !== revision;
      if (isTouch || !this.indexes.mayConcern(key)) continue;
      changes ??= [];
      changes.push({ key, value: record?.value, covers, covered });
    }
    return changes ?? NONE;
  }

  /** Returns the released entries. Only a removal or a write that covers an index releases any. */
  #applyIndexRules(
    changes: readonly KeyChange[],
    operations: readonly ListOperation[],
    context: ApplyContext,
  ): readonly Released[] {
    if (changes.length + operations.length === 0) return NONE;
    const effects = this.#indexRules.apply(changes, operations);
    countWork(effects, operations.length, context);
    return effects.released;
  }

  /**
   * Undefined if no entry may be deleted now. A restore may still bring its record, and a large command nearly fills a
   * segment of the history.
   */
  #deleterAt(revision: Version, context: ApplyContext): Deleter | undefined {
    if (this.restore.isUnfinished || context.isLarge) return undefined;
    return {
      revision,
      delete: (entry, found) => this.#remove(entry, 'delete', revision, context, found.version, found),
    };
  }

  #touch(key: Uint8Array, record: KeyRecord): void {
    this.#change('touch', record.version, key, 0, key.length, record.value, 0, record.value.length, record, false);
  }

  /**
   * A removal has no `value`. Only a plain put and `set` have no `lifetime`, and only the key of a plain put is a slice
   * of a larger array. `defers`: the history needs the keys' table to keep the previous value.
   */
  #change(
    cause: Cause,
    version: Version,
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array | undefined,
    valueStart: number,
    valueEnd: number,
    lifetime: Lifetime | undefined,
    defers: boolean,
  ): void {
    if (value !== undefined && isEvent(key, keyStart, keyEnd) && this.#history.hidesKeys) {
      if (cause === 'put') this.changes.put(key, keyStart, keyEnd, version, value, valueStart, valueEnd);
      return;
    }

    if (isStrictMode() && cause !== 'dropped') this.#checkUnlocked(key, keyStart, keyEnd);
    this.#unchangedAfter.all = undefined;
    if (isHidden(key, keyStart, keyEnd)) this.#unchangedAfter.hidden = undefined;
    if (value === undefined) {
      this.table.remove(key, defers);
      // The key of a dropped lease has been absent since before the restore.
      if (!this.leased.isDropped(key)) this.restore.onRemoved(key, cause === 'expired');
    } else this.table.put(key, keyStart, keyEnd, version, value, valueStart, valueEnd, lifetime, defers);

    if ((lifetime?.deadlineMs ?? lifetime?.lease) !== undefined)
      this.#expiringVersionMax = Math.max(this.#expiringVersionMax, version);

    if (lifetime?.deadlineMs !== undefined) this.timers.set(bytesToMapKey(key), lifetime.deadlineMs);
    else if (lifetime !== undefined && this.timers.size > 0) this.#cancelTimer(bytesToMapKey(key));

    if (lifetime?.lease !== undefined) this.leased.attach(key, lifetime.lease);
    else this.leased.detach(key, keyStart, keyEnd);

    if (cause === 'put') this.changes.put(key, keyStart, keyEnd, version, value as Uint8Array, valueStart, valueEnd);
    else if (cause === 'delete' || cause === 'expired') this.changes[cause](key, version);
  }

  #checkUnlocked(key: Uint8Array, start: number, end: number): void {
    this.#invariants.check(!this.isLocked(key.subarray(start, end)), 'nothing changes a key that an intent has locked');
  }

  /** Whether an intent has locked the key. */
  isLocked(key: Uint8Array): boolean {
    return this.#intents.size > 0 && this.#intents.isLocked(keyLock(key));
  }

  /**
   * Records a change before it is made. Returns whether the previous value is deferred, so that the keys' table must
   * keep it.
   */
  #record(
    kind: number,
    revision: Version,
    key: Uint8Array,
    value: Uint8Array,
    lifetime: Lifetime | undefined,
    context: ApplyContext,
    found?: KeyRecord,
  ): boolean {
    const history = this.#history;
    if (!history.admit(revision, key, 0, key.length)) return false;
    this.#invariants.check(revision >= history.latestRevision, 'the history gets changes in the order of revisions');
    // A purge finds the changes of a record's entries by their holders, so those are not deferred.
    const readsHolder = this.indexes.mayConcern(key) && isEntryKey(key) && hasRule(context.header, 'purgedNames');
    const known = found ?? (readsHolder ? (this.get(key) ?? 'absent') : undefined);
    const previous = history.defers ? known : this.#readPrevious(kind, key, found);
    return history.add(kind, revision, key, 0, key.length, value, 0, value.length, lifetime, previous, context);
  }

  /**
   * Reads the previous value, by the rule before cluster version 5. The removal of a leased key keeps none, so that the
   * end of a lease reads nothing.
   */
  #readPrevious(kind: number, key: Uint8Array, found?: KeyRecord): KeyRecord | 'absent' | undefined {
    const keepsPrevious =
      this.#history.readsPrevious(key, 0, key.length, false) &&
      (kind === PUT || this.leased.leaseOf(bytesToMapKey(key)) === undefined);
    return keepsPrevious ? (found ?? this.get(key) ?? 'absent') : undefined;
  }

  /** A leased key has no timer, so the end of a lease reads nothing. */
  #cancelTimer(name: string): void {
    if (this.leased.leaseOf(name) === undefined) this.timers.cancel(name);
  }

  /** Each key that expires takes a revision of its own. Returns the size of its value and its index entries. */
  #onTimer(timer: Timer, context: ApplyContext): number {
    const key = mapKeyToBytes(timer.id);
    const found = this.get(key);
    let releasedBytes = 0;
    if (found?.deadlineMs === timer.atMs && !this.#intents.deferExpiry(keyLock(key))) {
      const revision = context.nextRevision();
      this.remove(key, 'expired', revision, context, found.version, found);
      this.#expirations.add(1);
      releasedBytes = this.released.bytesAt(revision);
    }
    return (found?.value.length ?? 0) + releasedBytes;
  }
}

function countWork({ released, roles }: Effects, operations: number, context: ApplyContext): void {
  const workBytes = INDEX_WORK_BYTES * (roles + operations + released.length);
  context.workBytes += Math.max(0, Math.min(workBytes, INDEX_WORK_BYTES_MAX - context.workBytes));
}
