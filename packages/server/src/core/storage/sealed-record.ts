/**
 * The envelope of every stored record: a checksum and a format number, followed by the body. Corruption is thus
 * detected and never served, and a record of another version is never misread. Real and simulated disks use the same
 * envelope.
 */
import { crc32, decodeAll, DecodeError, OtherFormat, Reader, Writer } from '@kvorum/common';
import { CorruptRecord, UnknownFormat } from './storage-ports.ts';

const CHECKSUM_BYTES = 4;
/** The size of the checksum and the format number. */
const HEAD_BYTES = CHECKSUM_BYTES + 1;

/** Returns a sealed record of this format. `write` appends its body. */
export function seal(format: number, write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer();
  write(beginUnsealed(writer, format));
  const record = writer.finish();
  sealAt(record, 0, record.length);
  return record;
}

/** Begins a record. `sealAt` fills in the checksum once it is complete. */
export function beginUnsealed(writer: Writer, format: number): Writer {
  return writer.u32(0).u8(format);
}

/** Computes and writes the checksum of the record between these offsets. */
export function sealAt(bytes: Uint8Array, start: number, end: number): void {
  const checksum = crc32(bytes, start + CHECKSUM_BYTES, end);
  for (let i = 0; i < CHECKSUM_BYTES; i += 1) bytes[start + i] = checksum >>> (24 - 8 * i);
}

/**
 * The body of a record of this format, or of an earlier one from `oldest` on. `what` names the record in the errors:
 * {@link CorruptRecord}, {@link UnknownFormat}.
 */
export function unseal(record: Uint8Array, what: string, format: number, oldest = format): Uint8Array {
  checkFormat(record, what, format, oldest);
  return record.subarray(HEAD_BYTES);
}

/** Like `unseal` without the checksum, for the record at this offset. Returns the offset of its body. @internal */
export function bodyStartOf(bytes: Uint8Array, start: number, what: string, format: number): number {
  const found = bytes[start + CHECKSUM_BYTES] as number;
  if (found !== format) throw new UnknownFormat(what, found, format);
  return start + HEAD_BYTES;
}

function checkFormat(record: Uint8Array, what: string, format: number, oldest: number): void {
  checkSeal(record, what);
  const found = record[CHECKSUM_BYTES] as number;
  if (found > format || found < oldest) throw new UnknownFormat(what, found, format);
}

/** Throws {@link CorruptRecord} if the checksum does not match, whatever the record's format. */
export function checkSeal(record: Uint8Array, what: string): void {
  if (record.length <= CHECKSUM_BYTES || new Reader(record).u32() !== crc32(record, CHECKSUM_BYTES)) {
    throw new CorruptRecord(`${what} is corrupt`);
  }
}

/**
 * Decodes a sealed record. Throws {@link UnknownFormat} if it or a part of it has an unknown format, and
 * {@link CorruptRecord} for any other fault.
 */
export function readSealed<T>(
  record: Uint8Array,
  what: string,
  format: number,
  read: (reader: Reader) => T,
  oldest = format,
): T {
  try {
    checkFormat(record, what, format, oldest);
    return decodeAll(record, read, HEAD_BYTES);
  } catch (error) {
    if (error instanceof OtherFormat) throw new UnknownFormat(what, error.found, error.known);
    if (error instanceof DecodeError) throw new CorruptRecord(`${what} is corrupt: ${error.message}`);
    throw error;
  }
}
