/**
 * Verifies the tables and the live values of a tree, one range of keys at a time. Stateless.
 *
 * A step is synchronous, and no file stays open between steps. So no file changes under a step, no compaction or purge
 * waits for a scrub, and a record that a compaction moves during a pass is still visited. Values that are younger
 * than the pass are left to the next one, or a writer of ascending keys could stay ahead of it.
 */
import { copyBytes } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';
import { CorruptRecord } from '../../../core/index.ts';
import type { StorageFiles } from '../storage-files.ts';
import { u32At } from './block.ts';
import { BlockCache } from './block-cache.ts';
import { DiskTable } from './disk-table.ts';
import { PageCache } from './page-cache.ts';
import { merged } from './sorted-table.ts';
import { fileBytesOf, tableName } from './table-format.ts';
import { TreeVersion } from './tree-version.ts';
import { ValueFiles } from './value-files.ts';
import { ValueReference } from './value-reference.ts';

/** The length of each value file, by its number, when a pass began. */
export type ValueLengths = ReadonlyMap<number, number>;

export interface ScrubStep {
  readonly bytes: number;
  /** The key at which the next step begins; undefined after the last one. */
  readonly next: Uint8Array | undefined;
  /** From a tree: the values that the pass covers. The next step takes them. */
  readonly lengths?: ValueLengths;
}

/** A step ends at either limit, because flushes wait for it. */
const STEP_BYTES_MAX = 2 * 1024 * 1024;
const STEP_VALUES_MAX = 64;

/** Verifies the records from the key `from` on. Throws CorruptRecord, or the system's error if a file does not open. */
export function scrubVersion(
  files: StorageFiles,
  version: TreeVersion,
  from: Uint8Array,
  lengths: ValueLengths,
  isObsolete: (record: RecordSpan) => boolean,
): ScrubStep {
  if (from.length === 0) for (const table of version.tables) checkBlockCount(files, table);
  // The files are opened anew, because caches and open descriptors outlive what has happened to a file.
  const caches = { blocks: new BlockCache(0), pages: new PageCache(0) };
  const values = new ValueFiles(files, caches.blocks).with(version.values.summaries);
  const tables: DiskTable[] = [];
  try {
    for (const { summary, directory } of version.tables) tables.push(new DiskTable(files, summary, caches, directory));
    return readStep(new TreeVersion(version.recent, tables, values), from, lengths, isObsolete);
  } finally {
    for (const file of [...tables, values]) file.release();
  }
}

function readStep(
  { all, values }: TreeVersion,
  from: Uint8Array,
  lengths: ValueLengths,
  isObsolete: (record: RecordSpan) => boolean,
): ScrubStep {
  let bytes = 0;
  let valueCount = 0;
  let memory = new Uint8Array();
  let isFull = false;
  const count = ({ start, end }: RecordSpan): void => {
    bytes += end - start;
  };
  const sources = all.map((table) => table.inOrder({ start: from, end: undefined }, false));
  for (const record of merged(sources, false, count)) {
    if (isFull) return { bytes, next: copyBytes(record.key), lengths };
    count(record);
    const reference = ValueReference.of(record);
    // The value of an obsolete or shadowed record may have been freed.
    if (reference !== undefined && reference.offset < (lengths.get(reference.file) ?? 0) && !isObsolete(record)) {
      if (reference.length > memory.length) memory = new Uint8Array(reference.length);
      values.read(reference, memory.subarray(0, reference.length));
      bytes += reference.length;
      valueCount += 1;
    }
    isFull = bytes >= STEP_BYTES_MAX || valueCount >= STEP_VALUES_MAX;
  }
  return { bytes, next: undefined };
}

/** A table ends with the number of its blocks, which otherwise only a start reads. */
function checkBlockCount(files: StorageFiles, { summary, blocks }: DiskTable): void {
  const name = tableName(summary.number);
  const count = new Uint8Array(4);
  const offset = fileBytesOf(summary) - count.length;
  const view = files.view(name);
  try {
    view.read(count, offset);
  } finally {
    view.close();
  }
  if (u32At(count, 0) !== blocks) throw new CorruptRecord(`${files.pathOf(name)} is corrupt at offset ${offset}`);
}
