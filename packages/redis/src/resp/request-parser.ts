/**
 * Splits a connection's bytes into commands, in the array form or the inline form.
 *
 * A command that is too large is refused at once and then skipped. Closing the connection would make some clients send
 * it again forever.
 *
 * State: the unparsed bytes, and the command that is partly read. Invariants: what is emitted does not depend on how
 * the input is cut into chunks; the memory is bounded by the limits, whatever lengths the input announces.
 */
import { ARGUMENT_BYTES, INLINE_BYTES_MAX, REQUEST_BYTES_MAX, TEXT_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';
import { splitInline } from './inline-command.ts';
import { fail, ReplyError } from './reply.ts';

/** A command's name and arguments. */
export type Words = readonly string[];
/** An error stands for a command that was skipped. */
export type Received = Words | ReplyError;

const [CR, LF, STAR, DOLLAR, TLS_HANDSHAKE] = [13, 10, 42, 36, 0x16];
/** Beyond these, Redis too takes the input for malformed. */
const ANNOUNCED_WORDS_MAX = 2 ** 31 - 1;
const ANNOUNCED_BYTES_MAX = 512 * 1024 * 1024;
const NO_BYTES = Buffer.alloc(0);
const INCOMPLETE = -1;

export function bytesOf(received: Received): number {
  if (received instanceof ReplyError) return received.message.length;
  let bytes = 0;
  for (const word of received) bytes += ARGUMENT_BYTES + word.length;
  return bytes;
}

export class RequestParser {
  readonly #emit: (received: Received) => void;
  readonly #bytesMax: number;
  /** The first `#keptBytes` are the unparsed input. */
  #kept: Buffer = NO_BYTES;
  #keptBytes = 0;
  /** Undefined while a command is being skipped. */
  #words: string[] | undefined = [];
  #wordsLeft = 0;
  #requestBytes = 0;
  /** What is left of the current word with its line end. Zero between words. */
  #bulkBytes = 0;

  constructor(emit: (received: Received) => void, bytesMax = REQUEST_BYTES_MAX) {
    this.#emit = emit;
    this.#bytesMax = bytesMax;
  }

  /** The memory in use. A word counts as it arrives, not when it is announced. */
  get bufferedBytes(): number {
    const isPartlyRead = this.#wordsLeft > 0 && this.#words !== undefined;
    return (
      this.#kept.length + (isPartlyRead ? this.#requestBytes - this.#bulkBytes - ARGUMENT_BYTES * this.#wordsLeft : 0)
    );
  }

  /** The further memory that a long value takes once it has arrived; 0 unless one is arriving. */
  get awaitedBytes(): number {
    const isLong = this.#words !== undefined && this.#bulkBytes - 2 > VALUE_BYTES_MAX;
    return isLong ? Math.max(0, this.#bulkBytes - this.#kept.length) : 0;
  }

  /**
   * Parses the chunk until `hasEnough` holds, and returns the rest, which must be pushed next. Throws a `ReplyError`
   * for malformed input, after which the connection must be closed.
   */
  push(chunk: Buffer, hasEnough = (): boolean => false): Buffer {
    const input = this.#keptBytes === 0 ? chunk : this.#keep(chunk);
    let at = 0;
    while (at < input.length && !hasEnough()) {
      const next = this.#parse(input, at);
      if (next === INCOMPLETE) break;
      at = next;
    }
    if (at === 0 && input !== chunk) return NO_BYTES;
    [this.#kept, this.#keptBytes] = [NO_BYTES, 0];
    if (at === input.length) return NO_BYTES;
    // The kept bytes were an incomplete line or word, so the rest lies within the chunk.
    if (hasEnough()) return chunk.subarray(at - input.length);
    this.#keep(input.subarray(at));
    return NO_BYTES;
  }

  #keep(bytes: Buffer): Buffer {
    const length = this.#keptBytes + bytes.length;
    const capacity = Math.max(length, Math.min(2 * this.#keptBytes, this.#bulkBytes || Infinity));
    if (length > this.#kept.length) this.#kept = Buffer.concat([this.#kept.subarray(0, this.#keptBytes)], capacity);
    this.#keptBytes += bytes.copy(this.#kept, this.#keptBytes);
    return this.#kept.subarray(0, length);
  }

  /** Parses a line or a word, and returns the offset behind it. */
  #parse(input: Buffer, at: number): number {
    if (this.#bulkBytes > 0) return this.#parseWord(input, at);
    const marker = input[at] as number;
    if (this.#wordsLeft > 0 && marker !== DOLLAR) malformed(`expected '$', got '${String.fromCharCode(marker)}'`);
    if (marker === TLS_HANDSHAKE) malformed('this server does not use TLS; connect with redis://');
    const isInline = this.#wordsLeft === 0 && marker !== STAR;
    const end = lineEnd(input, at);
    if ((end < 0 ? input.length : end) - at > INLINE_BYTES_MAX) malformed('too big inline request');
    if (end < 0) return INCOMPLETE;
    if (isInline) {
      const words = splitInline(input.toString('latin1', at, end)) ?? malformed('unbalanced quotes in request');
      if (isHttp(words)) malformed('this port serves the Redis protocol, not HTTP');
      if (words.length > 0) this.#emit(words);
    } else if (marker === STAR) this.#beginCommand(lengthIn(input, at + 1, end));
    else this.#beginWord(lengthIn(input, at + 1, end));
    return end + 1;
  }

  #beginCommand(count: number): void {
    if (!(count <= ANNOUNCED_WORDS_MAX)) malformed('invalid multibulk length');
    this.#words = [];
    this.#wordsLeft = Math.max(0, count);
    this.#requestBytes = 0;
    this.#count(ARGUMENT_BYTES * this.#wordsLeft);
  }

  #beginWord(length: number): void {
    if (!(length >= 0 && length <= ANNOUNCED_BYTES_MAX)) malformed('invalid bulk length');
    this.#bulkBytes = length + 2;
    if (length > TEXT_BYTES_MAX) this.#refuse(`an argument has ${length} bytes, the limit is ${TEXT_BYTES_MAX}`);
    else if (length > VALUE_BYTES_MAX && precedesScript(this.#words ?? []))
      this.#refuse(`a script has ${length} bytes, the limit is ${VALUE_BYTES_MAX}; pass its data as arguments`);
    this.#count(length);
  }

  #count(bytes: number): void {
    this.#requestBytes += bytes;
    if (this.#requestBytes > this.#bytesMax) this.#refuse(`the command exceeds ${this.#bytesMax} bytes; split it`);
  }

  #refuse(reason: string): void {
    if (this.#words !== undefined) this.#emit(new ReplyError(`ERR ${reason}`));
    this.#words = undefined;
  }

  #parseWord(input: Buffer, at: number): number {
    const words = this.#words;
    const end = at + this.#bulkBytes;
    if (end > input.length) {
      if (words !== undefined) return INCOMPLETE;
      this.#bulkBytes = end - input.length;
      return input.length;
    }
    this.#bulkBytes = 0;
    this.#wordsLeft -= 1;
    if (words === undefined) return end;
    if (input[end - 2] !== CR || input[end - 1] !== LF) malformed('an argument is longer than its length says');
    words.push(input.toString('latin1', at, end - 2));
    if (this.#wordsLeft > 0) return end;
    this.#words = undefined;
    this.#emit(words);
    return end;
  }
}

/** Whether the next word is the source of a script, which is stored as one value. */
function precedesScript({ 0: name = '', length }: Words): boolean {
  return length === 1 ? /^eval(?:_ro)?$/i.test(name) : /^script$/i.test(name);
}

function malformed(reason: string): never {
  return fail(`ERR Protocol error: ${reason}`);
}

/** Most lines are lengths, which are too short to be worth a native search. */
function lineEnd(input: Buffer, at: number): number {
  for (let end = at; end < at + 8 && end < input.length; end += 1) if (input[end] === LF) return end;
  return input.indexOf(LF, at);
}

/** The integer before the line end at `end`; NaN if there is none. */
function lengthIn(input: Buffer, start: number, end: number): number {
  const isNegative = input[start] === 45;
  const first = isNegative ? start + 1 : start;
  let length = input[end - 1] === CR && first < end - 1 ? 0 : NaN;
  for (let at = first; at < end - 1; at += 1) {
    const digit = (input[at] as number) - 48;
    length = digit >= 0 && digit <= 9 ? 10 * length + digit : NaN;
  }
  return isNegative ? -length : length;
}

/** A web page can make a browser send a request, whose body would be taken for commands. */
function isHttp([first = '', , third = '']: Words): boolean {
  return (
    /^(?:post|host:)$/i.test(first) || (/^(?:GET|HEAD|PUT|DELETE|OPTIONS)$/.test(first) && third.startsWith('HTTP/'))
  );
}
