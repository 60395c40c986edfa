/**
 * The built-in codecs of buckets. Each one refuses a value that it could not read back unchanged.
 */
import { KvorumError } from '@kvorum/common';
import { describe } from '../arguments.ts';
import type { Bytes } from '../key-value.ts';

/** Converts between values and stored bytes. An exception of either method becomes an `invalid-value` error. */
export interface Codec<Value> {
  /** A returned string is stored as UTF-8. */
  encode(value: Value): Bytes;
  decode(bytes: Uint8Array): Value;
}

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Stores values as JSON text. It refuses everything but `null`, booleans, finite numbers, strings, arrays and plain
 * objects: for instance `undefined`, `NaN`, a `Date`, a bigint or a cycle. `-0` is stored as `0`.
 */
export function json<Value = unknown>(): Codec<Value> {
  return {
    encode(value) {
      checkJson(value, [], new Set());
      return JSON.stringify(value);
    },
    decode: (stored) => JSON.parse(utf8.decode(stored)) as Value,
  };
}

/** Stores strings as UTF-8. It refuses lone surrogates, and stored bytes that are not UTF-8. */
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

/** Stores bytes as they are. */
export function bytes(): Codec<Uint8Array> {
  return {
    encode(value) {
      if (!(value instanceof Uint8Array)) throw refusal(`expected a Uint8Array; got ${describe(value)}`);
      return value;
    },
    decode: (stored) => stored,
  };
}

/** `path` and `ancestors` lead from the root to `value`; both are restored on return. */
function checkJson(value: unknown, path: string[], ancestors: Set<object>): void {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return;
  if (typeof value !== 'object') throw notJson(describe(value), path);
  if (ancestors.has(value)) throw notJson('a cycle', path);
  const keys = Object.keys(value);
  const flaw = flawOf(value, keys);
  if (flaw !== undefined) throw notJson(flaw, path);
  ancestors.add(value);
  for (const key of keys) {
    path.push(key);
    checkJson((value as Record<string, unknown>)[key], path, ancestors);
    path.pop();
  }
  ancestors.delete(value);
}

/** What JSON would lose of the object itself, apart from its members. */
function flawOf(value: object, keys: readonly string[]): string | undefined {
  // Prototypes are counted, not compared, so that objects of another realm pass.
  if (prototypeCount(value) > (Array.isArray(value) ? 2 : 1)) return describe(value);
  if ('toJSON' in value && typeof value.toJSON === 'function') return 'an object with a toJSON method';
  const isEnumerable = (symbol: symbol): boolean => Object.prototype.propertyIsEnumerable.call(value, symbol);
  if (Object.getOwnPropertySymbols(value).some(isEnumerable)) return 'an object with a symbol key';
  if (!Array.isArray(value)) return undefined;
  const isDense = keys.length === value.length && (keys.length === 0 || keys.at(-1) === String(value.length - 1));
  return isDense ? undefined : 'an array with holes or named properties';
}

function prototypeCount(value: object): number {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null ? 0 : 1 + prototypeCount(prototype);
}

function notJson(what: string, path: readonly string[]): KvorumError {
  const place = path.length === 0 ? '' : ` at ${path.join('.')}`;
  return refusal(`JSON cannot represent ${what}${place}; convert or omit it, or use another codec`);
}

function refusal(message: string): KvorumError {
  return new KvorumError('invalid-value', message);
}
