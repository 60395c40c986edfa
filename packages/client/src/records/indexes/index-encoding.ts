/**
 * The stored encoding of indexed values. Stateless.
 *
 * Invariants:
 * 1. Encodings sort as their values do, and none is a prefix of another.
 * 2. An encoding is printable ASCII, so strings compare as the stored bytes do. It has no brace, which would route its
 *    key, and no slash, which would put its key into a bucket.
 *
 * Digits are lowercase hexadecimal, and to invert a digit is to subtract it from 15. The encodings are:
 * - Text: each code point, and then `,`. Those from `0` to `z` stay. A lower one is `.` and 2 digits, a higher one `|`
 *   and 4 digits, and one above U+FFFF `~` and 6 digits.
 * - Absent, only as a part of a tuple: `a`.
 * - Boolean: `b0` or `b1`.
 * - Date: `d` and its milliseconds, with the digits of a number.
 * - Bigint: `i1`, the number of its magnitude's digits in 8 digits, and those digits. A negative one has `i0`, and the
 *   rest inverted.
 * - Number: `n` and the 16 digits of its magnitude as an IEEE 754 double with the sign bit set. They are inverted for a
 *   number below 0.
 * - String: `s` and its text.
 * - Tuple: `t`, its parts and `)`.
 */
import { createHash } from 'node:crypto';
import { types } from 'node:util';
import { describe } from '../../calls/options/arguments.ts';

/** A character that sorts before every character of an encoding. */
export const LOWEST = ' ';
/** A character that sorts after every character of an encoding. */
export const HIGHEST = '\x7f';
/** Ends a string. It sorts before the encoding of every character. */
const TEXT_END = ',';
const TUPLE_START = 't';
const TUPLE_END = ')';
const ABSENT = 'a';
/** The parts that are not absent sort from this character on. */
export const FIRST_PRESENT = 'b';

/** The length up to which a key holds a whole position. */
export const HEAD_LENGTH = 512;
/** The length of the longest result of `shortened`. */
export const SHORTENED_LENGTH_MAX = HEAD_LENGTH + 64;

const NUMBER_DIGITS = 16;
const BIGINT_LENGTH_DIGITS = 8;
const numberBytes = Buffer.alloc(NUMBER_DIGITS / 2);
const TYPES: Readonly<Record<string, string>> = {
  a: 'absent',
  b: 'boolean',
  d: 'date',
  i: 'bigint',
  n: 'number',
  s: 'string',
  t: 'tuple',
};

/** Throws a `TypeError` for a value that an index cannot hold. */
export function encodeValue(value: unknown): string {
  return Array.isArray(value) ? encodePrefix(value) + TUPLE_END : encodeScalar(value);
}

/** The common start of the encodings of all strings, or all tuples, that begin with `prefix`. */
export function encodePrefix(prefix: unknown): string {
  if (typeof prefix === 'string') return encodeScalar(prefix).slice(0, -TEXT_END.length);
  if (!Array.isArray(prefix))
    throw new TypeError(`a prefix is a string or the first parts of a tuple; got ${describe(prefix)}`);
  let encoded = TUPLE_START;
  for (const part of prefix) encoded += part === null ? ABSENT : encodeScalar(part);
  return encoded;
}

/** Keeps the order of code points. A lone surrogate counts as a code point. */
export function encodeText(text: string): string {
  let encoded = '';
  let plainStart = 0;
  for (let at = 0; at < text.length; at += 1) {
    const codePoint = text.codePointAt(at) as number;
    if (codePoint >= 0x30 && codePoint <= 0x7a) continue;
    encoded += text.slice(plainStart, at) + escaped(codePoint);
    if (codePoint > 0xffff) at += 1;
    plainStart = at + 1;
  }
  return encoded + text.slice(plainStart) + TEXT_END;
}

/** Bounds the length of an encoding. The results stay distinct, but only their heads stay in order. */
export function shortened(encoded: string): string {
  if (encoded.length <= HEAD_LENGTH) return encoded;
  return encoded.slice(0, HEAD_LENGTH) + createHash('sha256').update(encoded).digest('hex');
}

/** A value, or a part of a tuple, within an encoding. */
export interface EncodedPart {
  readonly type: string;
  /** The index of its first character, which stands for its type. */
  readonly start: number;
}

/**
 * Parses the value at the start of a position, a bound or a prefix. A tuple counts as a part, before its own parts.
 * `end` is the value's length, or that of the text if the value is incomplete.
 */
export function parseValue(encoded: string): { readonly parts: EncodedPart[]; readonly end: number } {
  const isTuple = encoded.startsWith(TUPLE_START);
  const parts: EncodedPart[] = [];
  let at = 0;
  do {
    const type = TYPES[encoded.charAt(at)];
    if (type === undefined) break;
    parts.push({ type, start: at });
    at = endOfPart(encoded, at);
  } while (isTuple);
  const isComplete = parts.length > 0 && (!isTuple || encoded[at] === TUPLE_END);
  return { parts, end: isComplete ? Math.min(at + (isTuple ? TUPLE_END.length : 0), encoded.length) : encoded.length };
}

/** Whether the value at the start of a position is a tuple with an absent part. */
export function hasAbsentPart(encoded: string): boolean {
  return encoded.startsWith(TUPLE_START) && parseValue(encoded).parts.some(({ type }) => type === 'absent');
}

function endOfPart(encoded: string, start: number): number {
  switch (encoded.charAt(start)) {
    case TUPLE_START:
      return start + TUPLE_START.length;
    case ABSENT:
      return start + ABSENT.length;
    case 'b':
      return start + 'b0'.length;
    case 's':
      return encoded.indexOf(TEXT_END, start) + 1 || encoded.length;
    case 'i': {
      const digitsStart = start + 'i0'.length + BIGINT_LENGTH_DIGITS;
      const length = encoded.slice(start + 'i0'.length, digitsStart);
      const digits = Number.parseInt(encoded[start + 1] === '0' ? inverted(length) : length, 16);
      return digitsStart + (digits > 0 ? digits : 0);
    }
    default:
      return start + 'n'.length + NUMBER_DIGITS;
  }
}

function encodeScalar(value: unknown): string {
  if (typeof value === 'string') return `s${encodeText(value)}`;
  if (typeof value === 'boolean') return value ? 'b1' : 'b0';
  if (typeof value === 'bigint') return `i${encodeBigint(value)}`;
  if (typeof value === 'number' && !Number.isNaN(value)) return `n${encodeNumber(value)}`;
  if (types.isDate(value) && !Number.isNaN(value.getTime())) return `d${encodeNumber(value.getTime())}`;
  const given = types.isDate(value) ? 'an invalid date' : describe(value);
  throw new TypeError(
    `an index holds strings, numbers, bigints, booleans, dates and flat arrays of them; got ${given}`,
  );
}

function escaped(codePoint: number): string {
  if (codePoint < 0x30) return `.${hex(codePoint, 2)}`;
  return codePoint <= 0xffff ? `|${hex(codePoint, 4)}` : `~${hex(codePoint, 6)}`;
}

/** The bits of a double sort as its magnitude does, so those of a negative number are inverted. -0 counts as 0. */
function encodeNumber(value: number): string {
  numberBytes.writeDoubleBE(-Math.abs(value));
  const digits = numberBytes.toString('hex');
  return value < 0 ? inverted(digits) : digits;
}

function encodeBigint(value: bigint): string {
  const magnitude = (value < 0n ? -value : value).toString(16);
  const digits = hex(magnitude.length, BIGINT_LENGTH_DIGITS) + magnitude;
  return value < 0n ? `0${inverted(digits)}` : `1${digits}`;
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

function inverted(digits: string): string {
  return digits.replaceAll(/./g, (digit) => (15 - Number.parseInt(digit, 16)).toString(16));
}
