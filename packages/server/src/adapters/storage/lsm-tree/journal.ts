/**
 * The journal holds the part of a tree that is not in its tables. Its first frame has the list of tables, the records
 * that are in none of them, the journal's own size, and the list of value files if there are any. Each later frame has
 * the records of one commit. The file is preallocated, and has one write in flight at a time.
 *
 * Frames have the same form as in the WAL. The tables are listed newest first, each with the offset, length and
 * checksum of its index. A value file is listed with its number and length (`uint` each).
 */
import type { Reader } from '@kvorum/common';
import { decodeAll, DecodeError, Writer } from '@kvorum/common';
import type { StateRecord } from '../../../core/index.ts';
import { CorruptRecord } from '../../../core/index.ts';
import type { Frame } from '../frames.ts';
import { findFrame, frameAt, isCutShort, writeFrame } from '../frames.ts';
import type { StorageFile, StorageFiles } from '../storage-files.ts';
import { numberedName, writeAll } from '../storage-files.ts';
import type { Block } from './block.ts';
import type { TableSummary } from './table-format.ts';
import { allKeys } from './sorted-table.ts';
import type { ValueFileSummary } from './value-files.ts';

const JOURNAL_NAME = /^journal-(\d{12})$/;
/** The name of a journal while it is being created. A crash may leave such a file behind. */
const FRESH_NAME = 'fresh';
/** The maximum encoded size of a value file's summary. */
const VALUE_FILE_BYTES_MAX = 16;

function journalName(number: number): string {
  return numberedName('journal', number);
}

/** Returns the numbers of the journals among these file names. */
export function journalsIn(names: readonly string[]): number[] {
  return names.flatMap((name) => JOURNAL_NAME.exec(name)?.slice(1).map(Number) ?? []);
}

/** The files that a journal names. */
interface NamedFiles {
  readonly tables: readonly TableSummary[];
  readonly values: readonly ValueFileSummary[];
}

export interface StoredJournal extends NamedFiles {
  /** The records, in the order in which they were written. */
  readonly records: readonly StateRecord[];
  /** The offset after the last intact commit. */
  readonly end: number;
}

export class Journal {
  readonly name: string;
  readonly #log: number;
  readonly #file: StorageFile;
  readonly #bytes: number;
  /** The offset and the sequence number of the next commit. */
  #end: number;
  #sequence = 1;

  private constructor(name: string, log: number, file: StorageFile, bytes: number, end: number) {
    this.name = name;
    this.#log = log;
    this.#file = file;
    this.#bytes = bytes;
    this.#end = end;
  }

  /**
   * Creates a journal of at least `bytesMin` bytes. Once this resolves, older journals no longer count. `log` must be
   * random, so that no stored value can be crafted to look like a commit.
   */
  static async begin(
    files: StorageFiles,
    { number, log, bytesMin }: { readonly number: number; readonly log: number; readonly bytesMin: number },
    { tables, values }: NamedFiles,
    records: Block,
  ): Promise<Journal> {
    const name = journalName(number);
    const writer = new Writer();
    let bytes = 0;
    writeFrame(writer, log, 0, () => {
      writeRecords(writer.list(tables, writeSummary), records);
      bytes = Math.max(bytesMin, 2 * writer.length + VALUE_FILE_BYTES_MAX * values.length);
      writer.uint(bytes);
      // Without the list, the journal is one of directory format 4.
      if (values.length > 0) writer.list(values, (_, file) => writer.uint(file.number).uint(file.bytes));
    });
    const { written } = writer;
    await files.create(FRESH_NAME, bytes);
    const file = await files.open(FRESH_NAME);
    await writeAll(file, written, 0);
    await files.rename(FRESH_NAME, name);
    await files.syncNames();
    writer.release();
    return new Journal(name, log, file, bytes, written.length);
  }

  /** Returns whether the records fit. If so, they are on disk. */
  async append(records: Block): Promise<boolean> {
    const writer = new Writer();
    writeFrame(writer, this.#log, this.#sequence, () => writeRecords(writer, records));
    const { written } = writer;
    const hasRoom = this.#end + written.length <= this.#bytes;
    if (hasRoom) {
      await writeAll(this.#file, written, this.#end);
      this.#end += written.length;
      this.#sequence += 1;
    }
    writer.release();
    return hasRoom;
  }

  /** Rejects with CorruptRecord unless a start would read every commit. No write may be in flight. */
  async verify(files: StorageFiles): Promise<void> {
    const { end } = await readJournalFile(files, this.name, this.#log);
    if (end < this.#end) throw new CorruptRecord(`${files.pathOf(this.name)} is corrupt at offset ${end}`);
  }

  /** Removes this journal, after a newer one has replaced it. */
  async remove(files: StorageFiles): Promise<void> {
    await this.close();
    await files.remove(this.name);
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Rewrites a journal in place, so that the contents that were read are certainly on disk. This takes no new space. */
export async function secureJournal(files: StorageFiles, number: number): Promise<string> {
  const name = journalName(number);
  const bytes = Buffer.allocUnsafeSlow(await files.size(name));
  await files.read(name, bytes);
  const file = await files.open(name);
  await writeAll(file, bytes, 0);
  await file.close();
  await files.syncNames();
  return name;
}

/**
 * Throws CorruptRecord unless the journal is intact. A last commit that was torn by a crash or a power failure is
 * ignored.
 */
export function readJournal(files: StorageFiles, number: number): Promise<StoredJournal> {
  return readJournalFile(files, journalName(number));
}

async function readJournalFile(files: StorageFiles, name: string, knownLog?: number): Promise<StoredJournal> {
  const bytes = Buffer.allocUnsafeSlow(await files.size(name));
  await files.read(name, bytes);
  const log = knownLog ?? (bytes.length < 4 ? 0 : bytes.readUInt32BE(0));
  const damagedAt = (offset: number): CorruptRecord =>
    new CorruptRecord(`${files.pathOf(name)} is corrupt at offset ${offset}`);
  const first = frameAt(bytes, 0, log);
  if (first?.sequence !== 0) throw damagedAt(0);
  try {
    const { tables, values, records, fileBytes } = readFirst(first);
    if (fileBytes !== bytes.length) throw damagedAt(Math.min(fileBytes, bytes.length));
    let { end } = first;
    for (let sequence = 1; ; sequence += 1) {
      const frame = frameAt(bytes, end, log);
      if (frame?.sequence !== sequence) {
        if (findFrame(bytes, end, log, sequence) !== undefined || !isCutShort(bytes, end, log)) throw damagedAt(end);
        return { tables, values, records, end };
      }
      records.push(...decodeAll(frame.content, readRecords));
      ({ end } = frame);
    }
  } catch (error) {
    throw error instanceof DecodeError ? damagedAt(0) : error;
  }
}

function readFirst({ content }: Frame): NamedFiles & { records: StateRecord[]; fileBytes: number } {
  return decodeAll(content, (reader) => {
    const tables = reader.list(content.length, readSummary);
    const [records, fileBytes] = [readRecords(reader), reader.uint()];
    const readValueFile = (): ValueFileSummary => ({ number: reader.uint(), bytes: reader.uint() });
    return {
      tables,
      records,
      fileBytes,
      values: reader.remaining > 0 ? reader.list(content.length, readValueFile) : [],
    };
  });
}

function writeSummary(writer: Writer, { number, indexAt, indexBytes, indexChecksum }: TableSummary): void {
  writer.uint(number).uint(indexAt).uint(indexBytes).u32(indexChecksum);
}

function readSummary(reader: Reader): TableSummary {
  return { number: reader.uint(), indexAt: reader.uint(), indexBytes: reader.uint(), indexChecksum: reader.u32() };
}

function writeRecords(writer: Writer, records: Block): void {
  writer.uint(records.length);
  for (const { bytes, start, valueStart, end, isRemoved } of records.inOrder(allKeys, false)) {
    writer.uint(valueStart - start).part(bytes, start, valueStart);
    writer.bool(!isRemoved);
    if (!isRemoved) writer.uint(end - valueStart).part(bytes, valueStart, end);
  }
}

/** Decodes records. The keys and values are views of the reader's bytes. */
function readRecords(reader: Reader): StateRecord[] {
  const { remaining } = reader;
  return reader.list(remaining, () => {
    const key = reader.bytes(remaining);
    return { key, value: reader.bool() ? reader.bytes(remaining) : undefined };
  });
}
