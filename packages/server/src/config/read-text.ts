/** Reads a small configuration file or pipe. */
import { closeSync, openSync, readSync } from 'node:fs';
import { malformedAt, SavedTextDecoder, UnsupportedEncoding } from '@kvorum/common/internal';
import { ConfigError } from './setting.ts';

const FILE_BYTES_MAX = 256 * 1024;

/** Returns the text with its line endings converted to LF. */
export function readText(file: string): string {
  const bytes = readUpTo(file, FILE_BYTES_MAX + 1);
  if (bytes.length > FILE_BYTES_MAX) {
    throw new ConfigError(`${file} is larger than ${FILE_BYTES_MAX / 1024} KiB; is it the right file?`);
  }
  try {
    const text = new SavedTextDecoder().decode(bytes, true);
    if (malformedAt(text) === -1 && !text.includes('\0')) return text.replaceAll(/\r\n?/g, '\n');
  } catch (error) {
    if (!(error instanceof UnsupportedEncoding)) throw error;
  }
  throw new ConfigError(`${file} is not UTF-8 text; save it as UTF-8`);
}

/** Reads at most `bytesMax` bytes, because a pipe or a device has no size to check beforehand. */
function readUpTo(file: string, bytesMax: number): Buffer {
  const buffer = Buffer.alloc(bytesMax);
  let fd: number | undefined;
  try {
    fd = openSync(file, 'r');
    let length = 0;
    while (length < bytesMax) {
      const bytesRead = readSync(fd, buffer, length, bytesMax - length, null);
      if (bytesRead === 0) break;
      length += bytesRead;
    }
    return buffer.subarray(0, length);
  } catch (error) {
    throw new ConfigError(`cannot read the configuration file ${file}: ${(error as Error).message}`);
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
