/**
 * Validates the arguments of calls, so that the core sees only bytes within the limits.
 */
import type { ErrorReason, KeyRange } from '@kvorum/common';
import type { Bytes, CallOptions, GetOptions, RangeOptions, ScanOptions } from '../key-value.ts';
import type { Freshness } from '../../core/index.ts';
import { fallbacks, levelNames, parseLevel } from '../../core/index.ts';
import { hideTokens } from './secret.ts';
import { Arena, bytesToMapKey, defaultLimits as limits, keysWith, KvorumError, rangeEndBytesMax } from '@kvorum/common';
import { limitsFor } from '@kvorum/common/internal';

/** The default of the `timeoutMs` option. */
export const DEFAULT_TIMEOUT_MS = 5000;

/**
 * Validates a key and returns a copy of its bytes.
 *
 * @param what - The name of the argument in error messages.
 * @throws `bad-request` if it is empty, not a string or Uint8Array, or has a lone surrogate; `too-large` above
 *   `limits.keyBytesMax`.
 */
export function keyBytes(key: Bytes, what = 'the key'): Uint8Array {
  const bytes = toBytes(key, what);
  if (bytes.length === 0) throw badRequest(`${what} is empty; a key has at least one byte`);
  return checkSize('key-size', bytes, what, limitsFor(bytes, limits).keyBytesMax);
}

/**
 * Validates a value and returns a copy of its bytes.
 *
 * @param what - The name of the argument in error messages.
 * @throws `bad-request` if it is not a string or Uint8Array, or has a lone surrogate; `too-large` above
 *   `limits.valueBytesMax`.
 */
export function valueBytes(value: Bytes, what = 'the value'): Uint8Array {
  return checkSize('value-size', toBytes(value, what), what, limits.valueBytesMax);
}

/** Returns the range of the keys in [from, to) that begin with `prefix`. */
export function keyRange({ prefix = '', from = '', to }: RangeOptions): KeyRange {
  const named = keysWith(rangeBytes(prefix, 'the prefix'));
  const start = rangeBytes(from, 'from');
  const end = to === undefined ? undefined : rangeBytes(to, 'to');
  return {
    start: isBelow(named.start, start) ? start : named.start,
    end: end !== undefined && (named.end === undefined || isBelow(end, named.end)) ? end : named.end,
  };
}

/** Returns the part of the range that follows the cursor, in the direction of the scan. */
export function scanRange({ cursor, reverse, ...options }: ScanOptions): KeyRange {
  checkFlag('reverse', reverse);
  const range = keyRange(options);
  const { from, to } = options;
  const hasBounds = from !== undefined && to !== undefined;
  if (reverse === true && hasBounds && isBelow(rangeBytes(to, 'to'), rangeBytes(from, 'from'))) throw swappedBounds();
  if (cursor === undefined) return range;
  const key = keyBytes(cursor);
  if (reverse === true) return { start: range.start, end: range.end && isBelow(range.end, key) ? range.end : key };
  const next = Uint8Array.of(...key, 0);
  return { start: isBelow(range.start, next) ? next : range.start, end: range.end };
}

/** The refusal of a reverse scan whose `from` is above its `to`. */
export function swappedBounds(): KvorumError {
  return badRequest(
    '"from" is above "to", so the range is empty; swap them, because "from" is the lower bound (inclusive) and "to" ' +
      'the upper bound (exclusive) in a reverse scan too',
  );
}

export function rangeBytes(value: Bytes, what: string): Uint8Array {
  const bytes = toBytes(value, what);
  return checkSize('key-size', bytes, what, rangeEndBytesMax(limitsFor(bytes, limits)));
}

export function checkSize(reason: ErrorReason, bytes: Uint8Array, what: string, limit: number): Uint8Array {
  if (bytes.length <= limit) return bytes;
  throw new KvorumError('too-large', `${what} has ${bytes.length} bytes; the limit is ${limit} bytes`, { reason });
}

function isBelow(a: Uint8Array, b: Uint8Array): boolean {
  return bytesToMapKey(a) < bytesToMapKey(b);
}

export function checkKeyList(keys: unknown): void {
  if (!Array.isArray(keys)) throw badRequest('getMany takes an array of keys');
}

export function checkLimit(limit: unknown = Infinity): number {
  if (limit === Infinity || (typeof limit === 'number' && Number.isSafeInteger(limit) && limit >= 0)) return limit;
  throw badArgument('limit must be a non-negative integer', limit);
}

/** Holds the copies of keys and values while their operations are in flight. */
const arena = new Arena();
/** The length up to which text is faster to copy in a loop than to encode with Buffer. */
const SHORT_TEXT = 48;

/**
 * Converts a key or value to bytes. It copies an array, because the caller may change it while the operation is in
 * flight.
 */
function toBytes(value: unknown, what: string): Uint8Array {
  if (typeof value === 'string') {
    const ascii = value.length <= SHORT_TEXT ? asciiBytes(value) : undefined;
    if (ascii !== undefined) return ascii;
    // Different strings with lone surrogates would encode to the same bytes.
    if ((value as { isWellFormed?(): boolean }).isWellFormed?.() === false)
      throw badRequest(`${what} contains a lone surrogate, which UTF-8 cannot encode; pass a Uint8Array`);
    return plain(Buffer.from(value, 'utf8'));
  }
  if (value instanceof Uint8Array) return arena.copy(value);
  throw badArgument(`${what} must be a string or a Uint8Array`, value);
}

/** Encodes ASCII text. Returns undefined for any other. */
function asciiBytes(text: string): Uint8Array | undefined {
  const bytes = arena.allocate(text.length);
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return undefined;
    bytes[i] = unit;
  }
  return bytes;
}

/**
 * Returns a plain Uint8Array view of a Buffer. Buffers come from a pool; a separate allocation per key or value would
 * dominate a call's cost.
 */
function plain({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

/** False for arrays, dates, maps, promises and the like. True for an object of another realm, as in Jest. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}

export function checkOptions<Options>(options: Options): Options {
  if (typeof options === 'object' && options !== null) return options;
  throw badArgument('options must be an object', options);
}

/** Validates a call's options and returns their signal. Null counts as no signal, as in `fetch`. */
export function checkSignal(options: unknown): AbortSignal | undefined {
  const signal: unknown = (checkOptions(options) as CallOptions).signal ?? undefined;
  if (signal === undefined || signal instanceof AbortSignal) return signal;
  throw badRequest('signal must be an AbortSignal');
}

/** Accepts Infinity, and returns a finite number so that deadlines can be subtracted. */
export function checkTimeout(timeoutMs: unknown): number {
  if (typeof timeoutMs === 'number' && timeoutMs > 0) return Math.min(timeoutMs, Number.MAX_SAFE_INTEGER);
  throw badArgument('timeoutMs must be a number above 0', timeoutMs);
}

/** Validates `level` and `fallback`. Returns undefined for a linearizable read from the leader. */
export function checkLevel({ level = 'linearizable', fallback }: GetOptions): Freshness | undefined {
  if (fallback !== undefined && !fallbacks.includes(fallback))
    throw badArgument(`fallback must be one of ${fallbacks.join(', ')}`, fallback);
  if (level === 'linearizable' && fallback === undefined) return undefined;
  const parsed = typeof level === 'string' ? parseLevel(level) : undefined;
  if (parsed === 'linearizable')
    throw badRequest('the level linearizable has no fallback, because the leader serves it; use linearizable:any');
  if (parsed !== undefined) return fallback === undefined ? parsed : { ...parsed, fallback };
  throw badArgument(`level must be one of ${levelNames.join(', ')} (MS in milliseconds, at most one day)`, level);
}

export function checkVersion(version: unknown): number {
  if (typeof version === 'number' && Number.isSafeInteger(version) && version >= 0) return version;
  throw badArgument('a version must be a non-negative integer', version);
}

export function checkLocalPort(port: unknown): number | undefined {
  if (port === undefined) return undefined;
  if (typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= 65535) return port;
  throw badArgument('localPort must be a port from 1 to 65535', port);
}

export function checkFlag(name: string, value: unknown): boolean | undefined {
  if (value === undefined || typeof value === 'boolean') return value;
  throw badArgument(`${name} must be true or false`, value);
}

export function badRequest(message: string): KvorumError {
  return new KvorumError('bad-request', message);
}

export function badArgument(rule: string, given: unknown): KvorumError {
  return badRequest(`${rule}; got ${describe(given)}`);
}

export function describe(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'number') return `the number ${value}`;
  if (typeof value === 'string') return `the string "${hideTokens(value).slice(0, 40)}"`;
  if (typeof value === 'object') return `an instance of ${value.constructor?.name ?? 'Object'}`;
  return `a ${typeof value}`;
}

/** Validates a signed 64-bit integer, and returns it as a bigint. */
export function counterDelta(delta: number | bigint, what = 'delta'): bigint {
  const isWhole = typeof delta === 'bigint' || Number.isSafeInteger(delta);
  if (!isWhole) throw badArgument(`${what} must be a safe integer or a bigint`, delta);
  const exact = BigInt(delta);
  if (BigInt.asIntN(64, exact) !== exact) {
    throw badRequest(`${what} ${delta} is outside the signed 64-bit range`);
  }
  return exact;
}

export function checkInteger(name: string, value: unknown, min: number, max: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
  throw badArgument(`${name} must be an integer from ${min} to ${max}`, value);
}
