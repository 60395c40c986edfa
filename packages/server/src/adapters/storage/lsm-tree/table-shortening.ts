/**
 * Drops the garbage of one table where there is no space for a copy of it: part by part, from its end. No merge may
 * take the table meanwhile.
 *
 * 1. The needed records of the last blocks become a new table. A record is needed unless a newer table has its key, and
 *    a tombstone only while an older table has its key.
 * 2. An index of the remaining blocks is appended to the old file, and a new journal names both tables.
 * 3. Once no reader has the former index, the new one is copied behind the remaining blocks. Another journal names that
 *    copy, and the file is truncated.
 *
 * Invariant: each step leaves a valid tree, so a crash loses nothing.
 */
import { fnv1a } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';
import { NoRoom } from '../disk-room.ts';
import type { CompactionHost } from './compaction-host.ts';
import type { DiskTable } from './disk-table.ts';
import { estimateGarbage, GARBAGE_SHARE_MIN } from './garbage.ts';
import type { SortedTable } from './sorted-table.ts';
import type { TableSummary } from './table-format.ts';
import { fileBytesOf, tableName } from './table-format.ts';
import { copyTail, trimTable, writeIndexAt } from './table-tail.ts';

/** The most parts into which a table is split. Each becomes a table. */
const PARTS_MAX = 256;

/** Skips a table in whose sample it finds little garbage, unless it `isThorough`. May reject with NoRoom. */
export async function shortenTable(tree: CompactionHost, number: number, isThorough: boolean): Promise<void> {
  const find = (): DiskTable | undefined => tree.version().tables.find(({ summary }) => summary.number === number);
  const table = find();
  if (table === undefined) return;
  const garbage = await estimateGarbage([table], (record) => !isNeeded(tree, record, table));
  const isWorthIt = isThorough || garbage.bytes >= GARBAGE_SHARE_MIN * (table.recordBytes + table.referencedBytes);
  for (let rest = find(); rest !== undefined && (isWorthIt || rest.holeBytes > 0); rest = find()) {
    // Shortening a file with hard links would corrupt the copies.
    const isShared = await tree.files.isShared(tableName(number));
    await (rest.holeBytes > 0 && !isShared ? closeHole(tree, rest) : moveTail(tree, rest, isShared));
  }
}

/** Whether dropping this record of the table could change what a read returns. */
function isNeeded(tree: CompactionHost, record: RecordSpan, table: DiskTable): boolean {
  if (!tree.isNeeded(record)) return false;
  const { key, isRemoved } = record;
  const hash = fnv1a(key);
  const { all } = tree.version();
  const own = all.indexOf(table);
  const isIn = (other: SortedTable): boolean => other.find(key, hash) !== undefined;
  if (all.some((other, place) => place < own && isIn(other))) return false;
  return !isRemoved || all.some((other, place) => place > own && isIn(other));
}

/**
 * Moves the needed records of the last blocks to a new table. The old one gets an index without those blocks, at the
 * end of its file.
 */
async function moveTail(tree: CompactionHost, table: DiskTable, movesAll: boolean): Promise<void> {
  const { summary, recordBytes } = table;
  // The other half of the free space is for the index, unless that is larger.
  const scratchBytes = await tree.measureScratchBytes();
  const partBytes = Math.min(scratchBytes, 1.5 * scratchBytes - summary.indexBytes);
  const isWhole = movesAll || recordBytes + summary.indexBytes <= scratchBytes;
  if (!isWhole && partBytes < recordBytes / PARTS_MAX) throw new NoRoom('no space for a part of a table');
  const kept = isWhole ? 0 : Math.min(table.blockHolding(recordBytes - partBytes) + 1, table.blocks - 1);
  const part = await tree.write((writer) => copyTail(table, kept, writer, (record) => isNeeded(tree, record, table)));
  const parts = part.recordBytes > 0 ? [part] : [];
  try {
    const rest = kept > 0 ? await writeIndexAt(tree.files, table, kept, fileBytesOf(summary)) : undefined;
    await replace(tree, table, rest, parts);
  } catch (error) {
    if (error instanceof NoRoom) await Promise.all([tree.discard(part), trimTable(tree.files, summary)]);
    throw error;
  }
  if (parts.length === 0) await tree.discard(part);
  if (kept === 0) await tree.files.remove(tableName(summary.number));
  await retire(tree, table);
}

/** Moves the index to the end of the blocks, and frees the rest of the file. */
async function closeHole(tree: CompactionHost, table: DiskTable): Promise<void> {
  const { summary, holeBytes, blocks } = table;
  // The hole includes the former index, which was larger, so the new copy does not reach the one in use.
  const rest = await writeIndexAt(tree.files, table, blocks, summary.indexAt - holeBytes);
  await replace(tree, table, rest, []);
  await retire(tree, table);
  await trimTable(tree.files, rest);
}

/**
 * Puts the shortened table and its parts in the place of the table. They have no key in common, so their order does not
 * matter.
 */
async function replace(
  tree: CompactionHost,
  table: DiskTable,
  rest: TableSummary | undefined,
  parts: readonly DiskTable[],
): Promise<void> {
  const shortened = rest && tree.open(rest);
  const successors = shortened === undefined ? parts : [shortened, ...parts];
  try {
    await shortened?.loadIndex();
    await tree.change(({ tables }) => ({ tables: tables.flatMap((each) => (each === table ? successors : [each])) }));
  } catch (error) {
    shortened?.release();
    throw error;
  }
}

function retire(tree: CompactionHost, table: DiskTable): Promise<void> {
  table.release();
  return tree.awaitReaders(table.closed);
}
