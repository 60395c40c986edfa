/**
 * A table file has blocks, and then an index of them, which is a block itself. For the first key of each block the index has where the block
 * begins (six bytes), its length and checksum (four each), whether it has tombstones (one), and a Bloom filter of its keys. The checksum of
 * the index is in the journal, so any other bytes than those that were written are detected on read.
 */
import type { Writer } from '@kvorum/common';
import { numberedName } from '../storage-files.ts';
import type { Block } from './block.ts';
import { u32At } from './block.ts';

/** What the journal knows of a table. */
export interface TableSummary {
  /** Of its file. */
  readonly number: number;
  /** Where the index begins. The blocks end there, except while a compaction in parts shortens the table. */
  readonly indexAt: number;
  readonly indexBytes: number;
  readonly indexChecksum: number;
}

/** What the index says of a block, besides its position and length. */
export interface BlockFacts {
  readonly checksum: number;
  readonly hasRemoved: boolean;
  readonly filter: Uint8Array;
}

export interface IndexedBlock extends BlockFacts {
  readonly block: Block;
}

/** Offsets within the value of an index entry. */
export const LENGTH_AT = 6;
export const CHECKSUM_AT = 10;
export const REMOVED_AT = 14;
export const FILTER_AT = 15;

export function tableName(number: number): string {
  return numberedName('table', number);
}

export function fileBytesOf({ indexAt, indexBytes }: TableSummary): number {
  return indexAt + indexBytes;
}

export function writeIndexValue(writer: Writer, position: number, length: number, facts: BlockFacts): void {
  const high = Math.floor(position / 2 ** 32);
  writer.u8(high >>> 8).u8(high);
  writer.u32(position).u32(length).u32(facts.checksum).bool(facts.hasRemoved).raw(facts.filter);
}

/** Where the block begins whose index value is at this offset. */
export function positionAt(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) * 256 + (bytes[at + 1] as number)) * 2 ** 32 + u32At(bytes, at + 2);
}
