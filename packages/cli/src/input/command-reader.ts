/**
 * Reads the commands of a prompt, a script or -e, line by line: quotes, escapes, JSON, comments.
 *
 * Commands are separated by ";" or the end of the line. Outside quotes and in double quotes a backslash starts an
 * escape: \xHH is a byte, \" \' \\ and (outside quotes) \; \# and backslash-space are the character; in double quotes
 * \n \r \t too. Any other backslash stands for itself. Single quotes keep everything as it is; an apostrophe inside a
 * word is plain text. After the word "--" only \" and \\ in double quotes are escapes, as in a POSIX shell.
 * A word that is a JSON object or array is taken as it stands. A # at the start of a command begins a comment.
 * A ";" inside a password of `import` is plain text, or an error would show the rest of the password as a command.
 *
 * State: the words read so far, and any unclosed quote or JSON value, which continues on the next line.
 */
import { encodeUtf8 } from '@kvorum/common';
import { isInsidePassword } from '../arguments/redis-url.ts';
import { JsonScan, jsonTrouble, looksLikeJson } from '../text/json-word.ts';
import { explainLookalike } from '../text/lookalikes.ts';
import type { Word } from '../text/words.ts';
import { hexEscape, UsageError } from '../text/words.ts';

/** An unclosed quote or JSON value. Messages call it by `name`, and the continuation prompt shows `sign`. */
export interface Open {
  readonly name: string;
  readonly sign: string;
}

const singleQuote: Open = { name: 'a single quote', sign: "'" };
const doubleQuote: Open = { name: 'a double quote', sign: '"' };
const json: Open = { name: 'a JSON value', sign: '{' };

const blank = /[ \t\r\n\v\f]/;
const outsideEscapes = new Set(['\\', '"', "'", ' ', ';', '#']);
const doubleQuoteEscapes: Readonly<Record<string, string>> = {
  '\\': '\\',
  '"': '"',
  "'": "'",
  n: '\n',
  r: '\r',
  t: '\t',
};
const verbatimQuoteEscapes: Readonly<Record<string, string>> = { '\\': '\\', '"': '"' };

/**
 * A quote after one of these quotes the value and leaves the word a flag: --from="a b". Do not extend the list, or
 * scripts that store such a word would break. For other flags the parser decides, by `Word.quotedFlag`.
 */
const inlineFlags = new Set(
  ['from', 'to', 'cursor', 'limit', 'level', 'fallback', 'version', 'timeout'].map((name) => `--${name}=`),
);

/** A line that cannot be split into words. */
export class UnreadableLine extends UsageError {
  /** The commands before the fault. */
  readonly commands: readonly (readonly Word[])[];

  constructor(message: string, commands: readonly (readonly Word[])[]) {
    super(message);
    this.commands = commands;
  }
}

export class CommandReader {
  #line = '';
  #position = 0;
  #open: Open | undefined;
  #commands: Word[][] = [];
  #words: Word[] = [];
  /** The word being read: runs of text, and single bytes from \xHH. Undefined between words. */
  #wordParts: (string | number)[] | undefined;
  #isQuoted = false;
  #quotedFlag: string | undefined;
  /** Whether the current command contains the word "--". */
  #isVerbatim = false;
  /** Whether the last character was unquoted text of a word. */
  #isInText = false;
  /** The scanner of the unclosed JSON value, and the value's lines so far. */
  #json = { scan: new JsonScan(), lines: '' };

  /** The unclosed quote or JSON value; undefined when the next line begins a new command. */
  get open(): Open | undefined {
    return this.#open;
  }

  /**
   * Returns the commands that end with this line; undefined while a quote or JSON value is open. An error resets the
   * reader. `lineBreak` joins the line to a value that is open.
   */
  push(line: string, lineBreak = '\n'): Word[][] | undefined {
    this.#line = this.#open === undefined ? line : lineBreak + line;
    this.#position = 0;
    try {
      while (this.#position < this.#line.length) this.#step();
    } catch (error) {
      const commands = this.#commands;
      this.reset();
      throw error instanceof UsageError ? new UnreadableLine(error.message, commands) : error;
    }
    if (this.#open !== undefined) return undefined;
    this.#endCommand();
    const commands = this.#commands;
    this.reset();
    return commands;
  }

  /** Discards the unfinished input. */
  reset(): void {
    this.#open = undefined;
    this.#commands = [];
    this.#words = [];
    this.#wordParts = undefined;
    this.#isQuoted = false;
    this.#isVerbatim = false;
    this.#isInText = false;
  }

  #step(): void {
    if (this.#open === singleQuote) this.#insideSingleQuotes();
    else if (this.#open === doubleQuote) this.#insideDoubleQuotes();
    else if (this.#open === json) this.#insideJson();
    else this.#outside();
  }

  #outside(): void {
    const char = this.#line[this.#position] as string;
    const startsWord = this.#wordParts === undefined;
    if (char === '#' && startsWord && this.#words.length === 0) {
      this.#position = this.#line.length;
      return;
    }
    if ((char === '{' || char === '[') && startsWord && this.#startJson()) return;
    if (blank.test(char)) this.#endWord();
    else if (char === ';' && !this.#isInsidePassword()) this.#endCommand();
    else if (char === "'" && !this.#isInText) this.#openQuote(singleQuote);
    else if (char === '"' && this.#isInText && this.#startsWithBracket()) throw notJson('its quotes would be lost');
    else if (char === '"') this.#openQuote(doubleQuote);
    else {
      if (char === '\\' && !this.#isVerbatim) this.#escape(outsideEscapes, undefined);
      else this.#add(char);
      this.#isInText = true;
    }
    this.#position += 1;
  }

  #isInsidePassword(): boolean {
    if (!this.#isInText || this.#words[0]?.text.toLowerCase() !== 'import') return false;
    return isInsidePassword(String(this.#wordParts?.[0]), this.#line.slice(this.#position + 1));
  }

  // ---- quotes ----

  #openQuote(quote: Open): void {
    this.#open = quote;
    const before = String(this.#wordParts?.[0]);
    if (!this.#isQuoted) this.#quotedFlag = this.#isVerbatim ? undefined : /^(--[a-z-]+)=$/.exec(before)?.[1];
    this.#isQuoted ||= !inlineFlags.has(before);
    this.#add('');
  }

  #closeQuote(): void {
    this.#open = undefined;
    this.#isInText = false;
  }

  #insideSingleQuotes(): void {
    const found = this.#line.indexOf("'", this.#position);
    const end = found === -1 ? this.#line.length : found;
    this.#add(this.#line.slice(this.#position, end));
    if (found !== -1) this.#closeQuote();
    this.#position = end + 1;
  }

  #insideDoubleQuotes(): void {
    const char = this.#line[this.#position] as string;
    if (char === '"') this.#closeQuote();
    else if (char === '\\') this.#escape(undefined, this.#isVerbatim ? verbatimQuoteEscapes : doubleQuoteEscapes);
    else this.#add(char);
    this.#position += 1;
  }

  /** Reads the escape at a backslash, and leaves `#position` on the last character of the escape. */
  #escape(
    literalEscapes: ReadonlySet<string> | undefined,
    namedEscapes: Readonly<Record<string, string>> | undefined,
  ): void {
    const byte = this.#isVerbatim ? undefined : hexEscape(this.#line, this.#position);
    if (byte !== undefined) {
      this.#add(byte);
      this.#position += 3;
      return;
    }
    const next = this.#line[this.#position + 1] ?? '';
    const char = literalEscapes?.has(next) ? next : namedEscapes?.[next];
    this.#add(char ?? '\\');
    if (char === undefined) return;
    this.#position += 1;
  }

  // ---- JSON ----

  /** Starts a JSON value at an opening bracket. Returns false if the bracket begins an ordinary word. */
  #startJson(): boolean {
    const scan = new JsonScan();
    const end = scan.end(this.#line, this.#position);
    const text = this.#line.slice(this.#position, end);
    const isMeantAsJson = looksLikeJson(this.#line.slice(this.#position));
    if (end === undefined) {
      if (!isMeantAsJson) return false;
      this.#open = json;
      this.#json = { scan, lines: text };
      this.#position = this.#line.length;
      return true;
    }
    if (!isMeantAsJson && (!this.#endsWord(end) || jsonTrouble(text) !== undefined)) return false;
    this.#endJson(text, end);
    return true;
  }

  #insideJson(): void {
    const { scan, lines } = this.#json;
    const end = scan.end(this.#line, 0);
    const text = lines + this.#line.slice(0, end);
    if (end === undefined) {
      this.#json = { scan, lines: text };
      this.#position = this.#line.length;
      return;
    }
    this.#open = undefined;
    this.#endJson(text, end);
  }

  #endJson(text: string, end: number): void {
    const trouble = this.#endsWord(end) ? jsonTrouble(text) : 'there is text after its closing bracket';
    if (trouble !== undefined) {
      const outsideStrings = text.replaceAll(/"[^"]*"/g, '');
      throw notJson(explainLookalike(outsideStrings) ?? trouble);
    }
    this.#words.push({ bytes: encodeUtf8(text), text, literal: true });
    this.#position = end;
  }

  #startsWithBracket(): boolean {
    return /^[{[]/.test(String(this.#wordParts?.[0]));
  }

  #endsWord(at: number): boolean {
    const next = this.#line[at];
    return next === undefined || next === ';' || blank.test(next);
  }

  // ---- words ----

  #add(part: string | number): void {
    this.#wordParts ??= [];
    const last = this.#wordParts.length - 1;
    const before = this.#wordParts[last];
    if (typeof part === 'string' && typeof before === 'string') this.#wordParts[last] = before + part;
    else this.#wordParts.push(part);
  }

  #endWord(): void {
    this.#isInText = false;
    if (this.#wordParts === undefined) return;
    const text = this.#wordParts.map((part) => (typeof part === 'string' ? part : String.fromCharCode(part))).join('');
    const literal = this.#isQuoted || startsWithByte(this.#wordParts);
    const word = { bytes: joinParts(this.#wordParts), text, literal };
    const quotedFlag = this.#isQuoted ? this.#quotedFlag : undefined;
    this.#words.push(quotedFlag === undefined ? word : { ...word, quotedFlag });
    this.#isVerbatim ||= text === '--' && !literal;
    this.#wordParts = undefined;
    this.#isQuoted = false;
  }

  #endCommand(): void {
    this.#endWord();
    if (this.#words.length > 0) this.#commands.push(this.#words);
    this.#words = [];
    this.#isVerbatim = false;
  }
}

function notJson(trouble: string): UsageError {
  return new UsageError(
    `this looks like JSON but is not valid: ${trouble}; use single quotes to store a value verbatim`,
  );
}

/** "\x40file" is a value that begins with "@". */
function startsWithByte(parts: readonly (string | number)[]): boolean {
  return typeof parts[0] === 'number';
}

function joinParts(parts: readonly (string | number)[]): Uint8Array {
  const chunks = parts.map((part) => (typeof part === 'string' ? encodeUtf8(part) : Uint8Array.of(part)));
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
