/**
 * A stream, and its _header_: the stored item with everything but its trees. Stateless.
 *
 * A delivery adds a pending entry, which a full quota would refuse, so nobody could drain the stream. The header of a
 * stream with groups therefore ends with a _reserve_ of padding. Deliveries take from it, and acknowledgements refill
 * it.
 */
import { Tree } from './tree.ts';

export const STREAM_ID_BYTES = 16;
export const ZERO_ID = '\0'.repeat(STREAM_ID_BYTES);

/** The size of a header without its reserve. */
export const STREAM_HEADER_BYTES = 2 * STREAM_ID_BYTES + 8;
/**
 * The sizes of a header with a full and an empty reserve. Both have three digits, so its length prefix keeps its size.
 */
const PADDED_BYTES_MAX = 999;
const PADDED_BYTES_MIN = 100;

export interface StreamHeader {
  /** An id has `STREAM_ID_BYTES`, and compares as a string. */
  lastId: string;
  /** The highest id that XDEL has deleted. */
  maxDeletedId: string;
  /** The number of entries that were ever added, less those that remain. */
  removedCount: bigint;
}

/** group-records.ts describes the trees of the consumer groups. They are empty in a stream without groups. */
export interface Stream extends StreamHeader {
  readonly type: 'stream';
  /** The entries by id. A value is an encoded list of fields and values. */
  readonly entries: Tree;
  readonly directory: Tree;
  readonly pending: Tree;
  readonly pendingByConsumer: Tree;
}

/** `trees` are in the order of `treesOfStream`. Missing ones are empty. */
export function streamOf(header = ZERO_ID, trees: readonly Tree[] = []): Stream {
  const [entries = new Tree(), directory = new Tree(), pending = new Tree(), pendingByConsumer = new Tree()] = trees;
  return { type: 'stream', ...decodeStreamHeader(header), entries, directory, pending, pendingByConsumer };
}

export function hasGroups(stream: Stream): boolean {
  return stream.directory.size > 0;
}

/** The trees that are stored. */
export function treesOfStream(stream: Stream): Tree[] {
  const { entries, directory, pending, pendingByConsumer } = stream;
  return hasGroups(stream) ? [entries, directory, pending, pendingByConsumer] : [entries];
}

/** The number of trees that are stored with a header; undefined if the text is no header. */
export function treeCountOf({ length }: string): number | undefined {
  if (length === STREAM_ID_BYTES || length === STREAM_HEADER_BYTES) return 1;
  return length >= PADDED_BYTES_MIN ? 4 : undefined;
}

/** Returns the shortest header that holds the fields. With groups, it has a full reserve. */
export function encodeStreamHeader({ lastId, maxDeletedId, removedCount }: StreamHeader, withGroups: boolean): string {
  if (!withGroups && removedCount === 0n && maxDeletedId === ZERO_ID) return lastId;
  const header = lastId + maxDeletedId + encodeInt64(removedCount);
  return withGroups ? header.padEnd(PADDED_BYTES_MAX) : header;
}

export function headerOf(stream: Stream): string {
  return encodeStreamHeader(stream, hasGroups(stream));
}

export function decodeStreamHeader(header: string): StreamHeader {
  if (header.length < STREAM_HEADER_BYTES) return { lastId: header, maxDeletedId: ZERO_ID, removedCount: 0n };
  return {
    lastId: header.slice(0, STREAM_ID_BYTES),
    maxDeletedId: header.slice(STREAM_ID_BYTES, 2 * STREAM_ID_BYTES),
    removedCount: decodeInt64(header, 2 * STREAM_ID_BYTES),
  };
}

/**
 * Shortens the reserve of a new header by the growth of the stored stream, if the reserve covers that. A write that
 * adds an entry gets nothing, so producers are refused before consumers.
 */
export function spendReserve(header: string, storedHeader: string, growthBytes: number): string {
  const length = header.length - growthBytes;
  const addsEntry = !storedHeader.startsWith(header.slice(0, STREAM_ID_BYTES));
  return addsEntry || length < PADDED_BYTES_MIN ? header : header.slice(0, length);
}

const scratch = Buffer.alloc(8);

export function encodeInt64(value: bigint): string {
  scratch.writeBigInt64BE(BigInt.asIntN(64, value));
  return scratch.toString('latin1');
}

export function decodeInt64(text: string, start: number): bigint {
  scratch.write(text.slice(start, start + scratch.length), 'latin1');
  return scratch.readBigInt64BE();
}
