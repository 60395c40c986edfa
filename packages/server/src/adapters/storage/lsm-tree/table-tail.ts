/**
 * The file operations of a compaction in parts, which shortens a table from its end. Such a table stays in the format
 * of table-format.ts: it gets a new index that lists only its first blocks.
 */
import { setImmediate } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import type { RecordSpan } from '../../../core/index.ts';
import { asNoRoom } from '../disk-room.ts';
import type { StorageFiles } from '../storage-files.ts';
import { writeAll } from '../storage-files.ts';
import type { DiskTable } from './disk-table.ts';
import type { TableSummary } from './table-format.ts';
import { fileBytesOf, tableName } from './table-format.ts';
import type { TableWriter } from './table-writer.ts';

/** The records or bytes after which the copy yields to the event loop. Each record costs a lookup in other tables. */
const RECORDS_PER_TURN = 200;
const BYTES_PER_TURN = 1024 * 1024;

/** Copies the needed records of the blocks from `from` on. */
export async function copyTail(
  table: DiskTable,
  from: number,
  writer: TableWriter,
  isNeeded: (record: RecordSpan) => boolean,
): Promise<void> {
  let [records, bytes] = [0, 0];
  for (const record of table.recordsFrom(from)) {
    if (isNeeded(record)) writer.add(record);
    records += 1;
    bytes += record.end - record.start;
    if (!writer.hasPart && records < RECORDS_PER_TURN && bytes < BYTES_PER_TURN) continue;
    await (writer.hasPart ? writer.writePart() : setImmediate());
    [records, bytes] = [0, 0];
  }
}

/**
 * Durably writes an index of the first `blocks` blocks into the table's own file, where no reader looks. May reject
 * with NoRoom.
 */
export async function writeIndexAt(
  files: StorageFiles,
  table: DiskTable,
  blocks: number,
  indexAt: number,
): Promise<TableSummary> {
  const { number } = table.summary;
  const file = await files.open(tableName(number));
  let [indexBytes, indexChecksum] = [0, 0];
  try {
    for (const part of table.indexOf(blocks)) {
      await writeAll(file, part, indexAt + indexBytes);
      indexBytes += part.length;
      indexChecksum = crc32(part, indexChecksum);
    }
  } catch (error) {
    throw asNoRoom(error);
  } finally {
    await file.close();
  }
  return { number, indexAt, indexBytes, indexChecksum };
}

/** Truncates the file to `bytes`, unless it has a hard link, which a copy of the directory may need. */
export async function trimFile(files: StorageFiles, name: string, bytes: number): Promise<void> {
  if ((await files.size(name)) > bytes && !(await files.isShared(name))) await files.truncate(name, bytes);
}

/** Frees whatever follows the table's index. */
export function trimTable(files: StorageFiles, summary: TableSummary): Promise<void> {
  return trimFile(files, tableName(summary.number), fileBytesOf(summary));
}
