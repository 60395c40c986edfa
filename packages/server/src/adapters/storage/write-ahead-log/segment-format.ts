/**
 * The bytes of the log's segment files, as docs/reference/disk-format.md describes them: a header, then commits, each
 * in a frame.
 */
import type { Writer } from '@kvorum/common';
import { copyBytes, decodeAll } from '@kvorum/common';
import type { LogRecord } from '../../../core/index.ts';
import { CorruptRecord, viewLogRecord, readSealed, seal, writeLogRecord } from '../../../core/index.ts';
import type { Frame } from '../frames.ts';
import { writeFrame } from '../frames.ts';

const FORMAT = 1;
const MAGIC = Buffer.from('kvorum log\n');
export const HEADER_BYTES = 64;
const SEALED_BYTES = HEADER_BYTES - MAGIC.length;
/** The size of the checksum and the format number that precede a sealed record. */
const SEAL_BYTES = 5;

export interface SegmentHeader {
  /** The size of the file, including this header. */
  readonly bytes: number;
  /** The WAL's random id, which all its segments and commits carry. */
  readonly log: number;
  readonly segment: number;
  /** The oldest segment that is needed. It may be raised while this one is the newest. */
  readonly oldest: number;
  /** The sequence number of the segment's first commit. */
  readonly sequence: number;
}

export function encodeHeader({ bytes, log, segment, oldest, sequence }: SegmentHeader): Uint8Array {
  const record = seal(FORMAT, (writer) => {
    const start = writer.length;
    writer.uint(bytes).u32(log).uint(segment).uint(oldest).uint(sequence);
    writer.raw(new Uint8Array(SEALED_BYTES - SEAL_BYTES - (writer.length - start)));
  });
  return Buffer.concat([MAGIC, record]);
}

/** Decodes a segment's header. Throws CorruptRecord or UnknownFormat. `what` names the file in their messages. */
export function decodeHeader(bytes: Uint8Array, what: string): SegmentHeader {
  if (!MAGIC.equals(bytes.subarray(0, MAGIC.length))) throw new CorruptRecord(`${what} is not a WAL segment`);
  return readSealed(bytes.subarray(MAGIC.length, HEADER_BYTES), `the header of ${what}`, FORMAT, (reader) => {
    const [bytes, log, segment] = [reader.uint(), reader.u32(), reader.uint()];
    const header = { bytes, log, segment, oldest: reader.uint(), sequence: reader.uint() };
    reader.raw(reader.remaining);
    return header;
  });
}

/** Writes a commit into an empty writer. */
export function writeCommit(writer: Writer, log: number, sequence: number, records: readonly LogRecord[]): void {
  writeFrame(writer, log, sequence, () => writer.list(records, writeLogRecord));
}

/** Throws DecodeError. */
export function recordsOf({ content }: Frame): LogRecord[] {
  // The segment's buffer is reused, so the commit is copied once. The copy lives until the last of its entries is
  // dropped.
  return decodeAll(copyBytes(content), (reader) => reader.list(content.length, viewLogRecord));
}
