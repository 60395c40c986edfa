/**
 * The stored form of a segment's deferred previous values.
 *
 * The values are entries in the order of their changes. Full parts come first, and the head has the rest, with the
 * number of entries in each part. Invariant: the records depend only on the entries, not on the flushes that wrote
 * them.
 *
 * From cluster version 5, a change without an item 9 or 12 (segment.ts) has deferred its previous value.
 * - A part has its segment's key, followed by the part's number (4 bytes). It holds entries, then the number of entries
 *   in each earlier part, and the number of those parts (4 bytes each). Only the head, whose number is 2^32 - 1, lists
 *   earlier parts. Any other part ends with the entry that brings it to 128 KiB.
 * - The nth entry belongs to the segment's nth deferred change, aborted ones included. It is a length (4 bytes) and the
 *   body of a key's record. It is empty if the key was absent, and one zero byte if a purge has erased it.
 * - Side record 16 lists each span's first segment and the bytes of its entries.
 */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey, decodeAll, DecodeError, mapKeyToBytes, Reader, Writer } from '@kvorum/common';
import { beginUnsealed, readSealed, sealAt } from '../../storage/sealed-record.ts';
import { decodeStored } from '../../storage/storage-ports.ts';
import type { KeyRecord } from '../key-value/key-record.ts';
import { readKeyRecord } from '../key-value/key-record.ts';
import { SIDE_RECORD, sideKinds } from '../side-records.ts';
import { segmentName } from './segment.ts';
import type { SegmentMemory } from './segment-memory.ts';

/** What a change has replaced; undefined if a purge has erased it. */
export type Previous = KeyRecord | 'absent' | undefined;

/** The part number of a head. It sorts last, so a replica snapshot that has a head also has its parts. */
export const HEAD = 2 ** 32 - 1;
/** The entry of a purged value. Any other is the body of a key's record, or empty if the key was absent. */
export const ERASED_ENTRY = Uint8Array.of(0);

const FORMAT = 1;
/** The target size of a part, which ends with the entry that reaches it. */
const PART_BYTES = 128 * 1024;
const PREFIX = String.fromCharCode(SIDE_RECORD, sideKinds.historySegment);

export interface Part {
  readonly entries: readonly Uint8Array[];
  /** The number of entries in each part. Only a head has any. */
  readonly counts: readonly number[];
}

/** A storage key, directly followed by its record. A tombstone has nothing after its key. */
export interface PackedRecord {
  readonly bytes: Uint8Array;
  readonly valueStart: number;
}

/**
 * The storage key of a part. The parts follow their segment, so that a replica snapshot passes both at once and chases
 * neither.
 */
export function partKey(segment: number, part: number): Uint8Array {
  return mapKeyToBytes(
    PREFIX +
      segmentName(segment) +
      String.fromCharCode(part >>> 24, (part >>> 16) & 255, (part >>> 8) & 255, part & 255),
  );
}

/** Whether the key sorts before every part. */
export function precedesParts(key: Uint8Array): boolean {
  return bytesToMapKey(key.subarray(0, PREFIX.length)) < PREFIX;
}

export function isPartKey(key: Uint8Array): boolean {
  return key[0] === SIDE_RECORD && key[1] === sideKinds.historySegment && key.length === SOME_KEY.length;
}

/** Throws CorruptRecord or UnknownFormat. */
export function decodePart(group: GroupId, record: Uint8Array): Part {
  return readSealed(record, `the previous values of group ${group}`, FORMAT, (reader) => {
    const body = reader.raw(reader.remaining);
    const countsEnd = body.length - 4;
    const entriesEnd = countsEnd < 0 ? -1 : countsEnd - 4 * new Reader(body, countsEnd).u32();
    if (entriesEnd < 0) throw new DecodeError('it lists too many parts');
    const [entries, counts] = [[] as Uint8Array[], [] as number[]];
    for (const each = new Reader(body.subarray(0, entriesEnd)); each.remaining > 0;) entries.push(each.sized());
    for (let at = entriesEnd; at < countsEnd; at += 4) counts.push(new Reader(body, at).u32());
    return { entries, counts };
  });
}

/** Throws CorruptRecord. */
export function decodeEntry(entry: Uint8Array): Previous {
  if (entry.length <= ERASED_ENTRY.length) return entry.length === 0 ? 'absent' : undefined;
  return decodeStored('a previous value', () => decodeAll(entry, readKeyRecord));
}

export function entryCountOf({ entries, counts }: Part): number {
  return counts.reduce((sum, count) => sum + count, entries.length);
}

export function encodePart(segment: number, number: number, { entries, counts }: Part): PackedRecord {
  const writer = new Writer(new Uint8Array(0));
  beginPart(writer, entries);
  return finishPart(writer, partKey(segment, number), counts);
}

/** Appends entries to the values of a segment. It builds each part in `writer`, and returns a copy in `memory`. */
export class PartWriter {
  readonly #writer: Writer;
  readonly #memory: SegmentMemory;
  readonly #segment: number;
  readonly #counts: number[];
  #count: number;
  #entryStart = 0;

  constructor(writer: Writer, memory: SegmentMemory, segment: number, head: Part | undefined) {
    this.#writer = writer;
    this.#memory = memory;
    this.#segment = segment;
    this.#counts = [...(head?.counts ?? [])];
    this.#count = head?.entries.length ?? 0;
    beginPart(writer, head?.entries ?? []);
  }

  /** Returns the writer for an entry, which `end` or `cancel` must follow. */
  begin(): Writer {
    this.#entryStart = this.#writer.beginSized();
    return this.#writer;
  }

  /** The size of the entry so far, with its length. */
  get entryBytes(): number {
    return this.#writer.length - this.#entryStart + 4;
  }

  cancel(): void {
    this.#writer.truncate(this.#entryStart - 4);
  }

  /** Returns the part that the entry has filled, if any. */
  end(): PackedRecord | undefined {
    const writer = this.#writer;
    writer.endSized(this.#entryStart);
    this.#count += 1;
    if (writer.length < PART_BYTES) return undefined;
    const part = this.#copy(this.#counts.length, []);
    this.#counts.push(this.#count);
    this.#count = 0;
    beginPart(writer, []);
    return part;
  }

  /** Returns the head as it is now. More entries may follow. */
  head(): PackedRecord {
    return this.#copy(HEAD, this.#counts);
  }

  #copy(number: number, counts: readonly number[]): PackedRecord {
    const { length } = this.#writer;
    const { bytes, valueStart } = finishPart(this.#writer, partKey(this.#segment, number), counts);
    this.#writer.truncate(length);
    return { bytes: this.#memory.copy(bytes), valueStart };
  }
}

const SOME_KEY = partKey(0, 0);

function beginPart(writer: Writer, entries: readonly Uint8Array[]): void {
  beginUnsealed(writer.truncate(0).raw(SOME_KEY), FORMAT);
  for (const entry of entries) writer.u32(entry.length).raw(entry);
}

function finishPart(writer: Writer, key: Uint8Array, counts: readonly number[]): PackedRecord {
  for (const count of counts) writer.u32(count);
  const bytes = writer.u32(counts.length).written;
  bytes.set(key);
  sealAt(bytes, key.length, bytes.length);
  return { bytes, valueStart: key.length };
}
