/**
 * Estimates how much of a tree a full compaction would drop, by checking a sample of its records. The estimate needs no
 * stored statistics, so it is as good after a restart, and for tables that any version wrote.
 */
import { fnv1a } from '@kvorum/common';
import { setImmediate } from 'node:timers/promises';
import type { RecordSpan } from '../../../core/index.ts';
import { storedBytes } from './block.ts';
import type { SortedTable } from './sorted-table.ts';

export interface Garbage {
  /** The size of tombstones, shadowed records and obsolete records, including the values that they refer to. */
  readonly bytes: number;
  readonly tombstones: number;
  /** The size of the tables without the value files: at most this much is rewritten to drop the garbage in them. */
  readonly tableBytes: number;
}

/** On a volume that is filling up, a compaction leaves a file alone that has a smaller share of garbage. */
export const GARBAGE_SHARE_MIN = 1 / 128;

/**
 * The number of samples per estimate. The samples are divided among the tables by size. The standard error of the
 * garbage share is then at most 4.5 percentage points.
 */
const SAMPLES = 128;
/** A small table may hold all the tombstones. */
const SAMPLES_PER_TABLE_MIN = 8;
/** A tiny tree, such as that of the node records, has few records, and further samples would only repeat them. */
const BYTES_PER_SAMPLE_MIN = 256;
/** The size above which a block is mostly one record, and costly to sample repeatedly. */
const LARGE_BLOCK_BYTES = 64 * 1024;
/** Its multiples modulo 1 spread evenly, and do not fall in step with a regular pattern of deletes. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/**
 * `tables`: the newest first. Checks one record per turn; `onLive` gets each live one, with the bytes that it
 * represents. Rejects with CorruptRecord.
 */
export async function estimateGarbage(
  tables: readonly SortedTable[],
  isObsolete: (record: RecordSpan) => boolean,
  onLive?: (record: RecordSpan, bytes: number) => void,
): Promise<Garbage> {
  const totalBytes = bytesOf(tables) + referencedBytesOf(tables);
  const totalSamples = Math.min(SAMPLES, totalBytes / BYTES_PER_SAMPLE_MIN);
  let bytes = 0;
  let tombstones = 0;
  for (const [place, table] of tables.entries()) {
    if (table.recordBytes === 0) continue;
    const newer = tables.slice(0, place);
    const tableBytes = table.recordBytes + (table.referencedBytes ?? 0);
    const wanted = Math.max(SAMPLES_PER_TABLE_MIN, Math.ceil((totalSamples * tableBytes) / totalBytes));
    const { blocks = Infinity } = table;
    const samples = table.recordBytes / blocks > LARGE_BLOCK_BYTES ? Math.min(wanted, 2 * blocks) : wanted;
    const bytesPerSample = tableBytes / samples;
    for (let sample = 1; sample <= samples; sample += 1) {
      const record = table.recordAt((sample * GOLDEN_RATIO) % 1);
      const { key, isRemoved } = record;
      if (isRemoved) tombstones += bytesPerSample / storedBytes(record);
      if (isRemoved || isObsolete(record) || newer.some((each) => each.find(key, fnv1a(key)) !== undefined))
        bytes += bytesPerSample;
      else onLive?.(record, bytesPerSample);
      await setImmediate();
    }
  }
  return { bytes, tombstones, tableBytes: bytesOf(tables) };
}

export function referencedBytesOf(tables: readonly SortedTable[]): number {
  return tables.reduce((sum, { referencedBytes = 0 }) => sum + referencedBytes, 0);
}

export function bytesOf(tables: readonly SortedTable[]): number {
  return tables.reduce((sum, { recordBytes }) => sum + recordBytes, 0);
}
