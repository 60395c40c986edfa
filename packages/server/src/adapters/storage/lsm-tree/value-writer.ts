/**
 * Appends values to one value file, for one table after the other, and makes the records that refer to them.
 *
 * State: the values that are not written yet, and how much of the file is synced. Invariant: bytes are only appended.
 */
import { crc32 } from 'node:zlib';
import { Writer } from '@kvorum/common';
import { RecordSpan } from '../../../core/index.ts';
import { asNoRoom } from '../disk-room.ts';
import type { FreshFile, StorageFiles } from '../storage-files.ts';
import { writeAll } from '../storage-files.ts';
import { trimFile } from './table-tail.ts';
import type { TableWriter } from './table-writer.ts';
import type { ValueFileSummary } from './value-files.ts';
import { valueFileName } from './value-files.ts';
import { ValueReference } from './value-reference.ts';

/** The bytes of one write. */
const PART_BYTES = 512 * 1024;
/** The bytes between two fsyncs. A disk that syncs a large file delays WAL writes. */
const SYNC_BYTES = 4 * 1024 * 1024;

/** Writes records in order to a table, and their values of at least `separatedBytesMin` to a value file. */
export async function writeRecords(
  records: Iterable<RecordSpan>,
  table: TableWriter,
  values: ValueWriter,
  separatedBytesMin: number,
): Promise<void> {
  for (const record of records) {
    const value = record.end - record.valueStart >= separatedBytesMin ? record.value : undefined;
    table.add(value === undefined ? record : values.add(record, value));
    if (table.hasPart) await table.writePart();
    if (values.hasPart) await values.writePart();
  }
  await values.sync();
}

/** Writes a value file. Its methods reject with NoRoom if the disk is full. */
export class ValueWriter {
  readonly #files: StorageFiles;
  readonly #takeNumber: () => number;
  /** The file's number; 0 until the first value is added. */
  #number = 0;
  /** The file, which is created when the first part is written. */
  #file: FreshFile | undefined;
  readonly #part = new Writer();
  /** Where the part begins in the file. */
  #partAt = 0;
  #syncedTo = 0;
  readonly #record = new Writer();
  readonly #span = new RecordSpan();

  constructor(files: StorageFiles, takeNumber: () => number) {
    this.#files = files;
    this.#takeNumber = takeNumber;
  }

  get summary(): ValueFileSummary {
    return { number: this.#number, bytes: this.#partAt + this.#part.length };
  }

  get hasPart(): boolean {
    return this.#part.length >= PART_BYTES;
  }

  /** Returns the record for the table, which the next call overwrites. */
  add({ bytes, start, valueStart }: RecordSpan, value: Uint8Array, checksum = crc32(value)): RecordSpan {
    this.#number ||= this.#takeNumber();
    const record = this.#record.truncate(0).part(bytes, start, valueStart);
    new ValueReference(checksum, value.length, this.#number, this.#partAt + this.#part.length).write(record);
    this.#part.raw(value);
    this.#span.moveTo(record.memory, 0, valueStart - start, record.length, false).isReference = true;
    return this.#span;
  }

  async writePart(): Promise<void> {
    const part = this.#part;
    if (part.length === 0) return;
    this.#file ??= await this.#files.make(valueFileName(this.#number));
    await writeAll(this.#file, part.written, this.#partAt).catch((error: unknown) => {
      throw asNoRoom(error);
    });
    this.#partAt += part.length;
    part.truncate(0);
    if (this.#partAt - this.#syncedTo >= SYNC_BYTES) await this.sync();
  }

  /**
   * Syncs the file. All values are on disk when this resolves. The file's directory entry is synced together with that
   * of the table.
   */
  async sync(): Promise<void> {
    await this.writePart();
    if (this.#syncedTo === this.#partAt) return;
    await this.#file?.sync();
    this.#syncedTo = this.#partAt;
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  /** Closes the file, and frees the bytes beyond the length that the journal records for it. */
  async giveUp(journaled: readonly ValueFileSummary[]): Promise<void> {
    if (this.#file === undefined) return;
    await this.close();
    const summary = journaled.find(({ number }) => number === this.#number);
    const name = valueFileName(this.#number);
    await (summary === undefined ? this.#files.remove(name) : trimFile(this.#files, name, summary.bytes));
  }
}
