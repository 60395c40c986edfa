/**
 * The built-in codecs of buckets. Each one refuses a value that it could not read back unchanged. This file also finds
 * the numbers in stored JSON that JavaScript rounds, such as a 64-bit id that another program has written.
 */
import { types } from 'node:util';
import { KvorumError } from '@kvorum/common';
import { describe } from '../../calls/options/arguments.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import type { Bytes } from '../../calls/key-value.ts';
import { hasClass, isObject } from './value-walk.ts';

/** Converts between values and stored bytes. An exception of either method becomes an `invalid-value` error. */
export interface Codec<Value> {
  /**
   * Encodes a value for storage. A returned string is stored as UTF-8.
   *
   * @throws Any error, to refuse a value that cannot be stored.
   */
  encode(value: Value): Bytes;
  /**
   * Returns the value that the stored bytes encode.
   *
   * @throws Any error, to report that the bytes are invalid.
   */
  decode(bytes: Uint8Array): Value;
}

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Returns the default codec, which stores values as JSON text. It refuses everything but `null`, booleans, finite
 * numbers, strings, arrays and plain objects: for instance `undefined`, `NaN`, a `Date`, a bigint or a cycle. `-0` is
 * stored as `0`. Reading fails for a value that needs {@link richJson}, and for one with an integer that JavaScript
 * would round, such as another program's 64-bit id.
 */
export function json<Value = unknown>(): Codec<Value> {
  return {
    encode(value) {
      typesIn(value, () => undefined, [], new Set());
      return JSON.stringify(value);
    },
    decode(stored) {
      const source = utf8.decode(stored);
      if (source.startsWith(ENVELOPE_START))
        throw refusal('the value holds a date, a bigint or undefined; give the bucket the codec richJson()');
      return refuseRoundedIntegers(source, JSON.parse(source)) as Value;
    },
  };
}

/**
 * The start of a value that is stored with its types. `JSON.stringify` writes no space after a colon, so nothing that
 * `json()` has stored begins like this.
 */
const ENVELOPE_START = '{"$types": ';

type RichType = 'date' | 'bigint' | 'undefined';
/** The type of a value that JSON lacks, or the types within an object or array by property name or index. */
type Types = RichType | { readonly [key: string]: Types };

/**
 * Returns a codec like {@link json} that also stores dates, bigints, and `undefined` in objects and arrays. A value
 * without these is stored as plain JSON, and plain JSON is read as it is, so a bucket can switch to this codec from
 * `json()`. Switch all readers first, because `json()` refuses to read the following envelope.
 *
 * Any other value is stored in an envelope, which stays readable in later releases. For
 * `{ at: new Date(0), ids: [1, 2n] }`, the envelope is:
 *
 * ```text
 * {"$types": {"at":"date","ids":{"1":"bigint"}},"value":{"at":"1970-01-01T00:00:00.000Z","ids":[1,"2"]}}
 * ```
 *
 * `$types` follows the shape of `value`, by property name or array index, and names the types `date`, `bigint` and
 * `undefined`. In `value`, a date is ISO 8601 text in UTC, a bigint is decimal text, and `undefined` and an invalid
 * date are `null`. An envelope begins with exactly `{"$types": `, including the space. A tool that rewrites an envelope
 * must keep this beginning.
 */
export function richJson<Value = unknown>(): Codec<Value> {
  return {
    encode(value) {
      if (value === undefined) throw refusal('the value is undefined; store null, or delete the key');
      const found = typesIn(value, richTypeOf, [], new Set());
      if (found === undefined) return JSON.stringify(value);
      return `${ENVELOPE_START}${JSON.stringify(found)},"value":${JSON.stringify(value, replaceRich)}}`;
    },
    decode(stored) {
      const source = utf8.decode(stored);
      if (!source.startsWith(ENVELOPE_START)) return refuseRoundedIntegers(source, JSON.parse(source)) as Value;
      const { $types, value } = JSON.parse(source) as { $types: unknown; value: unknown };
      return refuseRoundedIntegers(source, revive(value, $types)) as Value;
    },
  };
}

/** Returns a codec that stores strings as UTF-8. It refuses lone surrogates, and stored bytes that are not UTF-8. */
export function text(): Codec<string> {
  return {
    encode(value) {
      if (typeof value !== 'string') throw refusal(`expected a string; got ${describe(value)}`);
      if (/\p{Surrogate}/u.test(value))
        throw refusal('the string contains a lone surrogate, which UTF-8 cannot encode');
      return value;
    },
    decode: (stored) => utf8.decode(stored),
  };
}

/** Returns a codec that stores bytes as they are. It refuses any value but a `Uint8Array`. */
export function bytes(): Codec<Uint8Array> {
  return {
    encode(value) {
      if (!(value instanceof Uint8Array)) throw refusal(`expected a Uint8Array; got ${describe(value)}`);
      return value;
    },
    decode: (stored) => stored,
  };
}

function richTypeOf(value: unknown): RichType | undefined {
  if (value === undefined) return 'undefined';
  if (typeof value === 'bigint') return 'bigint';
  return typeof value === 'object' && types.isDate(value) && Object.keys(value).length === 0 ? 'date' : undefined;
}

/**
 * The replacer of `richJson`. It reads the property again, because `JSON.stringify` passes what a `toJSON` method has
 * made of it.
 */
function replaceRich(this: Record<string, unknown>, key: string): unknown {
  const value = this[key];
  if (typeof value === 'bigint') return value.toString();
  if (!types.isDate(value)) return value ?? null;
  return Number.isNaN(value.getTime()) ? null : Date.prototype.toISOString.call(value);
}

/**
 * Restores the types in a parsed value. It changes only own properties, so a key such as `__proto__` is data like any
 * other.
 */
function revive(value: unknown, type: unknown): unknown {
  if (type === 'undefined' && value === null) return undefined;
  if (type === 'bigint' && typeof value === 'string' && /^-?\d+$/.test(value)) return BigInt(value);
  if (type === 'date' && value === null) return new Date(NaN);
  if (type === 'date' && typeof value === 'string' && !Number.isNaN(Date.parse(value))) return new Date(value);
  if (!isObject(type) || !isObject(value) || !Object.keys(type).every((key) => isMember(value, key)))
    throw refusal('the stored JSON does not match its "$types"');
  for (const key of Object.keys(type)) value[key] = revive(value[key], type[key]);
  return value;
}

/**
 * Returns the types that `typeOf` finds in a value, and throws for anything else that JSON would change. `path` and
 * `ancestors` lead from the root to `value`; both are restored on return.
 */
function typesIn(value: unknown, typeOf: typeof richTypeOf, path: string[], ancestors: Set<object>): Types | undefined {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
    return undefined;
  const type = typeOf(value);
  if (type !== undefined) return type;
  if (!isObject(value)) throw notJson(describe(value), path, value);
  if (ancestors.has(value)) throw notJson('a cycle', path, value);
  const keys = Object.keys(value);
  const flaw = flawOf(value, keys);
  if (flaw !== undefined) throw notJson(flaw, path, value);
  ancestors.add(value);
  let members: [string, Types][] | undefined;
  for (const key of keys) {
    path.push(key);
    const found = typesIn(value[key], typeOf, path, ancestors);
    if (found !== undefined) (members ??= []).push([key, found]);
    path.pop();
  }
  ancestors.delete(value);
  return members && Object.fromEntries(members);
}

function isMember(value: object, key: PropertyKey): boolean {
  return Object.prototype.propertyIsEnumerable.call(value, key);
}

/** What JSON would lose of the object itself, apart from its members. */
function flawOf(value: object, keys: readonly string[]): string | undefined {
  if (hasClass(value)) return describe(value);
  if ('toJSON' in value && typeof value.toJSON === 'function') return 'an object with a toJSON method';
  if (Object.getOwnPropertySymbols(value).some((symbol) => isMember(value, symbol)))
    return 'an object with a symbol key';
  if (!Array.isArray(value)) return undefined;
  const isDense = keys.length === value.length && (keys.length === 0 || keys.at(-1) === String(value.length - 1));
  return isDense ? undefined : 'an array with holes or named properties';
}

function notJson(what: string, path: readonly string[], value: unknown): KvorumError {
  const place = path.length === 0 ? '' : ` at ${path.join('.')}`;
  const codec = richTypeOf(value) === undefined ? 'another codec' : 'the codec richJson()';
  return refusal(`JSON cannot represent ${what}${place}; convert or omit it, or use ${codec}`);
}

/** A double holds every number that has at most 15 digits and an exponent of at most two digits. */
const MAY_BE_INEXACT = /[\d.]{16}|\d[eE][+-]?\d{3}/;
const LONG_INTEGER = /(?<![\d."])\d{16}/;
const INTEGER = /^-?\d+$/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const SHOWN_LENGTH_MAX = 40;

/** The refusal to decode JSON with an integer that JavaScript rounds. */
export class RoundedIntegerError extends KvorumError {
  /** The value with the integer rounded. It still tells where the record belongs in an index. */
  readonly approximation: unknown;

  constructor(literal: string, approximation: unknown) {
    super('invalid-value', `${roundingOf(literal)}; store the number as a string, or use a codec that keeps it`);
    this.approximation = approximation;
  }
}

/** Returns `value`, which was parsed from `source`. Every number that `JSON.stringify` has written passes. */
function refuseRoundedIntegers(source: string, value: unknown): unknown {
  if (!LONG_INTEGER.test(source)) return value;
  const rounded = literalsIn(source).find((literal) => INTEGER.test(literal) && !keepsValue(literal));
  if (rounded !== undefined) throw new RoundedIntegerError(rounded, value);
  return value;
}

/** Returns the numbers of a JSON text that `JSON.parse` and `JSON.stringify` would change; none for any other bytes. */
export function inexactNumbersIn(stored: Uint8Array): string[] {
  if (!MAY_BE_INEXACT.test(textDecoder.decode(stored))) return [];
  // An integer must keep its text, because other languages read 1e+21 as a float.
  const isExact = (literal: string) =>
    INTEGER.test(literal) ? String(Number(literal)) === literal : keepsValue(literal);
  return numbersIn(stored).filter((literal) => MAY_BE_INEXACT.test(literal) && !isExact(literal));
}

/** Returns the numbers of a JSON text as they are written; none for any other bytes. */
export function numbersIn(stored: Uint8Array): string[] {
  const source = textDecoder.decode(stored);
  try {
    JSON.parse(source);
  } catch {
    return [];
  }
  return literalsIn(source);
}

export function roundingOf(literal: string): string {
  const shown = literal.length > SHOWN_LENGTH_MAX ? `${literal.slice(0, SHOWN_LENGTH_MAX)}...` : literal;
  return `JavaScript would write its number ${shown} back as ${Number(literal)}`;
}

function literalsIn(source: string): string[] {
  return (source.match(STRING_OR_NUMBER) ?? []).filter((token) => !token.startsWith('"'));
}

function keepsValue(literal: string): boolean {
  const number = Number(literal);
  return Number.isFinite(number) && normalized(String(number)) === normalized(literal);
}

/** Returns the same text for all spellings of a magnitude, such as 1.50 and 15e-1. */
function normalized(literal: string): string {
  const [mantissa = '', exponent = '0'] = literal.replace(/^-/, '').split(/e/i);
  const [whole = '', fraction = ''] = mantissa.split('.');
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first === -1) return '0';
  const last = digits.search(/[1-9]0*$/);
  return `0.${digits.slice(first, last + 1)}e${Number(exponent) + whole.length - first}`;
}

function refusal(message: string): KvorumError {
  return new KvorumError('invalid-value', message);
}
