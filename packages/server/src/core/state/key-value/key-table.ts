/**
 * The table of the users' keys: the stored records, overlaid by the changes since the last flush. Only the keyspace
 * writes to it. The records of indexes are kept in a second table of this class, under another prefix.
 *
 * State: an overlay of changes in memory, and the one that is being flushed. Invariants: reads see every applied
 * command; for a key in neither overlay, a cached record equals the stored one.
 */
import type { GroupId, KeyRange, OrderedRecords, Version, Versioned } from '@kvorum/common';
import { bytesToMapKey, keysWith, mapKeyToBytes } from '@kvorum/common';
import { visibleParts } from '@kvorum/common/internal';
import { keyAfter } from '../../storage/key-order.ts';
import type { Flush } from '../../storage/record-span.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { GroupStorage } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import { EmptyRanges } from './empty-ranges.ts';
import type { KeyRecord, Lifetime } from './key-record.ts';
import { decodeKeyRecord } from './key-record.ts';
import type { Change } from './overlay.ts';
import { Overlay } from './overlay.ts';
import type { RecordCache } from './record-cache.ts';
import { OLDER, REMOVED } from './replaced-values.ts';
import { readsSavedKeys, retainedPageTest, retentionVersionOf } from '../attachments/retained-filter.ts';

/** The bytes that a scan reads from the storage at a time. */
const READ_BYTES = 16 * 1024;
/** What a change counts besides its key and value. */
const CHANGE_BYTES = 32;
/** The number of leading tombstones from which a scan remembers their range as empty. */
const EMPTY_RANGE_TOMBSTONES_MIN = 16;

const USERS_KEYS = Uint8Array.of(MACHINE_RECORD);

export type KeyAndRecord = { readonly key: Uint8Array } & KeyRecord;

/** Tells which stored keys count as absent. */
export interface OverdueKeys {
  hasKey(key: Uint8Array, lifetime: Lifetime): boolean;
}

interface SkippedKeys {
  hasKey(key: Uint8Array, found: KeyRecord): boolean;
}

export interface LiveKeys extends OrderedRecords {
  get(key: Uint8Array): KeyRecord | undefined;
  inOrder(range: KeyRange, reverse: boolean, onPause?: (next: Uint8Array) => void): Iterable<KeyAndRecord>;
}

export class KeyTable implements Table {
  /** The retentions below this revision and their pages are absent, except for `inOrder`. `DiscardTable` stores it. */
  discardedBefore: Version = 0;
  readonly #group: GroupId;
  readonly #storage: GroupStorage['storage'];
  /** The first bytes of the storage keys, and the key after all of them. */
  readonly #prefix: Uint8Array;
  readonly #end: Uint8Array | undefined;
  #overlay = new Overlay();
  /** The overlay that the flush in flight is writing. Reads still need it. */
  #flushing: Overlay | undefined;
  #overlayBytes = 0;
  #flushingBytes = 0;
  /** Created by the first scan. */
  #emptyRanges: EmptyRanges | undefined;
  readonly #cache: RecordCache;
  /** The id of this table's entries in the cache; undefined until a query reads the storage. */
  #owner: number | undefined;
  /**
   * The view for queries. Commands bypass the cache, because they change what they read, and their replies are kept.
   */
  readonly forQueries: OrderedRecords = {
    get: (key) => {
      const change = this.#changeOf(key);
      return this.#unlessDiscarded(key, change === undefined ? this.#cached(key) : change.found);
    },
    inOrder: (range, reverse, onPause) => this.scan(range, reverse, onPause),
  };

  constructor({ group, storage }: GroupStorage, cache: RecordCache, prefix: Uint8Array = USERS_KEYS) {
    this.#prefix = prefix;
    this.#end = keysWith(prefix).end;
    this.#cache = cache;
    this.#group = group;
    this.#storage = storage;
  }

  get unflushedBytes(): number {
    return this.#overlayBytes;
  }

  get(key: Uint8Array): KeyRecord | undefined {
    return this.#unlessDiscarded(key, this.#latest(key));
  }

  /** Like `get`, for a key of which the storage holds no current record. It reads nothing. */
  getUnflushed(key: Uint8Array): KeyRecord | undefined {
    return this.#changeOf(key)?.found;
  }

  isDiscarded(key: Uint8Array, version: Version): boolean {
    if (version >= this.discardedBefore) return false;
    const retention = retentionVersionOf({ get: this.#latest.bind(this) }, key, version);
    return retention !== undefined && retention < this.discardedBefore;
  }

  #unlessDiscarded<T extends Versioned>(key: Uint8Array, found: T | undefined): T | undefined {
    return found !== undefined && this.isDiscarded(key, found.version) ? undefined : found;
  }

  #latest(key: Uint8Array): KeyRecord | undefined {
    const change = this.#changeOf(key);
    return change === undefined ? this.#stored(key) : change.found;
  }

  /** The changes of the flush in flight, and their size. */
  get flushing(): { readonly overlay: Overlay; readonly bytes: number } {
    return { overlay: this.#flushing as Overlay, bytes: this.#flushingBytes };
  }

  /** Bounds what the storage does not have yet. */
  get unflushed(): { readonly changes: number; readonly bytes: number; readonly hasOwnerRecord: boolean } {
    return {
      changes: this.#overlay.size + (this.#flushing?.size ?? 0),
      bytes: this.#overlayBytes + (this.#flushing === undefined ? 0 : this.#flushingBytes),
      hasOwnerRecord: this.#overlay.hasOwnerRecord || this.#flushing?.hasOwnerRecord === true,
    };
  }

  /** The keys in the storage or in a pin of it, until that changes. */
  storedKeys(storage = this.#storage): LiveKeys {
    return new KeyTable({ group: this.#group, storage }, this.#cache).without(undefined);
  }

  /** The keys as the flush in flight will leave them. */
  flushedKeys(): LiveKeys {
    const table = new KeyTable({ group: this.#group, storage: this.#storage }, this.#cache);
    table.#flushing = this.#flushing;
    return table.without(undefined);
  }

  /** What an unflushed change has replaced. The storage must not have that change yet. */
  replacedAt(place: number, isFlushing: boolean): KeyRecord | undefined {
    const { replaced } = isFlushing ? this.flushing.overlay : this.#overlay;
    const version = replaced.versionAt(place);
    if (version !== OLDER) return version === REMOVED ? undefined : replaced.recordAt(place);
    const key = replaced.sliceAt(place);
    const change = isFlushing ? undefined : this.#flushing?.get(key);
    return change === undefined ? this.#stored(key) : change.found;
  }

  /** Keeps the key's present record for `replacedAt`, without reading it. */
  keepPresent(key: Uint8Array): void {
    this.#overlay.keepPresent(key);
    this.#overlayBytes += key.length + CHANGE_BYTES;
  }

  /** The view for queries while keys may be overdue. It bypasses the cache, which holds no lifetimes. */
  without(overdue: OverdueKeys | undefined): LiveKeys {
    return {
      get: (key) => {
        const found = this.get(key);
        return found && overdue?.hasKey(key, found) === true ? undefined : found;
      },
      inOrder: (range, reverse, onPause) => this.scan(range, reverse, onPause, overdue),
    };
  }

  /**
   * The stored keys of the range. Unlike a scan it never pauses, so the result does not depend on what is flushed or
   * compacted.
   */
  inOrder(range: KeyRange): Iterable<KeyAndRecord> {
    return this.#scanPart(range, false);
  }

  /** Returns a frozen copy of this table over `storage`, which must hold what this table's storage holds now. */
  copyOver(storage: GroupStorage['storage']): KeyTable {
    const copy = new KeyTable({ group: this.#group, storage }, this.#cache, this.#prefix);
    copy.#overlay = this.#overlay.copy();
    copy.#flushing = this.#flushing;
    copy.#overlayBytes = this.unflushed.bytes;
    copy.discardedBefore = this.discardedBefore;
    return copy;
  }

  #changeOf(key: Uint8Array): ReturnType<Overlay['get']> {
    return this.#overlay.get(key) ?? this.#flushing?.get(key);
  }

  #recordKey(key: Uint8Array): Uint8Array {
    const name = new Uint8Array(this.#prefix.length + key.length);
    name.set(this.#prefix);
    name.set(key, this.#prefix.length);
    return name;
  }

  #cached(key: Uint8Array): Versioned | undefined {
    this.#owner ??= this.#cache.newOwner();
    const cached = this.#cache.get(this.#owner, key);
    if (cached !== undefined) return cached;
    const stored = this.#stored(key);
    if (stored !== undefined) this.#cache.add(this.#owner, key, stored);
    return stored;
  }

  #stored(key: Uint8Array): KeyRecord | undefined {
    const record = this.#storage.get(this.#group, this.#recordKey(key));
    return record && decodeKeyRecord(record);
  }

  /**
   * The live and visible keys of the range, until the budget for tombstones, shadowed values and overdue keys is spent.
   */
  scan(
    range: KeyRange,
    reverse: boolean,
    onPause?: (next: Uint8Array) => void,
    overdue?: OverdueKeys,
  ): Iterable<KeyAndRecord> {
    const parts = visibleParts(range);
    if (parts[0] !== range) return this.#scanParts(reverse ? parts.reverse() : parts, reverse, onPause, overdue);
    return this.#scanPart(range, reverse, onPause, this.#skippedIn(range, overdue));
  }

  #skippedIn(range: KeyRange, overdue: OverdueKeys | undefined): SkippedKeys | undefined {
    const isRetained = readsSavedKeys(range) ? retainedPageTest(this) : undefined;
    if (isRetained === undefined && this.discardedBefore === 0) return overdue;
    return {
      hasKey: (key, found) =>
        this.isDiscarded(key, found.version) || isRetained?.(key) === true || overdue?.hasKey(key, found) === true,
    };
  }

  *#scanParts(
    parts: readonly KeyRange[],
    reverse: boolean,
    onPause?: (next: Uint8Array) => void,
    overdue?: OverdueKeys,
  ): Iterable<KeyAndRecord> {
    let pausedAt: Uint8Array | undefined;
    for (const part of parts) {
      yield* this.#scanPart(part, reverse, onPause && ((next) => (pausedAt = next)), overdue);
      if (pausedAt !== undefined) return onPause?.(pausedAt);
    }
  }

  *#scanPart(
    asked: KeyRange,
    reverse: boolean,
    onPause?: (next: Uint8Array) => void,
    skipped?: SkippedKeys,
  ): Iterable<KeyAndRecord> {
    this.#emptyRanges ??= new EmptyRanges();
    const range = this.#emptyRanges.narrow(asked, reverse);
    if (range === undefined) return;
    const budget = new SkipBudget();
    let hasFound = false;
    let tombstones = 0;
    for (const [name, found] of this.#inOrder(range, reverse, budget)) {
      const key = mapKeyToBytes(name);
      if (found === undefined) {
        budget.charge(key.length);
        tombstones += 1;
      } else {
        if (!hasFound && tombstones >= EMPTY_RANGE_TOMBSTONES_MIN)
          this.#emptyRanges.add(upTo(range, reverse ? keyAfter(key) : key, reverse), reverse);
        // A skipped key ends an empty range too, because commands must still find it.
        hasFound = true;
        if (skipped?.hasKey(key, found) === true) budget.charge(key.length + found.value.length);
        else yield { key, ...found };
      }
      if (budget.isSpent && onPause !== undefined) {
        const next = reverse ? key : keyAfter(key);
        if (!hasFound) this.#emptyRanges.add(upTo(range, next, reverse), reverse);
        onPause(next);
        return;
      }
    }
    if (!hasFound && tombstones >= EMPTY_RANGE_TOMBSTONES_MIN) this.#emptyRanges.add(range, reverse);
  }

  /** The latest record of each key in the range, tombstones included. Charges the budget for the older ones. */
  #inOrder(range: KeyRange, reverse: boolean, budget: SkipBudget): Iterable<Change> {
    const { start, end } = range;
    // The overlay overrides the changes that are being flushed, and those override the storage.
    const flushing = this.#flushing?.inOrder(start, end, reverse) ?? [];
    const changes = merged(this.#overlay.inOrder(start, end, reverse), flushing, reverse, budget);
    return merged(changes, this.#storedIn(range, reverse, budget), reverse, budget);
  }

  *#storedIn({ start, end }: KeyRange, reverse: boolean, budget: SkipBudget): Iterable<Change> {
    const range = { start: this.#recordKey(start), end: end === undefined ? this.#end : this.#recordKey(end) };
    const snapshot = this.#storage.snapshot(this.#group, range, reverse);
    try {
      for (;;) {
        const ofPart = new SkipBudget(READ_BYTES);
        const part = snapshot.next(READ_BYTES, ofPart);
        if (part.length === 0) return;
        for (const { key, value } of part)
          yield [bytesToMapKey(key.subarray(this.#prefix.length)), value && decodeKeyRecord(value)];
        // Charge only after the part is used up. Otherwise a page could end before it, and the next page would read it
        // again.
        budget.absorb(ofPart);
      }
    } finally {
      snapshot.close();
    }
  }

  /**
   * Sets a key's value. The key and the value lie between these offsets. The overlay refers to the value instead of
   * copying it.
   */
  put(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    version: Version,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    lifetime?: Lifetime,
    keepsReplaced = false,
  ): void {
    this.#overlay.append(key, keyStart, keyEnd, version, value, valueStart, valueEnd, lifetime, keepsReplaced);
    this.#emptyRanges?.onWrite(key, keyStart, keyEnd);
    this.#overlayBytes += keyEnd - keyStart + valueEnd - valueStart + CHANGE_BYTES;
  }

  remove(key: Uint8Array, keepsReplaced = false): void {
    this.#overlay.remove(key, keepsReplaced);
    this.#overlayBytes += key.length + CHANGE_BYTES;
  }

  startFlush(): Flush {
    const flushing = this.#overlay;
    const owner = this.#owner;
    if (owner !== undefined) flushing.eachKey((bytes, start, end) => this.#cache.forget(owner, bytes, start, end));
    this.#flushing = flushing;
    this.#flushingBytes = this.#overlayBytes;
    this.#overlay = new Overlay();
    this.#overlayBytes = 0;
    return {
      records: { [Symbol.iterator]: () => flushing.records(this.#prefix)[Symbol.iterator]() },
      flushed: () => (this.#flushing = undefined),
    };
  }
}

/** The part of the range that a scan in this direction has passed when it reaches the bound. */
function upTo({ start, end }: KeyRange, bound: Uint8Array, reverse: boolean): KeyRange {
  return reverse ? { start: bound, end } : { start, end: bound };
}

/** Merges two sorted sequences. If both have a key, `later` wins, and the budget is charged for the shadowed record. */
function* merged(
  later: Iterable<Change>,
  earlier: Iterable<Change>,
  reverse: boolean,
  budget: SkipBudget,
): Iterable<Change> {
  const others = later[Symbol.iterator]();
  let other = others.next();
  for (const change of earlier) {
    const [name, found] = change;
    while (other.done !== true && (reverse ? other.value[0] > name : other.value[0] < name)) {
      yield other.value;
      other = others.next();
    }
    if (other.done !== true && other.value[0] === name) {
      budget.charge(name.length + (found?.value.length ?? 0));
      yield other.value;
      other = others.next();
    } else yield change;
  }
  for (; other.done !== true; other = others.next()) yield other.value;
}
