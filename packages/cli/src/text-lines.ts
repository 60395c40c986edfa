/**
 * Decodes the text that users save: scripts, TOML and JSON. It is UTF-8 or UTF-16, with or without a byte order mark, and its
 * lines end with LF, CRLF or CR.
 *
 * State: the encoding, which the first four bytes decide, and the code units of the unfinished line.
 * Invariant: the lines do not depend on where the chunks end.
 */
import { isUtf8 } from 'node:buffer';

/** @internal */
export type Encoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE';

/** @internal */
export interface TextLine {
  /** Without its line ending. U+FFFD replaces what could not be decoded. */
  readonly text: string;
  /** The previous line ended with a CR that no LF followed. */
  readonly afterBareCr: boolean;
  /** Why `text` is not what was written. The text of a line that is too long is empty. */
  readonly fault: 'too-long' | `not ${Encoding}` | undefined;
}

/** The input as a whole is in an encoding that is not supported. @internal */
export class UnsupportedEncoding extends Error {}

const SIGNATURE_BYTES = 4;
const LINE_ENDING = /\r\n|\r|\n/g;
const LONE_SURROGATE = /\p{Surrogate}/gu;

/** @internal */
export class TextLines {
  readonly #lineLengthMax: number;
  #encoding: Encoding | undefined;
  /** The start of the input until the encoding is known, and later half of a UTF-16 code unit. */
  #undecoded: Buffer = Buffer.alloc(0);
  /** One character per code unit, so one per byte of UTF-8. Undefined once the line is too long. */
  #units: string | undefined = '';
  #afterBareCr = false;
  #isFirst = true;

  /** `lineLengthMax` counts code units. */
  constructor(lineLengthMax: number) {
    this.#lineLengthMax = lineLengthMax;
  }

  /** Returns the lines that end in this chunk. Throws an UnsupportedEncoding. */
  push(chunk: Uint8Array): TextLine[] {
    this.#undecoded = Buffer.concat([this.#undecoded, chunk]);
    if (this.#encoding === undefined && this.#undecoded.length < SIGNATURE_BYTES) return [];
    return this.#split(this.#takeUnits());
  }

  /** Returns the remaining lines; the last one needs no line ending. */
  end(): TextLine[] {
    const lines = this.#split(this.#takeUnits());
    // A lone surrogate stands for the half code unit of truncated UTF-16, which makes the line malformed.
    if (this.#undecoded.length > 0) this.#append('\ud800');
    return this.#units === '' ? lines : [...lines, this.#takeLine()];
  }

  #takeUnits(): string {
    const bytes = this.#undecoded;
    this.#encoding ??= encodingOf(bytes);
    const length = this.#encoding === 'UTF-8' ? bytes.length : bytes.length - (bytes.length % 2);
    const whole = bytes.subarray(0, length);
    this.#undecoded = bytes.subarray(length);
    if (this.#encoding === 'UTF-8') return whole.toString('latin1');
    return (this.#encoding === 'UTF-16BE' ? whole.swap16() : whole).toString('utf16le');
  }

  #split(units: string): TextLine[] {
    const lines: TextLine[] = [];
    let start = 0;
    for (const { 0: ending, index } of units.matchAll(LINE_ENDING)) {
      this.#append(units.slice(start, index));
      const completesCrLf = ending === '\n' && this.#afterBareCr && this.#units === '';
      if (!completesCrLf) lines.push(this.#takeLine());
      this.#afterBareCr = ending === '\r';
      start = index + ending.length;
    }
    this.#append(units.slice(start));
    return lines;
  }

  #append(units: string): void {
    if (this.#units === undefined) return;
    this.#units = this.#units.length + units.length > this.#lineLengthMax ? undefined : this.#units + units;
  }

  #takeLine(): TextLine {
    const { text, fault } = decode(this.#units, this.#encoding as Encoding);
    const line = { text: this.#isFirst ? text.replace(/^\ufeff/, '') : text, afterBareCr: this.#afterBareCr, fault };
    this.#units = '';
    this.#isFirst = false;
    return line;
  }
}

/** Without a byte order mark, the zero bytes of the first character tell: scripts, TOML and JSON all begin with ASCII. @internal */
export function encodingOf(start: Buffer): Encoding {
  const signature = start.toString('hex', 0, SIGNATURE_BYTES);
  if (/^(?:fffe0000|0000feff|(?!00)..000000|000000(?!00)..)$/.test(signature)) {
    throw new UnsupportedEncoding('is UTF-32; save it as UTF-8');
  }
  if (/^(?:fffe|(?!00)..00)/.test(signature)) return 'UTF-16LE';
  if (/^(?:feff|00(?!00)..)/.test(signature)) return 'UTF-16BE';
  return 'UTF-8';
}

function decode(units: string | undefined, encoding: Encoding): Pick<TextLine, 'text' | 'fault'> {
  if (units === undefined) return { text: '', fault: 'too-long' };
  if (encoding === 'UTF-8') {
    const bytes = Buffer.from(units, 'latin1');
    return { text: bytes.toString(), fault: isUtf8(bytes) ? undefined : 'not UTF-8' };
  }
  const text = units.replaceAll(LONE_SURROGATE, '\ufffd');
  return { text, fault: text === units ? undefined : `not ${encoding}` };
}
