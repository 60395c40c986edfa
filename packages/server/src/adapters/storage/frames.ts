/**
 * How commits stand one behind the other in a file that was made before: the number of the log they are of, the length of the body and
 * its checksum, four bytes each; then the body, which begins with the number of the commit. A commit is whole or is not there.
 */
import { crc32 } from 'node:zlib';
import type { Writer } from '@kvorum/common';
import { Reader } from '@kvorum/common';

const LENGTH_AT = 4;
const CHECKSUM_AT = 8;
const HEAD_BYTES = 12;

/** Writes a frame into an empty writer. */
export function writeFrame(writer: Writer, log: number, sequence: number, write: (writer: Writer) => void): void {
  write(writer.u32(log).u32(0).u32(0).uint(sequence));
  const body = writer.memory.subarray(HEAD_BYTES, writer.length);
  writer.setU32(LENGTH_AT, body.length);
  writer.setU32(CHECKSUM_AT, crc32(body));
}

export interface Frame {
  readonly sequence: number;
  /** Where the next one begins. */
  readonly end: number;
  /** What follows the number: a view. */
  readonly content: Uint8Array;
}

/** The frame that begins at this place of a file; undefined when there is no whole one. */
export function frameAt(file: Buffer, at: number, log: number): Frame | undefined {
  const start = at + HEAD_BYTES;
  if (start > file.length || file.readUInt32BE(at) !== log) return undefined;
  const end = start + file.readUInt32BE(at + LENGTH_AT);
  // Not even a number fits into nothing.
  if (end > file.length || end === start) return undefined;
  const body = file.subarray(start, end);
  if (crc32(body) !== file.readUInt32BE(at + CHECKSUM_AT)) return undefined;
  const reader = new Reader(body);
  return { sequence: reader.uint(), end, content: reader.raw(reader.remaining) };
}

/** Where a frame with this number or a later one begins, at `from` or behind it; undefined when there is none. */
export function findFrame(file: Buffer, from: number, log: number, sequence: number): number | undefined {
  const mark = Buffer.alloc(4);
  mark.writeUInt32BE(log);
  for (let at = file.indexOf(mark, from); at >= 0; at = file.indexOf(mark, at + 1)) {
    if ((frameAt(file, at, log)?.sequence ?? -1) >= sequence) return at;
  }
  return undefined;
}

/** What a disk writes as a whole or not at all is a multiple of it. */
const SECTOR_BYTES = 32;

/**
 * Whether what stands there, which is no whole frame, can be what is left of writing one into a file of zeros: something of it is as the file
 * was made. Anything else is damage.
 */
export function isCutShort(file: Buffer, from: number, log: number): boolean {
  const headEnd = from + HEAD_BYTES;
  if (headEnd > file.length) return true;
  const length = file.readUInt32BE(from) === log ? file.readUInt32BE(from + LENGTH_AT) : 0;
  const end = Math.min(headEnd + length, file.length);
  for (let at = from; at < end;) {
    const next = at - (at % SECTOR_BYTES) + SECTOR_BYTES;
    if (file.subarray(at, next).every((byte) => byte === 0)) return true;
    at = next;
  }
  return file[end - 1] === 0;
}
