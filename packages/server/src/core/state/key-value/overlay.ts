/**
 * The unflushed changes to keys: the latest change of each key, by key and in key order.
 *
 * State: the keys, packed into one buffer; references to the buffers that hold the values, mostly log entries, which
 * are kept until the flush anyway; the offsets of each key and its latest value; and an open-addressing hash table over
 * them. The keys have their own buffer because they are compared often, and together stay in the CPU cache. A change is
 * only appended, and is indexed at the next lookup: indexing thousands at once keeps the table in the cache, whereas
 * each by itself would miss it three times.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, fnv1a, Writer } from '@kvorum/common';
import { isHidden, linkOf } from '@kvorum/common/internal';
import { BufferRuns } from '../../storage/buffer-runs.ts';
import { compareKey, countBefore } from '../../storage/key-order.ts';
import { RecordSpan } from '../../storage/record-span.ts';
import { sealAt } from '../../storage/sealed-record.ts';
import { comparePlaces, sortedPlaces } from '../../storage/sorted-keys.ts';
import { isOwnerRecord } from '../attachments/attachments.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import type { KeyRecord, Lifetime } from './key-record.ts';
import { beginKeyRecord, lifetimeIn } from './key-record.ts';
import { ABSENT, OLDER, REMOVED, ReplacedValues, UNKNOWN } from './replaced-values.ts';

/** A key as a map key, and its current record; undefined if the key was removed. */
export type Change = readonly [name: string, found: KeyRecord | undefined];

/**
 * The fields of a change: the offsets of its key, the index of its value's buffer, the offsets of the value, and the
 * key's hash.
 */
const KEY_START = 0;
const KEY_END = 1;
const PIECE = 2;
const START = 3;
const END = 4;
const HASH = 5;
/**
 * The field that tells whether to keep what a change replaces. It takes the place of the hash until the change is
 * indexed.
 */
const KEEPS_REPLACED = HASH;
const FIELDS = 6;

/** The most changes that wait to be indexed. Indexing this many takes a millisecond or two. */
const APPENDED_MAX = 8192;
const SLOTS_MIN = 16;
const KEY_BYTES_MIN = 64;
/**
 * The longest probe sequence. A longer one means that keys were chosen to collide, so the table is rehashed with
 * another seed.
 */
const DISTANCE_MAX = 100;

const NO_VALUE = new Uint8Array();

export class Overlay {
  hasOwnerRecord = false;
  /** The key under which each link was last written, by its id. A later change may have replaced the link. */
  readonly links = new Map<string, string>();
  readonly #keys = new Writer(new Uint8Array(KEY_BYTES_MIN));
  #pieces: Uint8Array[] = [];
  readonly #runs = new BufferRuns();
  /**
   * The fields of each change: first the latest of each indexed key, in order of first change, and then the changes
   * appended since.
   */
  #changes = new Int32Array((SLOTS_MIN / 2) * FIELDS);
  #versions = new Float64Array(SLOTS_MIN / 2);
  /** The lifetimes of the changes that have one, by change number. */
  #lifetimes = new Map<number, Lifetime>();
  #count = 0;
  #appended = 0;
  /** The hash table. A slot holds a change number plus one, or 0 if it is free, as at least half are. */
  #slots = new Int32Array(SLOTS_MIN);
  #seed = 0;
  /** The numbers of the changes that have been sorted so far, in key order. */
  #inOrder: number[] = [];
  readonly #replaced = new ReplacedValues(this.#keys, this.#pieces);

  /** An upper bound on the number of changed keys. */
  get size(): number {
    return this.#count + this.#appended;
  }

  /** The replaced values: one for each change with `keepsReplaced`, and for each call of `keepPresent`. */
  get replaced(): ReplacedValues {
    this.#index();
    return this.#replaced;
  }

  /** Keeps the key's present record, for a change that is applied later. */
  keepPresent(key: Uint8Array): void {
    const change = this.#latestOf(key);
    if (change >= 0) this.#keepReplaced(change);
    else this.#replaced.add(OLDER, UNKNOWN, this.#keys.length, this.#keys.raw(key).length);
  }

  /** The key's latest change; undefined if it has none. */
  get(key: Uint8Array): { readonly found: KeyRecord | undefined } | undefined {
    const change = this.#latestOf(key);
    return change < 0 ? undefined : { found: this.#found(change) };
  }

  /** The number of the key's latest change; -1 if it has none. */
  #latestOf(key: Uint8Array): number {
    this.#index();
    if (this.#count === 0) return -1;
    return (this.#slots[this.#slotOf(key, 0, key.length, this.#hashOf(key, 0, key.length))] as number) - 1;
  }

  /** Returns a copy for reading keys. It shares only the values, which never change. */
  copy(): Overlay {
    const copy = new Overlay();
    copy.#keys.raw(this.#keys.written);
    copy.#pieces = this.#pieces.slice();
    copy.#changes = this.#changes.slice();
    copy.#versions = this.#versions.slice();
    copy.#lifetimes = new Map(this.#lifetimes);
    copy.#count = this.#count;
    copy.#appended = this.#appended;
    copy.#slots = this.#slots.slice();
    copy.#seed = this.#seed;
    copy.#inOrder = this.#inOrder.slice();
    return copy;
  }

  remove(key: Uint8Array, keepsReplaced = false): void {
    this.append(key, 0, key.length, REMOVED, NO_VALUE, 0, 0, undefined, keepsReplaced);
  }

  /** Sets a key to a value, each given as a slice. The bytes of the value must never change. */
  append(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    version: Version,
    piece: Uint8Array,
    start: number,
    end: number,
    lifetime?: Lifetime,
    keepsReplaced = false,
  ): void {
    const change = this.#count + this.#appended;
    if (isHidden(key, keyStart, keyEnd)) this.hasOwnerRecord ||= isOwnerRecord(key.subarray(keyStart, keyEnd));
    const id = end > start && isHidden(piece, start, end) ? linkOf(piece.subarray(start, end)) : undefined;
    if (id !== undefined) this.links.set(id, bytesToMapKey(key.subarray(keyStart, keyEnd)));
    const kept = lifetime && lifetimeIn(lifetime);
    if (kept !== undefined) this.#lifetimes.set(change, kept);
    if (change === this.#versions.length) this.#grow();
    if (this.#runs.moveTo(piece)) this.#pieces.push(this.#runs.bytes);
    const at = change * FIELDS;
    this.#changes[at + KEY_START] = this.#keys.length;
    this.#changes[at + KEY_END] = this.#keys.part(key, keyStart, keyEnd).length;
    this.#changes[at + PIECE] = this.#pieces.length - 1;
    this.#changes[at + START] = this.#runs.offset + start;
    this.#changes[at + END] = this.#runs.offset + end;
    this.#changes[at + KEEPS_REPLACED] = keepsReplaced ? 1 : 0;
    this.#versions[change] = version;
    this.#appended += 1;
    if (this.#appended === APPENDED_MAX) this.#index();
  }

  #grow(): void {
    const [changes, versions] = [this.#changes, this.#versions];
    this.#changes = new Int32Array(2 * changes.length);
    this.#changes.set(changes);
    this.#versions = new Float64Array(2 * versions.length);
    this.#versions.set(versions);
  }

  /** Adds the appended changes to the hash table. */
  #index(): void {
    let slots = this.#slots.length;
    while (slots <= 2 * (this.#count + this.#appended)) slots *= 2;
    if (slots > this.#slots.length) this.#rebuild(slots);
    const { memory } = this.#keys;
    const changes = this.#changes;
    for (let change = this.#count; this.#appended > 0; this.#appended -= 1, change += 1) {
      const start = this.#of(change, KEY_START);
      const end = this.#of(change, KEY_END);
      const hash = this.#hashOf(memory, start, end);
      const slot = this.#slotOf(memory, start, end, hash);
      const isNew = this.#slots[slot] === 0;
      if (isNew) {
        this.#count += 1;
        this.#slots[slot] = this.#count;
      }
      const latest = (this.#slots[slot] as number) - 1;
      const at = latest * FIELDS;
      if (this.#of(change, KEEPS_REPLACED) === 1) {
        if (isNew) this.#replaced.add(OLDER, UNKNOWN, start, end);
        else this.#keepReplaced(latest);
      }
      this.#versions[latest] = this.#versions[change] as number;
      if (this.#lifetimes.size > 0) this.#moveLifetime(change, latest);
      for (let field = isNew ? KEY_START : PIECE; field <= END; field += 1)
        changes[at + field] = this.#of(change, field);
      changes[at + HASH] = hash;
      const distance = (slot - hash) & (this.#slots.length - 1);
      if (distance > DISTANCE_MAX) this.#rehash();
    }
  }

  #keepReplaced(change: number): void {
    const version = this.#versions[change] as number;
    this.#replaced.add(
      version,
      this.#of(change, PIECE),
      this.#of(change, START),
      this.#of(change, END),
      this.#lifetimeOf(change),
    );
  }

  #moveLifetime(from: number, to: number): void {
    if (from === to) return;
    const lifetime = this.#lifetimes.get(from);
    this.#lifetimes.delete(from);
    if (lifetime === undefined) this.#lifetimes.delete(to);
    else this.#lifetimes.set(to, lifetime);
  }

  /**
   * Yields the changes from `start` up to but excluding `end`, in key order or in reverse. An undefined `end` is
   * unbounded.
   */
  *inOrder(start: Uint8Array, end: Uint8Array | undefined, reverse: boolean): Iterable<Change> {
    const order = this.#order();
    const placeOf = (key: Uint8Array): number =>
      countBefore(order.length, (place) => this.#compare(key, order[place] as number) > 0);
    const from = placeOf(start);
    const to = end === undefined ? order.length : placeOf(end);
    for (let taken = 0; taken < to - from; taken += 1) {
      const change = order[reverse ? to - 1 - taken : from + taken] as number;
      yield [bytesToMapKey(this.#keyOf(change)), this.#found(change)];
    }
  }

  /** Calls back with the buffer and offsets of each key. */
  eachKey(take: (bytes: Uint8Array, start: number, end: number) => void): void {
    this.#index();
    for (let change = 0; change < this.#count; change += 1)
      take(this.#keys.memory, this.#of(change, KEY_START), this.#of(change, KEY_END));
  }

  /**
   * Like `eachKey`, with the size of the key's value, and that of the stored one if the flush has looked it up. Either
   * can be `ABSENT`.
   */
  eachSize(
    take: (bytes: Uint8Array, start: number, end: number, valueBytes: number, storedBytes?: number) => void,
  ): void {
    const storedBytesAt = this.replaced.storedSizes();
    for (let change = 0; change < this.#count; change += 1) {
      const start = this.#of(change, KEY_START);
      const valueBytes = this.#isRemoved(change) ? ABSENT : this.#of(change, END) - this.#of(change, START);
      take(this.#keys.memory, start, this.#of(change, KEY_END), valueBytes, storedBytesAt(start));
    }
  }

  /** Yields all changes as storage records, in key order. `prefix` precedes each key. */
  *records(prefix: Uint8Array = Uint8Array.of(MACHINE_RECORD)): Iterable<RecordSpan> {
    const span = new RecordSpan();
    const record = new Writer().raw(prefix);
    for (const change of this.#order()) {
      record.truncate(prefix.length);
      record.part(this.#keys.memory, this.#of(change, KEY_START), this.#of(change, KEY_END));
      const valueStart = record.length;
      const isRemoved = this.#isRemoved(change);
      if (!isRemoved) {
        const version = this.#versions[change] as number;
        const lifetime = this.#lifetimeOf(change);
        beginKeyRecord(record, lifetime === undefined ? { version } : { version, ...lifetime });
        record.part(this.#memoryOf(change), this.#of(change, START), this.#of(change, END));
        sealAt(record.memory, valueStart, record.length);
      }
      yield span.moveTo(record.memory, 0, valueStart, record.length, isRemoved);
    }
    record.release();
  }

  #of(change: number, field: number): number {
    return this.#changes[change * FIELDS + field] as number;
  }

  #memoryOf(change: number): Uint8Array {
    return this.#pieces[this.#of(change, PIECE)] as Uint8Array;
  }

  #keyOf(change: number): Uint8Array {
    return this.#keys.memory.subarray(this.#of(change, KEY_START), this.#of(change, KEY_END));
  }

  #isRemoved(change: number): boolean {
    return this.#versions[change] === REMOVED;
  }

  #lifetimeOf(change: number): Lifetime | undefined {
    return this.#lifetimes.size === 0 ? undefined : this.#lifetimes.get(change);
  }

  #found(change: number): KeyRecord | undefined {
    if (this.#isRemoved(change)) return undefined;
    const value = this.#memoryOf(change).subarray(this.#of(change, START), this.#of(change, END));
    const version = this.#versions[change] as number;
    const lifetime = this.#lifetimeOf(change);
    return lifetime === undefined ? { version, value } : { version, value, ...lifetime };
  }

  /** Negative if the key comes before that of the change. */
  #compare(key: Uint8Array, change: number, start = 0, end = key.length): number {
    return compareKey(key, this.#keys.memory, this.#of(change, KEY_START), this.#of(change, KEY_END), start, end);
  }

  #hashOf(key: Uint8Array, start: number, end: number): number {
    return fnv1a(key, start, end, this.#seed) | 0;
  }

  /** The slot that holds the key, or else the free slot where it belongs. */
  #slotOf(key: Uint8Array, start: number, end: number, hash: number): number {
    const last = this.#slots.length - 1;
    for (let slot = hash & last; ; slot = (slot + 1) & last) {
      const taken = this.#slots[slot] as number;
      if (taken === 0 || (this.#of(taken - 1, HASH) === hash && this.#compare(key, taken - 1, start, end) === 0))
        return slot;
    }
  }

  /** Rebuilds the hash table with a new seed. */
  #rehash(): void {
    this.#seed += 1;
    for (let change = 0; change < this.#count; change += 1) {
      const hash = this.#hashOf(this.#keys.memory, this.#of(change, KEY_START), this.#of(change, KEY_END));
      this.#changes[change * FIELDS + HASH] = hash;
    }
    this.#rebuild(this.#slots.length);
  }

  #rebuild(length: number): void {
    this.#slots = new Int32Array(length);
    for (let change = 0; change < this.#count; change += 1) {
      const hash = this.#of(change, HASH);
      let slot = hash & (length - 1);
      while (this.#slots[slot] !== 0) slot = (slot + 1) & (length - 1);
      this.#slots[slot] = change + 1;
    }
  }

  #order(): readonly number[] {
    this.#index();
    const order = this.#inOrder;
    if (order.length === this.#count) return order;
    const keys = { bytes: this.#keys.memory, bounds: this.#changes, stride: FIELDS };
    let unmoved = order.length;
    const added = sortedPlaces(keys, unmoved, this.#count);
    for (const change of added) order.push(change);
    // Merges in place from the back, so that keys added in ascending order move no others.
    for (let left = added.length; left > 0; left -= 1) {
      const change = added[left - 1] as number;
      const place = countBefore(unmoved, (each) => comparePlaces(keys, order[each] as number, change) < 0);
      for (; unmoved > place; unmoved -= 1) order[unmoved - 1 + left] = order[unmoved - 1] as number;
      order[place + left - 1] = change;
    }
    return order;
  }
}
