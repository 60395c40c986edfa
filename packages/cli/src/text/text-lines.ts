/**
 * Splits saved text into lines, which end with LF, CRLF or CR.
 *
 * State: the unfinished line. Invariant: the lines do not depend on where the chunks end.
 */
import { replaceMalformed, SavedTextDecoder } from '@kvorum/client/text/internal';

export interface TextLine {
  /** Without its line ending. U+FFFD replaces what could not be decoded. */
  readonly text: string;
  /** The previous line ended with a CR that no LF followed. */
  readonly afterBareCr: boolean;
  /** Why `text` is not what was written. The text of a line that is too long is empty. */
  readonly fault: 'too-long' | `not ${string}` | undefined;
}

const LINE_ENDING = /\r\n|\r|\n/g;

export class TextLines {
  readonly #decoder = new SavedTextDecoder();
  readonly #lineBytesMax: number;
  /** The unfinished line; undefined once it is too long. */
  #line: string | undefined = '';
  #lineBytes = 0;
  #afterBareCr = false;

  /** `lineBytesMax` bounds a line's size as UTF-8. */
  constructor(lineBytesMax: number) {
    this.#lineBytesMax = lineBytesMax;
  }

  /** Returns the lines that end in this chunk. Throws an UnsupportedEncoding. */
  push(chunk: Uint8Array): TextLine[] {
    return this.#split(this.#decoder.decode(chunk, false));
  }

  /** Returns the remaining lines; the last one needs no line ending. */
  end(): TextLine[] {
    const lines = this.#split(this.#decoder.decode(new Uint8Array(0), true));
    return this.#line === '' ? lines : [...lines, this.#takeLine()];
  }

  #split(text: string): TextLine[] {
    const lines: TextLine[] = [];
    let start = 0;
    for (const { 0: ending, index } of text.matchAll(LINE_ENDING)) {
      this.#append(text.slice(start, index));
      const completesCrLf = ending === '\n' && this.#afterBareCr && this.#line === '';
      if (!completesCrLf) lines.push(this.#takeLine());
      this.#afterBareCr = ending === '\r';
      start = index + ending.length;
    }
    this.#append(text.slice(start));
    return lines;
  }

  #append(text: string): void {
    if (this.#line === undefined) return;
    this.#lineBytes += Buffer.byteLength(text);
    this.#line = this.#lineBytes > this.#lineBytesMax ? undefined : this.#line + text;
  }

  #takeLine(): TextLine {
    const [line, afterBareCr] = [this.#line, this.#afterBareCr];
    this.#line = '';
    this.#lineBytes = 0;
    if (line === undefined) return { text: '', afterBareCr, fault: 'too-long' };
    const text = replaceMalformed(line);
    return { text, afterBareCr, fault: text === line ? undefined : `not ${this.#decoder.encoding}` };
  }
}
