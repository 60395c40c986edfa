/** Reads a small text file or pipe: a configuration, a token, a certificate or a key. */
import { closeSync, openSync, readSync } from 'node:fs';
import { malformedAt, NUL_PROBLEM, replaceMalformed, SavedTextDecoder, UnsupportedEncoding } from './saved-text.ts';

const CHUNK_BYTES = 8192;

export interface TextFile {
  /** Lines end with LF. U+FFFD replaces what could not be decoded. */
  readonly text: string;
  /** The first line that could not be decoded, as "7: the line is not ...". Such a line may be a harmless comment. */
  readonly malformed: string | undefined;
}

/** The message lacks its subject, which the caller puts before it. */
export class OversizedFile extends Error {}

/** Throws an OversizedFile, an UnsupportedEncoding or the system's error. */
export function readTextFile(file: string, bytesMax: number): TextFile {
  const descriptor = openSync(file, 'r');
  try {
    const chunks: Buffer[] = [];
    // A pipe or a device has no size to check beforehand.
    for (let total = 0; total <= bytesMax;) {
      const chunk = Buffer.alloc(CHUNK_BYTES);
      const length = readSync(descriptor, chunk);
      if (length === 0) return decodeTextFile(Buffer.concat(chunks));
      chunks.push(chunk.subarray(0, length));
      total += length;
    }
    throw new OversizedFile(`is larger than ${bytesMax / 1024} KiB; is it the right file?`);
  } finally {
    closeSync(descriptor);
  }
}

/** Throws an UnsupportedEncoding. None of these files has a use for NUL, in any line. */
export function decodeTextFile(bytes: Uint8Array): TextFile {
  const decoder = new SavedTextDecoder();
  const text = decoder.decode(bytes, true).replaceAll(/\r\n?/g, '\n');
  if (text.includes('\0')) throw new UnsupportedEncoding(NUL_PROBLEM);
  const at = malformedAt(text);
  if (at === -1) return { text, malformed: undefined };
  const line = text.slice(0, at).split('\n').length;
  return {
    text: replaceMalformed(text),
    malformed: `${line}: the line is not ${decoder.encoding}; save the file as UTF-8`,
  };
}
