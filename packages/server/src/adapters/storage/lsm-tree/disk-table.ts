/**
 * A table in a file that is never changed: blocks, and an index of them, which is a block itself. For the first key of each block it has
 * where that begins (six bytes), its length and checksum (four each), whether keys were removed in it (one), and a filter of its keys. The
 * checksum of the index is in the journal: whatever stands in place of what was written is found out when it is read.
 */
import { crc32 } from 'node:zlib';
import type { KeyRange } from '@kvorum/common';
import { copyBytes, fnv1a, Writer } from '@kvorum/common';
import { CorruptRecord, countBefore, RecordSpan } from '../../../core/index.ts';
import { asNoRoom } from '../disk-room.ts';
import type { FreshFile, StorageFiles, StorageView } from '../storage-files.ts';
import { numberedName, writeAll } from '../storage-files.ts';
import { Block, BlockWriter, u32At } from './block.ts';
import type { BlockCache } from './block-cache.ts';
import { filterOf, mayHave } from './bloom-filter.ts';
import type { Found, SortedTable } from './sorted-table.ts';

/** What the journal knows of a table. */
export interface TableSummary {
  /** Of its file. */
  readonly number: number;
  /** Where the index begins, and the blocks end. */
  readonly indexAt: number;
  readonly indexBytes: number;
  readonly indexChecksum: number;
}

export function tableName(number: number): string {
  return numberedName('table', number);
}

/** A block ends with the record that makes it as large. */
const BLOCK_BYTES = 4 * 1024;
/** So much is written at a time: other work of the node has its turn in between. */
const PART_BYTES = 128 * 1024;
/** So much is synced at a time: a disk that has a large file to write keeps commits of the log waiting. */
const SYNC_BYTES = 4 * 1024 * 1024;

const LENGTH_AT = 6;
const CHECKSUM_AT = 10;
const REMOVED_AT = 14;
const FILTER_AT = 15;

/** A block, and what the index says of it but for its place. */
export interface IndexedBlock {
  readonly block: Block;
  readonly checksum: number;
  readonly hasRemoved: boolean;
  readonly filter: Uint8Array;
}

export class DiskTable implements SortedTable {
  readonly summary: TableSummary;
  readonly #path: string;
  readonly #view: StorageView;
  readonly #cache: BlockCache;
  /** Undefined until it is needed. */
  #index: Block | undefined;
  #users = 1;

  /** `index`: as it was written, if that was a moment ago. */
  constructor(files: StorageFiles, summary: TableSummary, cache: BlockCache, index?: Block) {
    const name = tableName(summary.number);
    this.summary = summary;
    this.#index = index;
    this.#path = files.pathOf(name);
    this.#view = files.view(name);
    this.#cache = cache;
  }

  get recordBytes(): number {
    return this.summary.indexAt;
  }

  recordAt(fraction: number): RecordSpan {
    const position = fraction * this.recordBytes;
    const place = countBefore(this.#readIndex().length, (each) => this.#positionOf(each) <= position) - 1;
    const block = this.#read(place);
    return block.recordAt((position - this.#positionOf(place)) / block.bytes.length);
  }

  /** For as long as somebody reads it, though it may not be needed any more. */
  retain(): void {
    this.#users += 1;
  }

  release(): void {
    this.#users -= 1;
    if (this.#users === 0) this.#view.close();
  }

  find(key: Uint8Array, hash: number): Found {
    const index = this.#readIndex();
    const place = index.floorOf(key);
    if (place < 0) return undefined;
    const filterStart = index.valueStart(place) + FILTER_AT;
    if (!mayHave(hash, index.bytes, filterStart, index.valueEnd(place))) return undefined;
    return this.#findInBlock(place, key);
  }

  #findInBlock(place: number, key: Uint8Array): Found {
    const index = this.#readIndex();
    const bytes = u32At(index.bytes, index.valueStart(place) + LENGTH_AT);
    return this.#cache.find(this.summary.number, place, bytes, key, (into) => this.#read(place, () => into));
  }

  *inOrder(range: KeyRange, reverse: boolean): Iterable<RecordSpan> {
    const index = this.#readIndex();
    // The range may begin within the block before.
    const from = Math.max(0, index.countBefore(range.start) - 1);
    const to = range.end === undefined ? index.length : index.countBefore(range.end);
    for (let taken = 0; taken < to - from; taken += 1) {
      const place = reverse ? to - 1 - taken : from + taken;
      // Who reads many blocks once would drive out those that are read again and again.
      const block = this.#cache.get(this.summary.number, place) ?? this.#read(place);
      yield* block.inOrder(range, reverse);
    }
  }

  /** Undefined behind the last one. */
  blockAt(place: number, memoryFor: (length: number) => Uint8Array): IndexedBlock | undefined {
    const index = this.#readIndex();
    if (place >= index.length) return undefined;
    const at = index.valueStart(place);
    return {
      block: this.#read(place, memoryFor),
      checksum: u32At(index.bytes, at + CHECKSUM_AT),
      hasRemoved: index.bytes[at + REMOVED_AT] === 1,
      filter: index.bytes.subarray(at + FILTER_AT, index.valueEnd(place)),
    };
  }

  #readIndex(): Block {
    const { indexAt, indexBytes, indexChecksum } = this.summary;
    this.#index ??= this.#readChecked(indexAt, new Uint8Array(indexBytes), indexChecksum);
    return this.#index;
  }

  #read(place: number, memoryFor = (length: number): Uint8Array => new Uint8Array(length)): Block {
    const index = this.#readIndex();
    const at = index.valueStart(place);
    const { bytes } = index;
    const into = memoryFor(u32At(bytes, at + LENGTH_AT));
    return this.#readChecked(this.#positionOf(place), into, u32At(bytes, at + CHECKSUM_AT));
  }

  /** Where the block begins in the file. */
  #positionOf(place: number): number {
    const index = this.#readIndex();
    const at = index.valueStart(place);
    const { bytes } = index;
    return ((bytes[at] as number) * 256 + (bytes[at + 1] as number)) * 2 ** 32 + u32At(bytes, at + 2);
  }

  #readChecked(position: number, into: Uint8Array, checksum: number): Block {
    this.#view.read(into, position);
    if (crc32(into) !== checksum) throw new CorruptRecord(`${this.#path} is corrupt at offset ${position}`);
    return new Block(into);
  }
}

/** Writes a table. Rejects with NoRoom where there is none for it. */
export class TableWriter {
  readonly #files: StorageFiles;
  readonly #number: number;
  readonly #file: FreshFile;
  readonly #indexWriter = new Writer();
  readonly #index = new BlockWriter(this.#indexWriter);
  #part = new Writer();
  /** Where the part begins in the file. */
  #partAt = 0;
  #syncedTo = 0;
  #block = new BlockWriter(this.#part);
  /** Of the block that is being made. */
  #firstKey: Uint8Array | undefined;
  #hasRemoved = false;
  #hashes: number[] = [];

  private constructor(files: StorageFiles, number: number, file: FreshFile) {
    this.#files = files;
    this.#number = number;
    this.#file = file;
  }

  static async create(files: StorageFiles, number: number): Promise<TableWriter> {
    return new TableWriter(files, number, await files.make(tableName(number)));
  }

  get hasPart(): boolean {
    return this.#part.length >= PART_BYTES;
  }

  /** Takes records in order, each key once. */
  add(record: RecordSpan): void {
    this.#firstKey ??= copyBytes(record.key);
    this.#hasRemoved ||= record.isRemoved;
    this.#hashes.push(fnv1a(record.bytes, record.start, record.valueStart));
    this.#block.add(record);
    if (this.#block.bytes >= BLOCK_BYTES) this.#endBlock();
  }

  /** Whether it can take a block as it is, and leave none behind that stays small. */
  canTake({ block }: IndexedBlock): boolean {
    const isBetween = this.#firstKey === undefined || this.#block.bytes >= BLOCK_BYTES / 4;
    return isBetween && block.bytes.length >= BLOCK_BYTES / 2;
  }

  /** Takes all records of one at once, as they stand in another table. */
  addBlock({ block, ...indexed }: IndexedBlock): void {
    this.#endBlock();
    this.#part.raw(block.bytes);
    this.#noteBlock(block.show(0, new RecordSpan()).key, block.bytes.length, indexed);
  }

  async writePart(): Promise<void> {
    this.#endBlock();
    const part = this.#part;
    const { written } = part;
    this.#part = new Writer();
    this.#block = new BlockWriter(this.#part);
    await this.#write(written);
    this.#partAt += written.length;
    part.release();
    if (this.#partAt - this.#syncedTo < SYNC_BYTES) return;
    await this.#file.sync();
    this.#syncedTo = this.#partAt;
  }

  /** All of it is on disk when it returns. */
  async finish(): Promise<{ readonly summary: TableSummary; readonly index: Block }> {
    await this.writePart();
    const written = copyBytes(this.#index.finish());
    this.#indexWriter.release();
    const summary = {
      number: this.#number,
      indexAt: this.#partAt,
      indexBytes: written.length,
      indexChecksum: crc32(written),
    };
    await this.#write(written);
    await this.#file.sync();
    await this.#file.close();
    await this.#files.syncNames();
    return { summary, index: new Block(written) };
  }

  /** Gives back what room it has taken. */
  async giveUp(): Promise<void> {
    await this.#file.close();
    await this.#files.remove(tableName(this.#number));
  }

  #endBlock(): void {
    if (this.#firstKey === undefined) return;
    const block = this.#block.finish();
    const indexed = { checksum: crc32(block), hasRemoved: this.#hasRemoved, filter: filterOf(this.#hashes) };
    this.#noteBlock(this.#firstKey, block.length, indexed);
    this.#firstKey = undefined;
    this.#hasRemoved = false;
    this.#hashes = [];
  }

  /** The part ends with the block. */
  #noteBlock(firstKey: Uint8Array, length: number, indexed: Omit<IndexedBlock, 'block'>): void {
    const position = this.#partAt + this.#part.length - length;
    const high = Math.floor(position / 2 ** 32);
    const entry = new Writer().raw(firstKey);
    entry
      .u8(high >>> 8)
      .u8(high)
      .u32(position)
      .u32(length);
    entry.u32(indexed.checksum).bool(indexed.hasRemoved).raw(indexed.filter);
    this.#index.add(new RecordSpan().moveTo(entry.memory, 0, firstKey.length, entry.length, false));
    entry.release();
    this.#block = new BlockWriter(this.#part);
  }

  async #write(bytes: Uint8Array): Promise<void> {
    await writeAll(this.#file, bytes, this.#partAt).catch((error: unknown) => {
      throw asNoRoom(error);
    });
  }
}
