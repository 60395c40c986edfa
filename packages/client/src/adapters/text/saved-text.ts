/**
 * Decodes the text that users save: scripts, configuration, credentials and files to import. The text is UTF-8, unless
 * a byte order mark says that it is UTF-16. No encoding is guessed.
 *
 * State: the bytes before the encoding is known, then two streaming decoders. Invariant: the text does not depend on
 * where the chunks end.
 */
import { TextDecoder } from 'node:util';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The input as a whole cannot be decoded. The message lacks its subject, which the caller puts before it. */
export class UnsupportedEncoding extends Error {}

/** UTF-16 and UTF-32 are often valid as UTF-8. They then have a NUL beside each ASCII character and line ending. */
export const NUL_PROBLEM = 'is binary data, UTF-16 without a byte order mark, or UTF-32; save it as UTF-8';

/** The decoder yields a lone surrogate for bytes that it cannot decode. Unlike U+FFFD, no valid text contains one. */
const MALFORMED = /\p{Surrogate}/gu;
const MARK_BYTES_MAX = 4;
const UTF32_MARKS = ['fffe0000', '0000feff'];
/** The end of the first line that is not empty, and the next character: the NUL of a line ending in UTF-16LE. */
const FIRST_LINE_END = /[^\r\n][\r\n]./s;

export class SavedTextDecoder {
  #start: Uint8Array = new Uint8Array(0);
  #decoders: readonly [TextDecoder, TextDecoder] | undefined;
  /** The last characters so far; undefined after the first line. */
  #firstLineTail: string | undefined = '';

  /** "UTF-8", "UTF-16LE" or "UTF-16BE". */
  get encoding(): string {
    return this.#decoders?.[0].encoding.toUpperCase() ?? 'UTF-8';
  }

  /** Returns the text that this chunk completes, without a byte order mark. Throws an UnsupportedEncoding. */
  decode(chunk: Uint8Array, isLast: boolean): string {
    if (this.#decoders !== undefined) {
      const text = decodeMarkingFaults(this.#decoders, chunk, isLast);
      this.#checkFirstLine(text);
      return text;
    }
    const start = Buffer.concat([this.#start, chunk]);
    if (start.length < MARK_BYTES_MAX && !isLast) {
      this.#start = start;
      return '';
    }
    if (UTF32_MARKS.includes(start.toString('hex', 0, MARK_BYTES_MAX)))
      throw new UnsupportedEncoding('is UTF-32; save it as UTF-8');
    const encoding = getBOMEncoding(start) ?? 'utf-8';
    this.#decoders = [new TextDecoder(encoding), new TextDecoder(encoding)];
    // A tool that adds a byte order mark may not notice that the text has one.
    return this.decode(start, isLast).replace(/^\ufeff+/, '');
  }

  #checkFirstLine(text: string): void {
    if (this.#firstLineTail === undefined) return;
    const seen = this.#firstLineTail + text;
    const match = FIRST_LINE_END.exec(seen);
    const end = match === null ? undefined : match.index + match[0].length;
    if (seen.slice(0, end).includes('\0')) throw new UnsupportedEncoding(NUL_PROBLEM);
    this.#firstLineTail = end === undefined ? seen.slice(-2) : undefined;
  }
}

/** The position of the first bytes that the decoder could not decode, or -1. */
export function malformedAt(text: string): number {
  return text.search(MALFORMED);
}

/** Replaces undecodable input with U+FFFD. */
export function replaceMalformed(text: string): string {
  return text.replaceAll(MALFORMED, '\ufffd');
}

/**
 * A fatal decoder would neither say where the fault is, nor go on after a comment in Latin-1. So the second decoder
 * gets a copy in which each saved U+FFFD is U+FFFC, and each U+FFFD that it yields stands for malformed bytes.
 */
function decodeMarkingFaults(
  [decoder, copyDecoder]: readonly [TextDecoder, TextDecoder],
  bytes: Uint8Array,
  isLast: boolean,
): string {
  const options = { stream: !isLast };
  const copiedBytes = Buffer.from(bytes);
  for (const byte of [0xbd, 0xfd])
    for (let at = copiedBytes.indexOf(byte); at !== -1; at = copiedBytes.indexOf(byte, at + 1))
      copiedBytes[at] = byte - 1;
  const copy = copyDecoder.decode(copiedBytes, options);
  const text = decoder.decode(bytes, options);
  return text.replaceAll('\ufffd', (found, at: number) => (copy[at] === found ? '\ud800' : found));
}
