/**
 * The records that a group keeps beside the users' keys, such as timers, leases and sessions. Records of a kind share a
 * prefix, and are addressed by name: the rest of the storage key, as a map key.
 *
 * A record's key is the byte 0x6c, its kind (`sideKinds`) and its name. In a name, a group has 2 bytes, a digest 16 and
 * any other number 7. In a body, numbers are `uint`s. The module that stores a kind specifies it in its header.
 */
import type { GroupId, Reader } from '@kvorum/common';
import { bytesToMapKey, keysWith, mapKeyToBytes, Writer } from '@kvorum/common';
import type { Flush, FlushSteps } from '../storage/record-span.ts';
import { inOneOrder, RecordSpan, spansOf } from '../storage/record-span.ts';
import { beginUnsealed, readSealed, seal, sealAt } from '../storage/sealed-record.ts';
import type { SkipBudget } from '../storage/skip-budget.ts';
import type { AppliedStateStorage, StateRecord } from '../storage/storage-ports.ts';
import type { Table } from './state-machine.ts';
import { MACHINE_RECORD } from './state-machine.ts';

/**
 * The first byte of the machine's own records. They sort after the users' keys, so scans and exports never reach them.
 */
export const SIDE_RECORD = MACHINE_RECORD + 1;

/** The first byte of the records that a group keeps beside its machine's. */
export const GROUP_RECORD = { installed: 0x69, position: 0x6d, counts: 0x6e, lostTime: 0x6f, session: 0x73 } as const;

/** The second byte of a side record. A flush writes the kinds in this order. */
export const sideKinds = {
  restoreDeletions: 0,
  leasedKey: 1,
  lease: 2,
  timerSummary: 3,
  deadline: 4,
  timer: 5,
  resultQueue: 6,
  result: 7,
  resultDeadline: 8,
  intent: 9,
  commit: 10,
  watermark: 11,
  historySummary: 12,
  historySegment: 13,
  expiryTime: 14,
  purges: 15,
  previousSizes: 16,
  usage: 17,
  largeCommits: 18,
  backups: 19,
  discards: 20,
  indexRegistration: 21,
  indexRecord: 22,
} as const;

const readOnDemand: readonly unknown[] = [
  sideKinds.deadline,
  sideKinds.timer,
  sideKinds.result,
  sideKinds.resultDeadline,
  sideKinds.historySegment,
  sideKinds.indexRecord,
];

/** Whether a replica reads this record only when it needs it, and not when it opens. */
export function isReadOnDemand({ key }: StateRecord): boolean {
  return key[0] === MACHINE_RECORD || (key[0] === SIDE_RECORD && readOnDemand.includes(key[1]));
}

/** Whether this is the record of the quotas' tallies, which replicas begin to store at different times. */
export function isTallies({ key }: StateRecord): boolean {
  return key[0] === SIDE_RECORD && key[1] === sideKinds.usage;
}

export interface RecordKind<T> {
  /** The first bytes of the storage keys. */
  readonly prefix: readonly number[];
  /** Names the record in errors. */
  what(group: GroupId): string;
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
  /** Throws CorruptRecord for a record that can be read, but not used. */
  check?(value: T, name: string): void;
}

export interface GroupStorage {
  readonly group: GroupId;
  readonly storage: Pick<AppliedStateStorage, 'get' | 'snapshot' | 'isSlow'>;
}

const FORMAT = 1;
/** The approximate memory of a change, besides its name. */
const CHANGE_BYTES = 128;
const LOAD_BYTES = 1 << 20;

/** The only record of its kind, held in memory. It is not stored while its value is `absent`. */
export class SingleRecord<T> implements Table {
  readonly #kind: RecordKind<NonNullable<T>>;
  readonly #absent: T;
  #value: T;
  #hasChanged = false;

  constructor(place: GroupStorage, kind: RecordKind<NonNullable<T>>, absent: T) {
    this.#kind = kind;
    this.#absent = absent;
    this.#value = storedRecord(place, kind, '') ?? absent;
  }

  get value(): T {
    return this.#value;
  }

  /** Must also be called after a value was changed in place. */
  set(value: T): void {
    this.#value = value;
    this.#hasChanged = true;
  }

  startFlush(): Flush {
    const value = this.#value === this.#absent ? undefined : (this.#value as NonNullable<T>);
    const records = this.#hasChanged ? [encodeRecord(this.#kind, '', value)] : [];
    this.#hasChanged = false;
    return flushOf(records);
  }
}

/**
 * The records of one kind, read from the storage on demand.
 *
 * State: the changes since the last flush, and those of the flush in flight. Invariant: together they override the
 * storage.
 */
export class SideRecords<T> implements Table {
  readonly #place: GroupStorage;
  readonly #kind: RecordKind<T>;
  /** An undefined value is a removal. */
  #changes = new Map<string, T | undefined>();
  #flushing: ReadonlyMap<string, T | undefined> | undefined;
  /**
   * The records that the storage has never been given. Removing one needs no tombstone, and finding it absent needs no
   * read.
   */
  #created = new Set<string>();
  #unflushedBytes = 0;

  constructor(place: GroupStorage, kind: RecordKind<T>) {
    this.#place = place;
    this.#kind = kind;
  }

  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  /** Whether the storage may be out of date about this record. */
  isChanged(name: string): boolean {
    return this.#changes.has(name) || this.#flushing?.has(name) === true;
  }

  get(name: string): T | undefined {
    if (this.#changes.has(name) || this.#created.has(name)) return this.#changes.get(name);
    if (this.#flushing?.has(name) === true) return this.#flushing.get(name);
    return storedRecord(this.#place, this.#kind, name);
  }

  /** Like `set`, for a record that does not exist. */
  create(name: string, value: T): void {
    if (!this.#changes.has(name)) this.#created.add(name);
    this.set(name, value);
  }

  /** The value must never change: it is encoded while a flush is written. */
  set(name: string, value: T): void {
    this.#changes.set(name, value);
    this.#unflushedBytes += CHANGE_BYTES + name.length;
  }

  remove(name: string): void {
    if (this.#created.has(name)) this.#changes.delete(name);
    else this.#changes.set(name, undefined);
    this.#unflushedBytes += CHANGE_BYTES + name.length;
  }

  /** The names of the next stored records from this name on, tombstones included; empty at the end. */
  storedPart(from: string, bytes: number, budget: SkipBudget): readonly { name: string; isRemoved: boolean }[] {
    const kind = this.#kind;
    const range = { start: keyOf(kind, from), end: keysWith(keyOf(kind, '')).end };
    const view = this.#place.storage.snapshot(this.#place.group, range);
    try {
      return view.next(bytes, budget).map(({ key, value }) => ({ name: nameOf(kind, key), isRemoved: !value }));
    } finally {
      view.close();
    }
  }

  checkRecord({ key, value }: StateRecord): void {
    const kind = this.#kind;
    if (value === undefined || kind.prefix.some((byte, at) => key[at] !== byte)) return;
    const decoded = decodeRecord(this.#place.group, kind, value);
    kind.check?.(decoded, nameOf(kind, key));
  }

  startFlush(): Flush {
    const changes = this.#changes;
    this.#flushing = changes;
    this.#changes = new Map();
    this.#created = new Set();
    this.#unflushedBytes = 0;
    return { records: { [Symbol.iterator]: () => this.#encode(changes) }, flushed: () => (this.#flushing = undefined) };
  }

  *#encode(changes: ReadonlyMap<string, T | undefined>): Iterator<RecordSpan> {
    if (changes.size === 0) return;
    const span = new RecordSpan();
    const record = new Writer().raw(keyOf(this.#kind, ''));
    for (const name of [...changes.keys()].sort()) {
      record.truncate(this.#kind.prefix.length);
      for (let at = 0; at < name.length; at += 1) record.u8(name.charCodeAt(at));
      const valueStart = record.length;
      const value = changes.get(name);
      if (value !== undefined) {
        this.#kind.write(beginUnsealed(record, FORMAT), value);
        sealAt(record.memory, valueStart, record.length);
      }
      yield span.moveTo(record.memory, 0, valueStart, record.length, value === undefined);
    }
    record.release();
  }
}

/** Throws CorruptRecord or UnknownFormat. */
export function storedRecord<T>(
  { group, storage }: { group: GroupId; storage: Pick<AppliedStateStorage, 'get'> },
  kind: RecordKind<T>,
  name: string,
): T | undefined {
  const record = storage.get(group, keyOf(kind, name));
  return record && decodeRecord(group, kind, record);
}

/** All stored records of the kind, in order. Throws CorruptRecord or UnknownFormat. */
export function storedRecords<T>(
  place: GroupStorage,
  kind: RecordKind<T>,
): Iterable<readonly [name: string, value: T]> {
  return mapStored(place, kind, (key, value) => [nameOf(kind, key), value]);
}

/** Like `storedRecords`, without the names. */
export function storedValues<T>(place: GroupStorage, kind: RecordKind<T>): Iterable<T> {
  return mapStored(place, kind, (_key, value) => value);
}

function* mapStored<T, Item>(
  { group, storage }: GroupStorage,
  kind: RecordKind<T>,
  itemOf: (key: Uint8Array, value: T) => Item,
): Iterable<Item> {
  const view = storage.snapshot(group, keysWith(keyOf(kind, '')));
  try {
    for (let part = view.next(LOAD_BYTES); part.length > 0; part = view.next(LOAD_BYTES)) {
      for (const { key, value } of part) if (value) yield itemOf(key, decodeRecord(group, kind, value));
    }
  } finally {
    view.close();
  }
}

/** An undefined value gives a tombstone. */
export function encodeRecord<T>(kind: RecordKind<T>, name: string, value: T | undefined): StateRecord {
  const record = value === undefined ? undefined : seal(FORMAT, (writer) => kind.write(writer, value));
  return { key: keyOf(kind, name), value: record };
}

function decodeRecord<T>(group: GroupId, kind: RecordKind<T>, record: Uint8Array): T {
  return readSealed(record, kind.what(group), FORMAT, (reader) => kind.read(reader));
}

function keyOf({ prefix }: RecordKind<unknown>, name: string): Uint8Array {
  return mapKeyToBytes(String.fromCharCode(...prefix) + name);
}

function nameOf({ prefix }: RecordKind<unknown>, key: Uint8Array): string {
  return bytesToMapKey(key.subarray(prefix.length));
}

export const NUMBER_NAME_LENGTH = 7;

/** A safe integer as a name, big-endian, so that names sort as their numbers do. */
export function numberToName(value: number): string {
  const high = Math.floor(value / 2 ** 32);
  const low = value >>> 0;
  return String.fromCharCode(
    (high >>> 16) & 0xff,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 24,
    (low >>> 16) & 0xff,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
}

/** The number with which the name begins. */
export function nameToNumber(name: string): number {
  let value = 0;
  for (let at = 0; at < NUMBER_NAME_LENGTH; at += 1) value = value * 256 + name.charCodeAt(at);
  return value;
}

/** A flush of records that are encoded already. */
export function flushOf(records: readonly StateRecord[]): Flush {
  return { records: spansOf(records), flushed: () => undefined };
}

/** One flush of several tables, whose keys must ascend from each to the next. Calls `onFlushed` once it is on disk. */
export function flushAll(tables: readonly Table[], onFlushed?: () => void): Flush {
  const parts = tables.map((table) => table.startFlush());
  function* inSequence(): FlushSteps {
    for (const { steps } of parts) if (steps !== undefined) yield* steps;
  }
  return {
    steps: parts.some(({ steps }) => steps !== undefined) ? inSequence() : undefined,
    records: { [Symbol.iterator]: () => inOneOrder(...parts.map(({ records }) => records)) },
    flushed: () => {
      for (const { flushed } of parts) flushed();
      onFlushed?.();
    },
  };
}
