/**
 * Walks a stream of JSON objects or arrays, and reports the values at one depth as their source text, so that numbers
 * keep their digits.
 *
 * State: the open containers, and the bytes from the start of the current value or token.
 * Invariant: memory holds one value, however large the document is.
 */
import { Tokenizer, TokenType } from '@streamparser/json';
import { countLineEnds } from './decode-text.ts';
import { BadInput, ENTRY_TEXT_MAX, quote } from './entry.ts';

/** The member names that lead to a value; undefined stands for an array element. Valid only during the call. */
export type Path = readonly (string | undefined)[];

export interface Visitor {
  /**
   * Every value at this depth, and every scalar above it, goes to `value`. The members of a top-level object have
   * depth 1.
   */
  readonly depth: number;
  value(path: Path, source: string, line: number): void;
  /** A container above that depth has ended. It began on `line`. */
  closed(path: Path, isArray: boolean, line: number): void;
  /**
   * Offers unchecked text that may be a whole array element whose members are at that depth. Returns true if the text
   * is one valid object and the visitor has read it. The walker then skips it, which is several times faster.
   */
  takeElement?(path: Path, source: string, line: number): boolean;
}

const NESTING_MAX = 1000;
/** The usual end of an object in an array. */
const ELEMENT_END = Buffer.from('},');

type Expected = 'a value' | 'a name in double quotes' | '":"' | '","';

export class JsonWalker {
  readonly #visitor: Visitor;
  readonly #tokenizer = new Tokenizer();
  readonly #open: { readonly isArray: boolean; readonly line: number }[] = [];
  readonly #path: (string | undefined)[] = [];
  #expected: Expected = 'a value';
  #mayClose = false;
  #bytes: Buffer = Buffer.alloc(0);
  /**
   * Offsets in the stream: of `#bytes`, of the latest token, of the name or value being captured, and of the last line
   * count.
   */
  #base = 0;
  #latest = 0;
  #captured: number | undefined;
  #counted = 0;
  #line = 1;
  /** The size of the elements that the visitor has taken. The tokenizer's offsets lack them. */
  #skippedBytes = 0;
  /** Spares the counting of lines in a document that has only one. */
  #hasLineEnds = false;

  constructor(visitor: Visitor) {
    this.#visitor = visitor;
    this.#tokenizer.onToken = ({ token, offset }) => this.#onToken(token, offset + this.#skippedBytes);
    this.#tokenizer.onError = (error) => {
      if (error instanceof BadInput) throw error;
      const position = /absolute position "(\d+)"/.exec(error.message)?.[1];
      throw position === undefined ? this.#truncated() : this.#unexpected(Number(position) + this.#skippedBytes, '');
    };
  }

  get isBetweenDocuments(): boolean {
    return this.#open.length === 0;
  }

  /** `line` is the number of the line on which `text` begins, if the caller has skipped lines between documents. */
  write(text: string, line?: number): void {
    if (line !== undefined) [this.#line, this.#counted] = [line, this.#base + this.#bytes.length];
    const keepFrom = this.#captured ?? this.#latest;
    const keptLine = this.#lineAt(keepFrom);
    const kept = this.#bytes.subarray(keepFrom - this.#base);
    if (kept.length > ENTRY_TEXT_MAX)
      throw new BadInput(keptLine, 'the value is larger than the limit of 1 MiB, or a quote or bracket is not closed');
    this.#bytes = Buffer.concat([kept, Buffer.from(text)]);
    this.#base = keepFrom;
    this.#hasLineEnds ||= /[\r\n]/.test(text);
    for (let start = kept.length; start < this.#bytes.length;) {
      const found = this.#bytes.indexOf(ELEMENT_END, start);
      const end = found === -1 ? this.#bytes.length : found + ELEMENT_END.length;
      const isSkipped = found !== -1 && this.#skipElement(this.#base + start, this.#base + end);
      if (!isSkipped) this.#tokenizer.write(this.#bytes.subarray(start, end));
      start = end;
    }
  }

  end(): void {
    this.#tokenizer.end();
    if (!this.isBetweenDocuments) throw this.#truncated();
  }

  /** Offers the visitor a piece that ends with a comma, if it directly follows the comma of an array. */
  #skipElement(start: number, end: number): boolean {
    const followsComma = this.#latest === start - 1 && this.#expected === 'a value' && !this.#mayClose;
    if (!followsComma || this.#open.length !== this.#visitor.depth - 1 || !this.#open.at(-1)?.isArray) return false;
    const comma = end - 1;
    const text = this.#slice(start, comma);
    const indent = text.search(/[^ \t\r\n]/);
    if (!this.#visitor.takeElement?.(this.#path, text.slice(indent), this.#lineAt(start + indent))) return false;
    this.#skippedBytes += end - start;
    this.#latest = comma;
    return true;
  }

  #onToken(token: TokenType, offset: number): void {
    this.#latest = offset;
    const top = this.#open.at(-1);
    const mayClose = this.#mayClose;
    this.#mayClose = false;
    if (mayClose && token === (top?.isArray ? TokenType.RIGHT_BRACKET : TokenType.RIGHT_BRACE)) {
      this.#endValue(offset);
      this.#close();
    } else if (this.#expected === '","' && token === TokenType.COMMA) {
      this.#endValue(offset);
      this.#expected = top?.isArray ? 'a value' : 'a name in double quotes';
    } else if (this.#expected === 'a name in double quotes' && token === TokenType.STRING) {
      if (this.#isVisited) this.#captured = offset;
      this.#expected = '":"';
    } else if (this.#expected === '":"' && token === TokenType.COLON) {
      if (this.#isVisited) this.#path[this.#path.length - 1] = textOfJson(this.#takeCaptured(offset));
      this.#expected = 'a value';
    } else if (this.#expected !== 'a value' || !this.#beginValue(token, offset)) {
      const closer = mayClose ? ` or "${top?.isArray ? ']' : '}'}"` : '';
      throw this.#unexpected(offset, `; expected ${top === undefined ? '"{" or "["' : this.#expected}${closer}`);
    }
  }

  /** Whether the visitor sees the members of the innermost container. */
  get #isVisited(): boolean {
    return this.#open.length <= this.#visitor.depth;
  }

  #beginValue(token: TokenType, offset: number): boolean {
    const depth = this.#open.length;
    const isArray = token === TokenType.LEFT_BRACKET;
    const isContainer = isArray || token === TokenType.LEFT_BRACE;
    if (!isContainer && (depth === 0 || !SCALARS.has(token))) return false;
    if (isContainer ? depth === this.#visitor.depth : this.#isVisited) this.#captured = offset;
    this.#mayClose = true;
    this.#expected = isArray ? 'a value' : isContainer ? 'a name in double quotes' : '","';
    if (!isContainer) return true;
    if (depth === NESTING_MAX) throw new BadInput(this.#lineAt(offset), 'the JSON is nested too deeply');
    this.#open.push({ isArray, line: this.#isVisited ? this.#lineAt(offset) : this.#line });
    this.#path.push(undefined);
    return true;
  }

  #endValue(offset: number): void {
    if (this.#captured === undefined || !this.#isVisited) return;
    const line = this.#lineAt(this.#captured);
    this.#visitor.value(this.#path, this.#takeCaptured(offset), line);
  }

  #close(): void {
    const wasVisited = this.#isVisited;
    const closed = this.#open.pop();
    this.#path.pop();
    this.#mayClose = !this.isBetweenDocuments;
    this.#expected = this.#mayClose ? '","' : 'a value';
    if (wasVisited && closed !== undefined) this.#visitor.closed(this.#path, closed.isArray, closed.line);
  }

  #takeCaptured(end: number): string {
    const source = this.#slice(this.#captured as number, end).trimEnd();
    this.#captured = undefined;
    return source;
  }

  #slice(start: number, end: number): string {
    return this.#bytes.toString('utf8', start - this.#base, end - this.#base);
  }

  /** Counts forwards only. Offsets are those of tokens, so none splits a CRLF. */
  #lineAt(offset: number): number {
    if (offset > this.#counted) {
      if (this.#hasLineEnds) this.#line += countLineEnds(this.#slice(this.#counted, offset));
      this.#counted = offset;
    }
    return this.#line;
  }

  #unexpected(offset: number, expectation: string): BadInput {
    const found = /^[^\r\n]{0,30}/u.exec(this.#slice(offset, offset + 120))?.[0] ?? '';
    const place = found === '' ? 'the end of the line' : quote(found);
    const hint = /^(?:\/[/*]|#)/.test(found) ? '; JSON has no comments' : expectation;
    return new BadInput(this.#lineAt(offset), `invalid JSON at ${place}${hint}`);
  }

  #truncated(): BadInput {
    return new BadInput(this.#lineAt(this.#latest), 'the JSON ends too early; the file may be truncated');
  }
}

const SCALARS = new Set([TokenType.STRING, TokenType.NUMBER, TokenType.TRUE, TokenType.FALSE, TokenType.NULL]);

/** The content of a string, and any other value as it is written, with LF as its line ending. */
export function textOfJson(source: string): string {
  if (!source.startsWith('"')) return source.replaceAll(/\r\n?/g, '\n');
  return source.includes('\\') ? (JSON.parse(source) as string) : source.slice(1, -1);
}
