/**
 * Turns the bytes of a script into commands, and knows the line where each one began.
 */
import { UnsupportedEncoding } from '@kvorum/client/text/internal';
import { defaultLimits } from '@kvorum/common';
import type { Open } from './command-reader.ts';
import { CommandReader } from './command-reader.ts';
import type { TextLine } from '../text/text-lines.ts';
import { TextLines } from '../text/text-lines.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

/** Room for two values with every byte written as \xHH. */
const LINE_BYTES_MAX = 10 * defaultLimits.valueBytesMax;

export interface ScriptLine extends TextLine {
  /** Whether a further line has already arrived. */
  readonly hasNext: boolean;
}

/** Throws a UsageError if the script as a whole cannot be read. */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ScriptLine, void, undefined> {
  const lines = new TextLines(LINE_BYTES_MAX);
  const marked = (arrived: readonly TextLine[]): ScriptLine[] =>
    arrived.map((line, index) => ({ ...line, hasNext: index < arrived.length - 1 }));
  try {
    for await (const chunk of chunks) yield* marked(lines.push(chunk));
    yield* marked(lines.end());
  } catch (error) {
    throw error instanceof UnsupportedEncoding ? new UsageError(`the script ${error.message}`) : error;
  }
}

export class ScriptReader {
  readonly #reader = new CommandReader();
  #lineNumber = 0;
  #commandBytes = 0;
  /** The previous command ended with a bare CR. In other scripts, a bare CR inside quotes is part of the value. */
  #endsLinesWithCr = false;
  /** The line where the command that was read last began. */
  firstLineNumber = 1;
  /** Whether a line inside a quote was unreadable, so that what follows may be commands or the rest of a value. */
  isOutOfSync = false;

  get open(): Open | undefined {
    return this.#reader.open;
  }

  /** The commands that end with this line; undefined while a quote or JSON value is open. */
  push({ text, afterBareCr, fault }: TextLine): Word[][] | undefined {
    this.#lineNumber += 1;
    const continues = this.open !== undefined;
    if (!continues) {
      this.firstLineNumber = this.#lineNumber;
      this.#commandBytes = 0;
      this.#endsLinesWithCr = afterBareCr;
    }
    this.#commandBytes += Buffer.byteLength(text) + 1;
    this.isOutOfSync = continues;
    if (fault === 'too-long' || this.#commandBytes > LINE_BYTES_MAX) {
      throw new UsageError(`the line is longer than ${LINE_BYTES_MAX} bytes`);
    }
    if (fault !== undefined && (continues || !/^\s*#/.test(text))) {
      this.isOutOfSync ||= opensQuote(text);
      throw new UsageError(`the line is ${fault}; save the script as UTF-8, and write other bytes as \\xHH`);
    }
    this.isOutOfSync = false;
    if (continues) {
      const lineBreak = afterBareCr && !this.#endsLinesWithCr ? '\r' : '\n';
      return this.#reader.push(text, lineBreak);
    }
    // Concatenated files have a byte order mark each, and DOS ends a file with Ctrl-Z.
    return text === '\x1a' ? [] : this.#reader.push(text.replace(/^\ufeff+/, ''));
  }
}

function opensQuote(line: string): boolean {
  try {
    return new CommandReader().push(line) === undefined;
  } catch (error) {
    if (error instanceof UsageError) return false;
    throw error;
  }
}
