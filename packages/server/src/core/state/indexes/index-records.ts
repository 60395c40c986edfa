/**
 * The entry lists, marks and orphans of a group's indexes, read from the storage on demand.
 *
 * Stored form (side record 22, from cluster version 8): a name is the id of a registration, a letter, and the fields
 * below. A _routing key_ is a whole key after its length in 2 bytes. A record belongs to the partition of its routing
 * key. The body is that of a key's record (key-record.ts), with the version 1 and an empty value unless stated.
 * - `l`, an entry list: the record's routing key. The value is the list of its positions (`bytes` each), never empty.
 * - `m`, a mark: the routing key of the changed key, and the record's holder. The version is its sequence number.
 * - `o`, an orphan: the record's routing key, and the entry's position.
 * - `s`, a mark in the order of sequence numbers: that number, and then the fields of `m`.
 *
 * A position is an entry's key without the marker, and a holder is a record's key without the bucket's prefix.
 * Invariant: each `m` has exactly one `s`.
 */
import type { KeyRange } from '@kvorum/common';
import {
  bytesToMapKey,
  decodeAll,
  FRAME_BYTES_MAX,
  keysWith,
  mapKeyToBytes,
  NO_KEY,
  PAGE_BYTES_MAX,
  PAGE_KEYS_MAX,
} from '@kvorum/common';
import type { IndexMark } from '@kvorum/common/internal';
import { encodeAll, INDEX_ENTRIES_PER_RECORD_MAX, isRecordOf, tryDecode } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import { decodeKeyRecord } from '../key-value/key-record.ts';
import type { KeyRecord } from '../key-value/key-record.ts';
import { KeyTable } from '../key-value/key-table.ts';
import type { RecordCache } from '../key-value/record-cache.ts';
import type { GroupStorage } from '../side-records.ts';
import { nameToNumber, NUMBER_NAME_LENGTH, numberToName, SIDE_RECORD, sideKinds } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import type { RegisteredIndex, Registration } from './registration-table.ts';

export interface Orphan {
  readonly record: Uint8Array;
  readonly entry: Uint8Array;
  /** The value that the entry has while it names the record. */
  readonly holder: Uint8Array;
  /** Whether the record has a mark of its own. */
  readonly isMarked: boolean;
}

const PREFIX = Uint8Array.of(SIDE_RECORD, sideKinds.indexRecord);
const LIST = 0x6c;
const MARK = 0x6d;
const ORPHAN = 0x6f;
const SEQUENCE = 0x73;
/** The length of a name's id and letter. */
const HEAD_BYTES = NUMBER_NAME_LENGTH + 1;
const LENGTH_BYTES = 2;

/** No client can write a longer key. It is not a setting, because replicas must agree on it. */
const RECORD_KEY_BYTES_MAX = 1024;

export class IndexRecords implements Table {
  readonly #table: KeyTable;
  /**
   * The ids of the registrations that have got all their marks, or all their orphans, since the last flush began. A
   * probe reads nothing for a registration without any, so the entry that adds the first ones must not read either.
   */
  readonly #unflushed = { marks: new Set<number>(), orphans: new Set<number>() };

  private constructor(table: KeyTable) {
    this.#table = table;
  }

  static load(place: GroupStorage, cache: RecordCache): IndexRecords {
    return new IndexRecords(new KeyTable(place, cache, PREFIX));
  }

  /** Returns a frozen copy over `storage`, which must hold what this table's storage holds now. */
  copyOver(storage: GroupStorage['storage']): IndexRecords {
    return new IndexRecords(this.#table.copyOver(storage));
  }

  get unflushedBytes(): number {
    return this.#table.unflushedBytes;
  }

  /** The keys of the entries that the record lists. */
  listOf(index: RegisteredIndex, record: Uint8Array): Uint8Array[] {
    const found = this.#table.get(nameOf(index, LIST, record));
    return found === undefined ? [] : decodeList(found.value).map((position) => joined(index.marker, position));
  }

  /** Like `listOf` for a query, which may use the cache. The entries' positions are views, and must not be kept. */
  listedPositions(index: RegisteredIndex, record: Uint8Array): Uint8Array[] {
    const found = this.#table.forQueries.get(nameOf(index, LIST, record));
    return found === undefined ? [] : decodeList(found.value);
  }

  setList(index: RegisteredIndex, record: Uint8Array, entries: readonly Uint8Array[]): void {
    const name = nameOf(index, LIST, record);
    if (entries.length === 0) return this.#table.remove(name);
    const positions = encodeAll((writer) => writer.list(entries, (w, entry) => w.bytes(positionOf(index, entry))));
    this.#put(name, 1, positions);
  }

  /** The sequence number of a mark; undefined if there is no such mark. */
  sequenceOf(index: Registration, changedKey: Uint8Array, record: Uint8Array): number | undefined {
    if (index.marks === 0) return undefined;
    return this.#get(index, 'marks', nameOf(index, MARK, changedKey, holderOf(index, record)))?.version;
  }

  /** Whether the record has a mark of its own. */
  isMarked(index: Registration, record: Uint8Array): boolean {
    return this.sequenceOf(index, record, record) !== undefined;
  }

  /** The mark must not exist. */
  addMark(index: Registration, mark: IndexMark): void {
    if (index.marks === 0) this.#unflushed.marks.add(index.id);
    const name = nameOf(index, MARK, mark.changedKey, holderOf(index, mark.record));
    this.#put(name, mark.sequence, NO_KEY);
    this.#put(joined(sequenceName(index, mark.sequence), name.subarray(HEAD_BYTES)), 1, NO_KEY);
  }

  removeMark(index: RegisteredIndex, mark: IndexMark): void {
    const name = nameOf(index, MARK, mark.changedKey, holderOf(index, mark.record));
    this.#table.remove(name);
    this.#table.remove(joined(sequenceName(index, mark.sequence), name.subarray(HEAD_BYTES)));
  }

  /** A page of the marks above a sequence number. `next` is the `after` of the following page. */
  marksAfter(index: Registration, after: number): { marks: IndexMark[]; next: number | undefined } {
    if (index.marks === 0 || index.newestMark <= after) return { marks: [], next: undefined };
    const { names, next } = this.#page({
      start: sequenceName(index, after + 1),
      end: sequenceName(index, index.newestMark + 1),
    });
    const marks = names.map((name) => {
      const [changedKey, holder] = split(name, HEAD_BYTES + NUMBER_NAME_LENGTH);
      return { sequence: sequenceIn(name), record: joined(index.prefix, holder), changedKey };
    });
    // A number has only one mark, so the page has passed the number of the name at which it ends.
    return { marks, next: next && sequenceIn(next) };
  }

  hasOrphan(index: Registration, record: Uint8Array, entry: Uint8Array): boolean {
    if (index.orphans === 0) return false;
    return this.#get(index, 'orphans', nameOf(index, ORPHAN, record, positionOf(index, entry))) !== undefined;
  }

  setOrphan(index: Registration, record: Uint8Array, entry: Uint8Array, exists: boolean): void {
    if (index.orphans === 0) this.#unflushed.orphans.add(index.id);
    const name = nameOf(index, ORPHAN, record, positionOf(index, entry));
    if (exists) this.#put(name, 1, NO_KEY);
    else this.#table.remove(name);
  }

  /** A page of the orphans. `from` is the `next` of the page before. */
  orphansFrom(index: Registration, from?: Uint8Array): { orphans: Orphan[]; next: Uint8Array | undefined } {
    if (index.orphans === 0) return { orphans: [], next: undefined };
    const { start, end } = keysWith(headOf(index, ORPHAN));
    const { names, next } = this.#page({ start: from ?? start, end });
    const orphans = names.map((name) => {
      const [record, position] = split(name, HEAD_BYTES);
      const entry = joined(index.marker, position);
      return { record, entry, holder: holderOf(index, record), isMarked: this.isMarked(index, record) };
    });
    return { orphans, next };
  }

  /** The names of the index's first records. Unlike a page, they do not depend on what is flushed or compacted. */
  firstNamesOf({ id }: RegisteredIndex, countMax: number): Uint8Array[] {
    const names: Uint8Array[] = [];
    for (const { key } of this.#table.inOrder(keysWith(mapKeyToBytes(numberToName(id)))))
      if (names.push(key) === countMax) break;
    return names;
  }

  removeNamed(name: Uint8Array): void {
    this.#table.remove(name);
  }

  checkRecord({ key, value }: StateRecord): void {
    if (value === undefined || PREFIX.some((byte, at) => key[at] !== byte)) return;
    const found = decodeKeyRecord(value);
    if (key[PREFIX.length + NUMBER_NAME_LENGTH] === LIST && tryDecode(() => decodeList(found.value)) === undefined)
      throw new CorruptRecord('an entry list of an index is malformed');
  }

  startFlush(): Flush {
    this.#unflushed.marks.clear();
    this.#unflushed.orphans.clear();
    return this.#table.startFlush();
  }

  #get({ id }: RegisteredIndex, kind: 'marks' | 'orphans', name: Uint8Array): KeyRecord | undefined {
    return this.#unflushed[kind].has(id) ? this.#table.getUnflushed(name) : this.#table.get(name);
  }

  #put(name: Uint8Array, version: number, value: Uint8Array): void {
    this.#table.put(name, 0, name.length, version, value, 0, value.length);
  }

  /** `next` directly follows the last name that the page has passed, whether that name is live or removed. */
  #page(range: KeyRange): { names: Uint8Array[]; next: Uint8Array | undefined } {
    const names: Uint8Array[] = [];
    let bytes = 0;
    let next: Uint8Array | undefined;
    for (const { key } of this.#table.scan(range, false, (pausedAt) => (next = pausedAt))) {
      if (names.length === PAGE_KEYS_MAX || bytes >= PAGE_BYTES_MAX)
        return { names, next: joined(names.at(-1) as Uint8Array, Uint8Array.of(0)) };
      names.push(key);
      bytes += key.length;
    }
    return { names, next };
  }
}

/** The key of the record that an entry with this value names; undefined if the value can name no record. */
export function recordNamedBy(prefix: Uint8Array, holder: Uint8Array): Uint8Array | undefined {
  if (prefix.length + holder.length > RECORD_KEY_BYTES_MAX) return undefined;
  const record = joined(prefix, holder);
  return isRecordOf(prefix, record) ? record : undefined;
}

export function holderOf({ prefix }: RegisteredIndex, record: Uint8Array): Uint8Array {
  return record.subarray(prefix.length);
}

/** The routing key in the name of a record. */
export function routingKeyIn(name: Uint8Array): Uint8Array {
  return split(name, name[HEAD_BYTES - 1] === SEQUENCE ? HEAD_BYTES + NUMBER_NAME_LENGTH : HEAD_BYTES)[0];
}

/** During a split, marks and orphans have a tally for each registration. It is named by the head of their names. */
export function tallyOfIndexRecord(name: Uint8Array): string | undefined {
  const letter = name[HEAD_BYTES - 1];
  return letter === MARK || letter === ORPHAN ? bytesToMapKey(name.subarray(0, HEAD_BYTES)) : undefined;
}

/** The marks and orphans of an index in a state with these tallies (record-fates.ts). */
export function backlogOf(
  index: RegisteredIndex,
  tallies: ReadonlyMap<string, number>,
): Pick<Registration, 'marks' | 'orphans'> {
  const countOf = (letter: number): number => tallies.get(bytesToMapKey(headOf(index, letter))) ?? 0;
  return { marks: countOf(MARK), orphans: countOf(ORPHAN) };
}

export function positionOf({ marker }: RegisteredIndex, entry: Uint8Array): Uint8Array {
  return entry.subarray(marker.length);
}

function decodeList(value: Uint8Array): Uint8Array[] {
  return decodeAll(value, (reader) => reader.list(INDEX_ENTRIES_PER_RECORD_MAX, (r) => r.bytes(FRAME_BYTES_MAX)));
}

function headOf({ id }: RegisteredIndex, letter: number): Uint8Array {
  return mapKeyToBytes(numberToName(id) + String.fromCharCode(letter));
}

function nameOf(index: RegisteredIndex, letter: number, routingKey: Uint8Array, rest: Uint8Array = NO_KEY): Uint8Array {
  const name = new Uint8Array(HEAD_BYTES + LENGTH_BYTES + routingKey.length + rest.length);
  const id = numberToName(index.id);
  for (let at = 0; at < NUMBER_NAME_LENGTH; at += 1) name[at] = id.charCodeAt(at);
  name[HEAD_BYTES - 1] = letter;
  name[HEAD_BYTES] = routingKey.length >> 8;
  name[HEAD_BYTES + 1] = routingKey.length;
  name.set(routingKey, HEAD_BYTES + LENGTH_BYTES);
  name.set(rest, name.length - rest.length);
  return name;
}

/** Returns the routing key at this offset of a name, and the rest of the name. */
function split(name: Uint8Array, at: number): [routingKey: Uint8Array, rest: Uint8Array] {
  const end = at + LENGTH_BYTES + (((name[at] as number) << 8) | (name[at + 1] as number));
  return [name.subarray(at + LENGTH_BYTES, end), name.subarray(end)];
}

function sequenceName(index: RegisteredIndex, sequence: number): Uint8Array {
  return joined(headOf(index, SEQUENCE), mapKeyToBytes(numberToName(sequence)));
}

function sequenceIn(name: Uint8Array): number {
  return nameToNumber(bytesToMapKey(name.subarray(HEAD_BYTES, HEAD_BYTES + NUMBER_NAME_LENGTH)));
}

function joined(...parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
