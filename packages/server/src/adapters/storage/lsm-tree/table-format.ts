/**
 * A table file has blocks, and then an index of them, which is a block itself. Under the first key of each block, the
 * index stores the block's offset (six bytes), its length and checksum (four each), flags (one), and a Bloom filter of
 * its keys. From the first block with a reference to a value file on, each entry ends with the size of the values that
 * the table has referred to so far (six). The checksum of the index is in the journal, so any other bytes than those
 * that were written are detected on read.
 *
 * The flags are 1 if the block has tombstones, and 2 if the entry ends with that size. While a table is being
 * shortened, unused bytes precede its index.
 */
import type { Writer } from '@kvorum/common';
import { numberedName } from '../storage-files.ts';
import type { Block } from './block.ts';
import { u32At } from './block.ts';

/** The journal's record of a table. */
export interface TableSummary {
  /** The number in the table's file name. */
  readonly number: number;
  /** Where the index begins. The blocks end there, except while a compaction in parts shortens the table. */
  readonly indexAt: number;
  readonly indexBytes: number;
  readonly indexChecksum: number;
}

/** The fields of a block's index entry, besides its position and length. */
export interface BlockFacts {
  readonly checksum: number;
  readonly hasRemoved: boolean;
  readonly filter: Uint8Array;
  /** The size of the values that its records refer to. */
  readonly referencedBytes: number;
}

export interface IndexedBlock extends BlockFacts {
  readonly block: Block;
}

/** Offsets within the value of an index entry. */
export const LENGTH_AT = 6;
export const CHECKSUM_AT = 10;
const FLAGS_AT = 14;
export const FILTER_AT = 15;

const HAS_REMOVED = 1;
const HAS_REFERENCED_SUM = 2;
const U48_BYTES = 6;

export function tableName(number: number): string {
  return numberedName('table', number);
}

export function fileBytesOf({ indexAt, indexBytes }: TableSummary): number {
  return indexAt + indexBytes;
}

/** `referencedSum`: the referenced bytes of this block and all before it. */
export function writeIndexValue(
  writer: Writer,
  position: number,
  length: number,
  { checksum, hasRemoved, filter }: BlockFacts,
  referencedSum: number,
): void {
  const flags = (hasRemoved ? HAS_REMOVED : 0) | (referencedSum > 0 ? HAS_REFERENCED_SUM : 0);
  writeU48(writer, position);
  writer.u32(length).u32(checksum).u8(flags).raw(filter);
  if (referencedSum > 0) writeU48(writer, referencedSum);
}

/** Returns the file offset of the block whose index value is at `at`. */
export function positionAt(bytes: Uint8Array, at: number): number {
  return u48At(bytes, at);
}

export function hasRemovedAt(bytes: Uint8Array, at: number): boolean {
  return ((bytes[at + FLAGS_AT] as number) & HAS_REMOVED) !== 0;
}

/** Where the filter of this entry of an index page ends. */
export function filterEndOf(page: Block, entry: number): number {
  const hasSum = ((page.bytes[page.valueStart(entry) + FLAGS_AT] as number) & HAS_REFERENCED_SUM) !== 0;
  return page.valueEnd(entry) - (hasSum ? U48_BYTES : 0);
}

export function referencedSumOf(page: Block, entry: number): number {
  const at = filterEndOf(page, entry);
  return at < page.valueEnd(entry) ? u48At(page.bytes, at) : 0;
}

function writeU48(writer: Writer, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  writer.u8(high >>> 8).u8(high);
  writer.u32(value);
}

function u48At(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) * 256 + (bytes[at + 1] as number)) * 2 ** 32 + u32At(bytes, at + 2);
}
