/**
 * Reads a small text file or pipe as editors and shells save it: UTF-8 or UTF-16, with or without a byte order mark, with any
 * line ending.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { ConfigError } from './setting.ts';

const FILE_BYTES_MAX = 256 * 1024;

/** Lines end with LF. */
export function readText(file: string): string {
  const bytes = readUpTo(file, FILE_BYTES_MAX + 1);
  if (bytes.length > FILE_BYTES_MAX) {
    throw new ConfigError(`${file} is larger than ${FILE_BYTES_MAX / 1024} KiB; is it the right file?`);
  }
  const text = decode(bytes);
  // UTF-32 decodes as UTF-16 with NUL characters.
  if (text === undefined || text.includes('\0')) throw new ConfigError(`${file} is not UTF-8 text; save it as UTF-8`);
  return text.replaceAll(/\r\n?/g, '\n');
}

/** Without a byte order mark, the zero byte of the first character reveals UTF-16. */
function decode(bytes: Buffer): string | undefined {
  const start = bytes.toString('hex', 0, 2);
  const utf16 = /^(?:fffe|..00)/.test(start) ? 'utf-16le' : /^(?:feff|00)/.test(start) ? 'utf-16be' : undefined;
  try {
    return new TextDecoder(utf16 ?? 'utf-8', { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** A pipe or a device has no size to check beforehand. */
function readUpTo(file: string, bytesMax: number): Buffer {
  const buffer = Buffer.alloc(bytesMax);
  let fd: number | undefined;
  try {
    fd = openSync(file, 'r');
    let length = 0;
    for (let read = -1; read !== 0 && length < bytesMax; length += read) {
      read = readSync(fd, buffer, length, bytesMax - length, null);
    }
    return buffer.subarray(0, length);
  } catch (error) {
    throw new ConfigError(`cannot read the configuration file ${file}: ${(error as Error).message}`);
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
