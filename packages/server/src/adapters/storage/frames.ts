/**
 * The framing of commits in a preallocated file. A frame has the id of its log, the length of its body and the body's
 * checksum, four bytes each. The body follows, and begins with the commit's sequence number. A commit counts only if
 * its frame is complete.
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
  /** The offset of the next frame. */
  readonly end: number;
  /** A view of the body after the sequence number. */
  readonly content: Uint8Array;
}

/** Returns the frame at this offset of the file, or undefined if there is no complete and valid one. */
export function frameAt(file: Buffer, at: number, log: number): Frame | undefined {
  const start = at + HEAD_BYTES;
  if (start > file.length || file.readUInt32BE(at) !== log) return undefined;
  const end = start + file.readUInt32BE(at + LENGTH_AT);
  // An empty body lacks even the sequence number.
  if (end > file.length || end === start) return undefined;
  const body = file.subarray(start, end);
  if (crc32(body) !== file.readUInt32BE(at + CHECKSUM_AT)) return undefined;
  const reader = new Reader(body);
  return { sequence: reader.uint(), end, content: reader.raw(reader.remaining) };
}

/**
 * Returns the offset, at or after `from`, of a frame with this sequence number or a later one; undefined if there is
 * none.
 */
export function findFrame(file: Buffer, from: number, log: number, sequence: number): number | undefined {
  const mark = Buffer.alloc(4);
  mark.writeUInt32BE(log);
  for (let at = file.indexOf(mark, from); at >= 0; at = file.indexOf(mark, at + 1)) {
    if ((frameAt(file, at, log)?.sequence ?? -1) >= sequence) return at;
  }
  return undefined;
}

/** A size that divides every unit that a disk writes atomically. */
const SECTOR_BYTES = 32;

/**
 * Whether the invalid frame at `from` can be a torn write into a zero-filled file, because part of it is still zero.
 * Anything else is corruption.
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
