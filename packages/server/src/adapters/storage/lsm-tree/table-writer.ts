/** Writes a table file in parts, and yields to the event loop between them. table-format.ts describes the file. */
import { crc32 } from 'node:zlib';
import { copyBytes, fnv1a, Writer } from '@kvorum/common';
import { RecordSpan } from '../../../core/index.ts';
import { asNoRoom } from '../disk-room.ts';
import type { FreshFile, StorageFiles } from '../storage-files.ts';
import { writeAll } from '../storage-files.ts';
import { BlockWriter, firstKeyOf } from './block.ts';
import { filterOf } from './bloom-filter.ts';
import { IndexWriter } from './index-writer.ts';
import type { BlockFacts, IndexedBlock, TableSummary } from './table-format.ts';
import { tableName, writeIndexValue } from './table-format.ts';
import { ValueReference } from './value-reference.ts';

/** The target size of a block, which ends with the record that reaches it. */
const BLOCK_BYTES = 4 * 1024;
/** The bytes of one write. */
const PART_BYTES = 128 * 1024;
/** The bytes between two fsyncs. A disk that syncs a large file delays WAL writes. */
const SYNC_BYTES = 4 * 1024 * 1024;

/** Writes a table. Its methods reject with NoRoom if the disk is full. */
export class TableWriter {
  readonly #files: StorageFiles;
  readonly #number: number;
  readonly #file: FreshFile;
  readonly #index: IndexWriter;
  #part = new Writer();
  /** Where the part begins in the file. */
  #partAt = 0;
  #syncedTo = 0;
  #block = new BlockWriter(this.#part);
  /** These four fields describe the block that is being written. */
  #firstKey: Uint8Array | undefined;
  #hasRemoved = false;
  #hashes: number[] = [];
  #referencedBytes = 0;
  /** The referenced bytes of all finished blocks. */
  #referencedSum = 0;

  private constructor(files: StorageFiles, number: number, file: FreshFile) {
    this.#files = files;
    this.#number = number;
    this.#file = file;
    this.#index = new IndexWriter(files, `${tableName(number)}-index`);
  }

  static async create(files: StorageFiles, number: number): Promise<TableWriter> {
    return new TableWriter(files, number, await files.make(tableName(number)));
  }

  /** The size of the file so far. */
  get bytes(): number {
    return this.#partAt;
  }

  get hasPart(): boolean {
    return this.#part.length >= PART_BYTES;
  }

  /** Appends a record. Records must be added in key order, without duplicates. */
  add(record: RecordSpan): void {
    this.#firstKey ??= copyBytes(record.key);
    this.#hasRemoved ||= record.isRemoved;
    this.#hashes.push(fnv1a(record.bytes, record.start, record.valueStart));
    this.#referencedBytes += ValueReference.of(record)?.length ?? 0;
    this.#block.add(record);
    if (this.#block.bytes >= BLOCK_BYTES) this.#endBlock();
  }

  /** Whether the block can be copied whole, without leaving a small block in the table. */
  canTake({ block }: IndexedBlock): boolean {
    const isBetween = this.#firstKey === undefined || this.#block.bytes >= BLOCK_BYTES / 4;
    return isBetween && block.bytes.length >= BLOCK_BYTES / 2;
  }

  /** Copies a whole block of another table, unchanged. */
  addBlock(indexed: IndexedBlock): void {
    const { bytes } = indexed.block;
    this.#endBlock();
    this.#part.raw(bytes);
    this.#noteBlock(firstKeyOf(bytes), bytes.length, indexed);
  }

  async writePart(): Promise<void> {
    this.#endBlock();
    const part = this.#part;
    const { written } = part;
    this.#part = new Writer();
    this.#block = new BlockWriter(this.#part);
    await this.#append(written);
    part.release();
    await this.#index.spill();
  }

  /** Completes the table. It is on disk when this resolves. */
  async finish(): Promise<TableSummary> {
    await this.writePart();
    const indexAt = this.#partAt;
    const indexChecksum = await this.#index.finish((part) => this.#append(part));
    await this.#file.sync();
    await this.#file.close();
    await this.#files.syncNames();
    return { number: this.#number, indexAt, indexBytes: this.#partAt - indexAt, indexChecksum };
  }

  /** Removes the unfinished files. */
  async giveUp(): Promise<void> {
    await this.#index.discard();
    await this.#file.close();
    await this.#files.remove(tableName(this.#number));
  }

  #endBlock(): void {
    if (this.#firstKey === undefined) return;
    const block = this.#block.finish();
    const indexed = {
      checksum: crc32(block),
      hasRemoved: this.#hasRemoved,
      filter: filterOf(this.#hashes),
      referencedBytes: this.#referencedBytes,
    };
    this.#noteBlock(this.#firstKey, block.length, indexed);
    this.#firstKey = undefined;
    this.#hasRemoved = false;
    this.#hashes = [];
    this.#referencedBytes = 0;
  }

  /** Adds the index entry of the block at the end of the current part. */
  #noteBlock(firstKey: Uint8Array, length: number, facts: BlockFacts): void {
    const position = this.#partAt + this.#part.length - length;
    const entry = new Writer().raw(firstKey);
    this.#referencedSum += facts.referencedBytes;
    writeIndexValue(entry, position, length, facts, this.#referencedSum);
    this.#index.add(new RecordSpan().moveTo(entry.memory, 0, firstKey.length, entry.length, false));
    entry.release();
    this.#block = new BlockWriter(this.#part);
  }

  async #append(bytes: Uint8Array): Promise<void> {
    await writeAll(this.#file, bytes, this.#partAt).catch((error: unknown) => {
      throw asNoRoom(error);
    });
    this.#partAt += bytes.length;
    if (this.#partAt - this.#syncedTo < SYNC_BYTES) return;
    await this.#file.sync();
    this.#syncedTo = this.#partAt;
  }
}
