/**
 * The envelope of every stored record: a checksum and the number of its format in front, so that damage is noticed and never
 * served, and what another version wrote is never taken for something else. The same on every disk, real and simulated.
 */
import { crc32, decodeAll, DecodeError, OtherFormat, Reader, Writer } from '@kvorum/common';
import { CorruptRecord, UnknownFormat } from './storage-ports.ts';

const CHECKSUM_BYTES = 4;
/** With the number of the format. */
const HEAD_BYTES = CHECKSUM_BYTES + 1;

/** A record of this format; `write` appends its body. */
export function seal(format: number, write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer();
  write(beginUnsealed(writer, format));
  const record = writer.finish();
  sealAt(record, 0, record.length);
  return record;
}

/** Begins a record, into which `sealAt` puts the checksum when it is whole. */
export function beginUnsealed(writer: Writer, format: number): Writer {
  return writer.u32(0).u8(format);
}

/** The record stands between these places. */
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

function checkFormat(record: Uint8Array, what: string, format: number, oldest: number): void {
  checkSeal(record, what);
  const found = record[CHECKSUM_BYTES] as number;
  if (found > format || found < oldest) throw new UnknownFormat(what, found, format);
}

/** Throws {@link CorruptRecord} when the record is damaged, whatever its format. */
export function checkSeal(record: Uint8Array, what: string): void {
  if (record.length <= CHECKSUM_BYTES || new Reader(record).u32() !== crc32(record, CHECKSUM_BYTES)) {
    throw new CorruptRecord(`${what} is corrupt`);
  }
}

/** Decodes a sealed record; whatever is wrong with it is corruption, but for a part that is of another format. */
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
