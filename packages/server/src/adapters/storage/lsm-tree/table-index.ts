/**
 * The index of a table, which has an entry for each block. On disk it is one block with one checksum, and takes 2 % of
 * the table, or more with long keys. It is read in pages, so that memory does not grow with the data.
 *
 * State: the directory, with the first key of each page, where its entries begin, and the running checksum before its
 * entries and before their offsets. Invariants: the directory comes from a pass that verified the whole index; each
 * page is verified again when it is read.
 */
import { crc32 } from 'node:zlib';
import { Writer } from '@kvorum/common';
import { CorruptRecord, RecordSpan } from '../../../core/index.ts';
import { overlap } from '../../../core/storage/cold-read.ts';
import type { StorageView } from '../storage-files.ts';
import { Block, BlockWriter, firstKeyOf, u32At } from './block.ts';
import type { PageCache, Pages } from './page-cache.ts';
import type { TableSummary } from './table-format.ts';

/** The entry of block `place` is at `place % PAGE_ENTRIES` in page `place / PAGE_ENTRIES`. */
export const PAGE_ENTRIES = 64;

/** The pages that are verified between two pauses of `load`. */
const PAGES_PER_STEP = 256;

/** Plain data, so that it can be sent to another thread. */
export interface IndexDirectory {
  readonly length: number;
  /** The first key of each page, encoded as a block. */
  readonly firstKeys: Uint8Array;
  /** The start of each page. Each of these arrays has one more element than there are pages. */
  readonly starts: Uint32Array;
  readonly entryChecksums: Uint32Array;
  readonly offsetChecksums: Uint32Array;
}

type Directory = Omit<IndexDirectory, 'firstKeys'> & { readonly firstKeys: Block };

export class TableIndex {
  readonly #view: StorageView;
  readonly #path: string;
  readonly #summary: TableSummary;
  readonly #cache: PageCache;
  #loaded: Directory | undefined;
  #pages: Pages = [];
  /** The page that a scan or a compaction is passing through, which is not worth caching. */
  #passing: { readonly number: number; readonly page: Block } | undefined;

  constructor(view: StorageView, path: string, summary: TableSummary, cache: PageCache) {
    this.#view = view;
    this.#path = path;
    this.#summary = summary;
    this.#cache = cache;
  }

  /** The number of blocks. */
  get length(): number {
    return this.#directory().length;
  }

  /** The last block whose first key is not higher; -1 if there is none. */
  floorOf(key: Uint8Array): number {
    const number = this.#directory().firstKeys.floorOf(key);
    return number < 0 ? -1 : number * PAGE_ENTRIES + this.#page(number).floorOf(key);
  }

  /** The number of blocks whose first key is lower. */
  countBefore(key: Uint8Array): number {
    const number = this.#directory().firstKeys.floorOf(key);
    return number < 0 ? 0 : number * PAGE_ENTRIES + this.#page(number).countBefore(key);
  }

  /** The page with the entry of this block. */
  pageOf(place: number): Block {
    return this.#page(Math.floor(place / PAGE_ENTRIES));
  }

  /** Like `pageOf`, but does not cache the page, for a reader that will not return to it. */
  passingPageOf(place: number): Block {
    const number = Math.floor(place / PAGE_ENTRIES);
    if (this.#passing?.number !== number) this.#passing = { number, page: this.#pages[number] ?? this.#read(number) };
    return this.#passing.page;
  }

  /** The bytes of an index of only the first `length` blocks, in parts. Throws CorruptRecord. */
  *prefix(length: number): Generator<Uint8Array, void, void> {
    const offsets = new Writer();
    let entries = new Writer();
    for (let place = 0; place < length; place += PAGE_ENTRIES) {
      const page = this.passingPageOf(place);
      const start = this.#directory().starts[place / PAGE_ENTRIES] as number;
      const count = Math.min(PAGE_ENTRIES, length - place);
      for (let entry = 0; entry < count; entry += 1) offsets.u32(start + (entry === 0 ? 0 : page.valueEnd(entry - 1)));
      entries.part(page.bytes, 0, page.valueEnd(count - 1));
      if ((place / PAGE_ENTRIES + 1) % PAGES_PER_STEP !== 0) continue;
      yield entries.finish();
      entries = new Writer();
    }
    yield entries.raw(offsets.u32(length).finish()).finish();
  }

  /** Frees the pages. */
  close(): void {
    this.#pages.fill(undefined);
  }

  /**
   * Verifies the index and builds the directory, with pauses. Otherwise the first use does that at once. Throws
   * CorruptRecord.
   */
  *load(): Generator<void, void, void> {
    const { indexBytes, indexChecksum } = this.#summary;
    const length = u32At(this.#fill(new Uint8Array(4), indexBytes - 4), 0);
    const entriesEnd = indexBytes - 4 * (length + 1);
    if (entriesEnd < 0) throw this.#corrupt();
    const offsets = this.#fill(new Uint8Array(indexBytes - entriesEnd), entriesEnd);
    const pages = Math.ceil(length / PAGE_ENTRIES);
    const starts = Uint32Array.from({ length: pages + 1 }, (_, number) =>
      number < pages ? u32At(offsets, 4 * PAGE_ENTRIES * number) : entriesEnd,
    );
    const entryChecksums = new Uint32Array(pages + 1);
    const firstKeys = yield* this.#readEntries(starts, entryChecksums);
    const offsetChecksums = new Uint32Array(pages + 1).fill(entryChecksums[pages] as number);
    for (let number = 0; number < pages; number += 1) {
      const ofPage = offsets.subarray(4 * PAGE_ENTRIES * number, 4 * Math.min(PAGE_ENTRIES * (number + 1), length));
      offsetChecksums[number + 1] = crc32(ofPage, offsetChecksums[number]);
    }
    if (crc32(offsets.subarray(-4), offsetChecksums[pages]) !== indexChecksum) throw this.#corrupt();
    this.adopt({ length, firstKeys, starts, entryChecksums, offsetChecksums });
  }

  /** Throws CorruptRecord. */
  get directory(): IndexDirectory {
    return { ...this.#directory(), firstKeys: this.#directory().firstKeys.bytes };
  }

  /** Takes the result of a `load` of the same index. */
  adopt(directory: IndexDirectory): void {
    this.#pages = new Array<Block | undefined>(directory.starts.length - 1).fill(undefined);
    this.#loaded = { ...directory, firstKeys: new Block(directory.firstKeys) };
  }

  /** Fills in the running checksums, and returns the first keys. `starts` is not verified yet. */
  *#readEntries(starts: Uint32Array, checksums: Uint32Array): Generator<void, Uint8Array, void> {
    if (starts[0] !== 0 || starts.some((start, number) => start <= (starts[number - 1] ?? -1))) throw this.#corrupt();
    const writer = new Writer();
    const firstKeys = new BlockWriter(writer);
    let memory = new Uint8Array(0);
    for (let number = 0; number + 1 < starts.length; number += 1) {
      const start = starts[number] as number;
      const bytes = (starts[number + 1] as number) - start;
      if (bytes > memory.length) memory = new Uint8Array(bytes);
      const entries = this.#fill(memory.subarray(0, bytes), start);
      checksums[number + 1] = crc32(entries, checksums[number]);
      const key = firstKeyOf(entries);
      firstKeys.add(new RecordSpan().moveTo(key, 0, key.length, key.length, false));
      if ((number + 1) % PAGES_PER_STEP === 0) yield;
    }
    firstKeys.finish();
    return writer.finish();
  }

  #directory(): Directory {
    if (this.#loaded === undefined) Array.from(this.load());
    return this.#loaded as Directory;
  }

  #page(number: number): Block {
    const cached = this.#pages[number];
    if (cached !== undefined) return cached;
    const page = this.#read(number);
    this.#cache.add(this.#pages, number, page);
    return page;
  }

  /** Makes a block of the page's entries and their offsets. */
  #read(number: number): Block {
    const { length, starts, entryChecksums, offsetChecksums } = this.#directory();
    const start = starts[number] as number;
    const entryBytes = (starts[number + 1] as number) - start;
    const count = Math.min(PAGE_ENTRIES, length - PAGE_ENTRIES * number);
    const bytes = new Uint8Array(entryBytes + 4 * (count + 1));
    const [entries, offsets] = [bytes.subarray(0, entryBytes), bytes.subarray(entryBytes, -4)];
    const offsetsAt = (starts.at(-1) as number) + 4 * PAGE_ENTRIES * number;
    overlap([entries, offsets], (part) => this.#fill(part, part === entries ? start : offsetsAt));
    const isIntact =
      crc32(entries, entryChecksums[number]) === entryChecksums[number + 1] &&
      crc32(offsets, offsetChecksums[number]) === offsetChecksums[number + 1];
    if (!isIntact) throw this.#corrupt();
    const numbers = new DataView(bytes.buffer, entryBytes);
    for (let at = 0; at < offsets.length; at += 4) numbers.setUint32(at, numbers.getUint32(at) - start);
    numbers.setUint32(offsets.length, count);
    return new Block(bytes);
  }

  #fill(into: Uint8Array, offset: number): Uint8Array {
    this.#view.read(into, this.#summary.indexAt + offset);
    return into;
  }

  #corrupt(): CorruptRecord {
    return new CorruptRecord(`${this.#path} is corrupt at offset ${this.#summary.indexAt}`);
  }
}
