/**
 * One kind of record that the machine keeps beside the users' keys, such as timers or leases. Records are addressed by name: the rest
 * of the storage key, as a map key.
 *
 * State: the changes since the last flush, and those of the flush in flight. Invariant: together they override the storage.
 */
import type { GroupId, Reader } from '@kvorum/common';
import { bytesToMapKey, keysWith, mapKeyToBytes, Writer } from '@kvorum/common';
import type { Flush } from '../storage/record-span.ts';
import { inOneOrder, RecordSpan } from '../storage/record-span.ts';
import { beginUnsealed, readSealed, sealAt } from '../storage/sealed-record.ts';
import type { SkipBudget } from '../storage/skip-budget.ts';
import type { AppliedStateStorage, StateRecord } from '../storage/storage-ports.ts';
import { MACHINE_RECORD } from './state-machine.ts';

/** The first byte of their keys. They sort behind the users' keys, so scans and exports never reach them. */
export const SIDE_RECORD = MACHINE_RECORD + 1;

/** The second byte. A flush writes the kinds in this order. */
export const sideKinds = {
  leasedKey: 1,
  lease: 2,
  timerSummary: 3,
  deadline: 4,
  timer: 5,
  resultQueue: 6,
  result: 7,
  resultDeadline: 8,
} as const;

export interface RecordKind<T> {
  readonly tag: number;
  /** Names the record in errors. */
  readonly what: string;
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
}

export interface GroupStorage {
  readonly group: GroupId;
  readonly storage: Pick<AppliedStateStorage, 'get' | 'snapshot'>;
}

const FORMAT = 1;
const PREFIX_BYTES = 2;
/** About the memory that a change takes besides its name. */
const CHANGE_BYTES = 128;
const LOAD_BYTES = 1 << 20;

export class SideRecords<T> {
  readonly #place: GroupStorage;
  readonly #kind: RecordKind<T>;
  /** An undefined value is a removal. */
  #changes = new Map<string, T | undefined>();
  #flushing: ReadonlyMap<string, T | undefined> | undefined;
  /** The changed records that the storage has never been given. Removing one needs no tombstone. */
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
    if (this.#changes.has(name)) return this.#changes.get(name);
    if (this.#flushing?.has(name) === true) return this.#flushing.get(name);
    const record = this.#place.storage.get(this.#place.group, this.#keyOf(name));
    return record && decodeSideRecord(this.#kind, record);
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
    if (this.#created.delete(name)) this.#changes.delete(name);
    else this.#changes.set(name, undefined);
    this.#unflushedBytes += CHANGE_BYTES + name.length;
  }

  /** All stored records, in order. For loading, when nothing has changed yet. */
  *stored(): Iterable<readonly [name: string, value: T]> {
    const view = this.#place.storage.snapshot(this.#place.group, keysWith(this.#keyOf('')));
    try {
      for (let part = view.next(LOAD_BYTES); part.length > 0; part = view.next(LOAD_BYTES)) {
        for (const { key, value } of part) if (value) yield [nameOf(key), decodeSideRecord(this.#kind, value)];
      }
    } finally {
      view.close();
    }
  }

  /** The next stored records from this name on, tombstones included; empty at the end. */
  storedPart(from: string, bytes: number, budget: SkipBudget): readonly StateRecord[] {
    const range = { start: this.#keyOf(from), end: keysWith(this.#keyOf('')).end };
    const view = this.#place.storage.snapshot(this.#place.group, range);
    try {
      return view.next(bytes, budget);
    } finally {
      view.close();
    }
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
    const record = new Writer().u8(SIDE_RECORD).u8(this.#kind.tag);
    for (const name of [...changes.keys()].sort()) {
      record.truncate(PREFIX_BYTES);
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

  #keyOf(name: string): Uint8Array {
    return mapKeyToBytes(String.fromCharCode(SIDE_RECORD, this.#kind.tag) + name);
  }
}

/** Throws CorruptRecord or UnknownFormat. */
export function decodeSideRecord<T>(kind: RecordKind<T>, record: Uint8Array): T {
  return readSealed(record, kind.what, FORMAT, (reader) => kind.read(reader));
}

export function nameOf(key: Uint8Array): string {
  return bytesToMapKey(key.subarray(PREFIX_BYTES));
}

export const NUMBER_NAME_LENGTH = 7;

/** A safe integer as a name, big-endian, so that names sort as their numbers do. */
export function numberToName(value: number): string {
  const high = Math.floor(value / 2 ** 32);
  const low = value >>> 0;
  const bytes = [high >>> 16, high >>> 8, high, low >>> 24, low >>> 16, low >>> 8, low];
  return String.fromCharCode(...bytes.map((byte) => byte & 0xff));
}

/** The number with which the name begins. */
export function nameToNumber(name: string): number {
  let value = 0;
  for (let at = 0; at < NUMBER_NAME_LENGTH; at += 1) value = value * 256 + name.charCodeAt(at);
  return value;
}

/** One flush of several, whose keys must ascend from each to the next. */
export function joinFlushes(...parts: readonly Flush[]): Flush {
  return {
    records: { [Symbol.iterator]: () => inOneOrder(...parts.map(({ records }) => records)) },
    flushed: () => {
      for (const { flushed } of parts) flushed();
    },
  };
}
