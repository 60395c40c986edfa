/**
 * The binary encoding of every frame and record: unsigned varints, and length-prefixed bytes and text.
 *
 * Decoding also validates untrusted input. Every read is bounded by the remaining bytes, and every length and number by
 * a limit that the caller passes, so a hostile frame costs no more memory than its own size.
 */
import type { Arena } from './arena.ts';

/**
 * The text codecs. Every JavaScript runtime has these deterministic classes, but the ES2023 library lacks their types.
 */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (
  label: string,
  options: { fatal: boolean; ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * The length up to which text is faster to encode byte by byte, because each call of TextEncoder takes at least a
 * microsecond.
 */
const SHORT = 32;

export function encodeUtf8(text: string): Uint8Array {
  const { length } = text;
  if (length > SHORT) return utf8Encoder.encode(text);
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i += 1) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return utf8Encoder.encode(text);
    bytes[i] = unit;
  }
  return bytes;
}

/** Throws a {@link DecodeError} when the bytes are not well-formed UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string {
  try {
    return utf8Decoder.decode(bytes);
  } catch {
    throw new DecodeError('text is not well-formed UTF-8');
  }
}

/**
 * The input is not a valid encoding of the expected type. The code that decodes must catch it; it never reaches a user.
 */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
}

/** The input declares a format number that this release cannot read. */
export class OtherFormat extends DecodeError {
  readonly found: number;
  readonly known: number;

  constructor(what: string, found: number, known: number) {
    super(`${what} of format ${found}; this version reads format ${known}`);
    this.found = found;
    this.known = known;
  }
}

const SCRATCH_BYTES_MIN = 4096;
/** The size of the largest buffer that is reused. */
const SCRATCH_BYTES_KEPT = 1024 * 1024;
const SCRATCHES_KEPT = 32;
/** The size of all spares in one thread. */
const SPARE_BYTES_MAX = 4 * SCRATCH_BYTES_KEPT;

const SHORT_PART = 40;

/**
 * The buffers of finished writers, for reuse. Several are needed, because a frame for each peer may be written at the
 * same time.
 */
const spares: Uint8Array[] = [];
let spareBytes = 0;

function takeScratch(): Uint8Array {
  const spare = spares.pop();
  if (spare === undefined) return new Uint8Array(SCRATCH_BYTES_MIN);
  spareBytes -= spare.length;
  return spare;
}

/** Keeps a buffer for reuse. The spares that have been unused the longest make room. */
function keepScratch(bytes: Uint8Array): void {
  if (bytes.length > SCRATCH_BYTES_KEPT || spares.length === SCRATCHES_KEPT) return;
  spares.push(bytes);
  spareBytes += bytes.length;
  while (spareBytes > SPARE_BYTES_MAX) spareBytes -= spares.shift()?.length ?? spareBytes;
}

const nothing = new Uint8Array(0);

/** Converts between 64-bit numbers and their bytes. */
const number = new DataView(new ArrayBuffer(8));

/** Appends values to a growing buffer; `finish` hands out the bytes. */
export class Writer {
  /** See {@link Reader.kept}. @internal */
  static readonly kept = new Writer(nothing);

  #bytes: Uint8Array;
  #length = 0;

  /** `memory` is the initial buffer. */
  constructor(memory = takeScratch()) {
    this.#bytes = memory;
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /**
   * Returns a copy of the bytes written, allocated in `arena` if one is given. The writer must not be used afterwards.
   */
  finish(arena?: Arena): Uint8Array {
    const result = arena?.copy(this.written) ?? this.#bytes.slice(0, this.#length);
    this.release();
    return result;
  }

  /** A view of the bytes written so far. It is valid until the next write or `release`. */
  get written(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /**
   * The current buffer, for callers that would otherwise create too many `written` views. It is replaced when the
   * writer grows.
   */
  get memory(): Uint8Array {
    return this.#bytes;
  }

  /**
   * Frees the buffer for reuse. Call it instead of `finish` once `written` is no longer needed. The writer must not be
   * used afterwards.
   */
  release(): void {
    keepScratch(this.#bytes);
    // Another writer may own the buffer now.
    this.#bytes = nothing;
  }

  /** Discards everything after the first `length` bytes. */
  truncate(length: number): this {
    this.#length = length;
    return this;
  }

  u8(value: number): this {
    this.reserve(1);
    this.#bytes[this.#length++] = value;
    return this;
  }

  u32(value: number): this {
    this.reserve(4);
    this.#bytes[this.#length++] = value >>> 24;
    this.#bytes[this.#length++] = value >>> 16;
    this.#bytes[this.#length++] = value >>> 8;
    this.#bytes[this.#length++] = value;
    return this;
  }

  /** Overwrites the four bytes at offset `at`. */
  setU32(at: number, value: number): void {
    const end = this.#length;
    this.#length = at;
    this.u32(value);
    this.#length = end;
  }

  f64(value: number): this {
    number.setFloat64(0, value);
    return this.u32(number.getUint32(0)).u32(number.getUint32(4));
  }

  /** A signed 64-bit integer. */
  i64(value: bigint): this {
    number.setBigInt64(0, value);
    return this.u32(number.getUint32(0)).u32(number.getUint32(4));
  }

  bool(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }

  /**
   * Writes an unsigned integer up to `max`, seven bits per byte, least significant first. Throws a RangeError for any
   * other value, so nothing is written that a reader would reject.
   */
  uint(value: number, max: number = Number.MAX_SAFE_INTEGER): this {
    // Most are small, and take one byte.
    if ((value & 0x7f) === value && value <= max) return this.u8(value);
    if (!(value >= 0 && value <= max && Math.floor(value) === value))
      throw new RangeError(`${value} is not a whole number up to ${max}`);
    this.reserve(8);
    let rest = value;
    for (; rest > 0x7fffffff; rest = Math.floor(rest / 0x80)) this.#bytes[this.#length++] = (rest & 0x7f) | 0x80;
    for (; rest >= 0x80; rest >>= 7) this.#bytes[this.#length++] = (rest & 0x7f) | 0x80;
    this.#bytes[this.#length++] = rest;
    return this;
  }

  /** Bytes with their length in front. */
  bytes(value: Uint8Array): this {
    return this.uint(value.length).raw(value);
  }

  /** Bytes without a length. */
  raw(value: Uint8Array): this {
    this.reserve(value.length);
    this.#bytes.set(value, this.#length);
    this.#length += value.length;
    return this;
  }

  /** Writes the bytes in [start, end), without a length. */
  part(bytes: Uint8Array, start: number, end: number): this {
    // Copying a few bytes is faster than creating a view of them.
    if (end - start > SHORT_PART) return this.raw(bytes.subarray(start, end));
    this.reserve(end - start);
    const own = this.#bytes;
    const offset = this.#length - start;
    for (let i = start; i < end; i += 1) own[offset + i] = bytes[i] as number;
    this.#length += end - start;
    return this;
  }

  text(value: string): this {
    return this.bytes(encodeUtf8(value));
  }

  /**
   * Reserves four bytes for the length of what follows, so that a reader can skip it. `endSized` fills in the length.
   */
  beginSized(): number {
    this.u32(0);
    return this.#length;
  }

  /** `start` is what `beginSized` returned. */
  endSized(start: number): void {
    this.setU32(start - 4, this.#length - start);
  }

  list<T>(items: readonly T[], write: (writer: this, item: T) => void): this {
    this.uint(items.length);
    for (const item of items) write(this, item);
    return this;
  }

  /** Makes room for this many further bytes. @internal */
  reserve(extra: number): void {
    if (this.#length + extra > this.#bytes.length) this.#grow(this.#length + extra);
  }

  #grow(needed: number): void {
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}

/**
 * Reads values in the order they were written. Every method throws {@link DecodeError} rather than read past the end.
 */
export class Reader {
  /**
   * Keeps one instance alive. A full GC that finds none drops V8's hidden class, and all optimized code that depends on
   * it.
   *
   * @internal
   */
  static readonly kept = new Reader(nothing);

  readonly #bytes: Uint8Array;
  readonly #arena: Arena | undefined;
  /**
   * The ArrayBuffer of the input. It is fetched only when a view is needed, because that makes V8 move a short array
   * out of its heap.
   */
  #buffer: ArrayBufferLike | undefined;
  #offset: number;

  /** Creates a reader that starts at offset `from`. `keptBytes` allocates its copies in `arena`. */
  constructor(bytes: Uint8Array, from = 0, arena?: Arena) {
    this.#bytes = bytes;
    this.#arena = arena;
    this.#offset = from;
  }

  /** The offset of the next byte to read. */
  get offset(): number {
    return this.#offset;
  }

  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  /** Throws unless every byte has been read. */
  end(): void {
    if (this.remaining !== 0) throw new DecodeError(`${this.remaining} bytes after the end`);
  }

  /** Consumes the next number only if it is `marker`, and returns whether it was. @internal */
  takeMarker(marker: number): boolean {
    const offset = this.#offset;
    if (this.uint() === marker) return true;
    this.#offset = offset;
    return false;
  }

  u8(): number {
    return this.#byte(this.#take(1));
  }

  u32(): number {
    const at = this.#take(4);
    const high = (this.#byte(at) << 24) | (this.#byte(at + 1) << 16);
    return (high | (this.#byte(at + 2) << 8) | this.#byte(at + 3)) >>> 0;
  }

  /** Any finite number. */
  f64(): number {
    number.setUint32(0, this.u32());
    number.setUint32(4, this.u32());
    const value = number.getFloat64(0);
    if (!Number.isFinite(value)) throw new DecodeError('not a finite number');
    return value;
  }

  i64(): bigint {
    number.setUint32(0, this.u32());
    number.setUint32(4, this.u32());
    return number.getBigInt64(0);
  }

  bool(): boolean {
    const value = this.u8();
    if (value > 1) throw new DecodeError(`${value} is not a boolean`);
    return value === 1;
  }

  uint(max: number = Number.MAX_SAFE_INTEGER): number {
    // Most numbers take one byte. Up to four bytes fit into a small integer of V8, and few numbers take more.
    const first = this.u8();
    return first < 0x80 ? atMost(first, max) : this.#longUint(first, max);
  }

  #longUint(first: number, max: number): number {
    let value = first & 0x7f;
    for (let shift = 7; shift < 28; shift += 7) {
      const byte = this.u8();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return atMost(value, max);
    }
    for (let scale = 2 ** 28; scale <= Number.MAX_SAFE_INTEGER; scale *= 0x80) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return atMost(value, max);
    }
    throw new DecodeError('number longer than 53 bits');
  }

  /** A view into the frame, not a copy: it keeps the whole frame in memory as long as it is kept. */
  bytes(maxBytes: number): Uint8Array {
    return this.raw(this.uint(maxBytes));
  }

  /** Like `bytes`, but returns a copy. */
  keptBytes(maxBytes: number): Uint8Array {
    const view = this.bytes(maxBytes);
    return this.#arena?.copy(view) ?? copyBytes(view);
  }

  /** Skips what `bytes` would read, and returns its length. */
  skipBytes(maxBytes: number): number {
    const length = this.uint(maxBytes);
    this.#take(length);
    return length;
  }

  /** Like `bytes`, but returns `before` itself if it has the same content. */
  bytesOr(before: Uint8Array | undefined, maxBytes: number): Uint8Array {
    const length = this.uint(maxBytes);
    return before?.length === length && this.skipIfNext(before) ? before : this.raw(length);
  }

  /** Skips `expected` if the input continues with it, and returns whether it does. @internal */
  skipIfNext(expected: Uint8Array): boolean {
    if (!this.#goesOnWith(expected)) return false;
    this.#offset += expected.length;
    return true;
  }

  raw(length: number): Uint8Array {
    return this.since(this.#take(length));
  }

  /** Returns a view of the bytes read since offset `start`. */
  since(start: number): Uint8Array {
    this.#buffer ??= this.#bytes.buffer;
    // This is twice as fast as `subarray`, and never returns a Buffer.
    return new Uint8Array(this.#buffer, this.#bytes.byteOffset + start, this.#offset - start);
  }

  /** A view of what was written between `beginSized` and `endSized`. */
  sized(): Uint8Array {
    return this.raw(this.u32());
  }

  text(maxBytes: number): string {
    return decodeUtf8(this.bytes(maxBytes));
  }

  list<T>(maxItems: number, read: (reader: this, place: number) => T): T[] {
    const count = this.uint(maxItems);
    // An item takes at least one byte, so a count above the remaining bytes is invalid. Allocate nothing for it.
    if (count > this.remaining) throw new DecodeError('list longer than its frame');
    const items: T[] = [];
    for (let i = 0; i < count; i += 1) items.push(read(this, i));
    return items;
  }

  #goesOnWith(bytes: Uint8Array): boolean {
    for (let i = 0; i < bytes.length; i += 1) if (this.#bytes[this.#offset + i] !== bytes[i]) return false;
    return true;
  }

  #byte(at: number): number {
    return this.#bytes[at] as number;
  }

  #take(length: number): number {
    const start = this.#offset;
    if (length > this.#bytes.length - start) throw new DecodeError('unexpected end');
    this.#offset = start + length;
    return start;
  }
}

function atMost(value: number, max: number): number {
  if (value > max) throw new DecodeError(`number over its limit of ${max}`);
  return value;
}

/** A copy that does not keep the frame it was read from in memory. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  // Not bytes.slice(): in Node a Buffer's slice is a view.
  return new Uint8Array(bytes);
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
}

/**
 * Converts bytes to a string with one UTF-16 unit per byte, for use as the key of a Map. The string is not meant for
 * display.
 */
export function bytesToMapKey(bytes: Uint8Array): string {
  return String.fromCharCode.apply(null, bytes as unknown as number[]);
}

export function mapKeyToBytes(key: string): Uint8Array {
  const bytes = new Uint8Array(key.length);
  for (let i = 0; i < key.length; i += 1) bytes[i] = key.charCodeAt(i);
  return bytes;
}

/** Decodes one value that starts at offset `from`. Throws a DecodeError if any bytes follow it. */
export function decodeAll<T>(bytes: Uint8Array, read: (reader: Reader) => T, from = 0, arena?: Arena): T {
  const reader = new Reader(bytes, from, arena);
  const value = read(reader);
  reader.end();
  return value;
}

/** Returns undefined if `decode` throws a DecodeError. */
export function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

export function encodeAll(write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer();
  write(writer);
  return writer.finish();
}
