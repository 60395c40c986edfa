/** Reads a small text file or pipe. */
import { closeSync, openSync, readSync } from 'node:fs';
import { expandHome } from '@kvorum/cli/internal';
import { malformedAt, replaceMalformed, SavedTextDecoder, UnsupportedEncoding } from '@kvorum/common/internal';

const FILE_BYTES_MAX = 256 * 1024;

export interface TextFile {
  /** Lines are joined with LF. U+FFFD replaces what could not be decoded. */
  readonly text: string;
  /** The message for the first line that could not be decoded. */
  readonly malformed: string | undefined;
}

/** The message of an error names the file. */
export function readTextFile(file: string): TextFile {
  const bytes = readUpTo(file, FILE_BYTES_MAX + 1);
  if (bytes.length > FILE_BYTES_MAX) {
    throw new Error(`${file} is larger than ${FILE_BYTES_MAX / 1024} KiB: is it the right one?`);
  }
  try {
    const decoder = new SavedTextDecoder();
    const lines = decoder
      .decode(bytes, true)
      .replace(/(?:\r\n?|\n)$/, '')
      .split(/\r\n?|\n/);
    const bad = lines.findIndex((line) => malformedAt(line) !== -1);
    return {
      text: replaceMalformed(lines.join('\n')),
      malformed:
        bad === -1 ? undefined : `${file}:${bad + 1}: the line is not ${decoder.encoding}; save the file as UTF-8`,
    };
  } catch (error) {
    throw error instanceof UnsupportedEncoding ? new Error(`${file} ${error.message}`) : error;
  }
}

/** A pipe or a device has no size to check beforehand. */
function readUpTo(file: string, bytesMax: number): Buffer {
  const buffer = Buffer.alloc(bytesMax);
  let fd: number | undefined;
  try {
    fd = openSync(expandHome(file), 'r');
    let length = 0;
    for (let read = -1; read !== 0 && length < bytesMax; length += read) {
      read = readSync(fd, buffer, length, bytesMax - length, null);
    }
    return buffer.subarray(0, length);
  } catch (error) {
    throw new Error(`${file} cannot be read: ${(error as Error).message}`, { cause: error });
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
