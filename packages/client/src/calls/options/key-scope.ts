/**
 * Translates between the keys that a namespace's caller uses and the stored ones. Immutable.
 *
 * Invariant: every key and range that it returns lies strictly within the prefix. The key that equals the prefix would
 * have an empty name, so it is outside the namespace.
 */
import type { KeyRange } from '@kvorum/common';
import { Arena, defaultLimits, encodeUtf8, keysWith, KvorumError, rangeEndBytesMax } from '@kvorum/common';
import { keyAfter } from '@kvorum/common/internal';
import type { Bytes } from '../key-value.ts';
import { badArgument, badRequest, checkSize, keyBytes, rangeBytes } from './arguments.ts';

const NO_BYTES = new Uint8Array();
const BOUND_BYTES_MAX = rangeEndBytesMax(defaultLimits);

const ENDS_IN_WORD = /[\p{L}\p{M}\p{N}]$/u;

/** Whether a prefix ends in a letter or a digit, so that it also covers longer names, as "user1" covers "user12". */
export function lacksSeparator(prefix: string): boolean {
  return ENDS_IN_WORD.test(prefix);
}

/** Holds the stored keys while their operations are in flight. */
const arena = new Arena();

export class KeyScope {
  /** The scope of a client without a namespace. */
  static readonly WHOLE = new KeyScope('', NO_BYTES, NO_BYTES);

  /** The namespace's prefix, after those of the enclosing namespaces. */
  readonly prefix: string;
  readonly #bytes: Uint8Array;
  /** What it adds to keys: the prefix, or nothing if the caller passes stored keys. */
  readonly #added: Uint8Array;

  private constructor(prefix: string, bytes: Uint8Array, added: Uint8Array) {
    this.prefix = prefix;
    this.#bytes = bytes;
    this.#added = added;
  }

  /** The number of bytes by which a stored key is longer than the caller's. */
  get addedBytes(): number {
    return this.#added.length;
  }

  /**
   * Returns the scope of a namespace within this one. Throws unless `prefix` is text that leaves room for a key, and
   * ends with a separator if one is required.
   */
  nested(prefix: string, requiresSeparator = true): KeyScope {
    if (typeof prefix !== 'string' || prefix === '')
      throw badArgument('the prefix of a namespace must be a non-empty string, such as "shop/"', prefix);
    const what = "the namespace's prefix";
    if (/\p{Surrogate}/u.test(prefix)) throw badRequest(`${what} contains a lone surrogate; pass well-formed text`);
    const text = this.prefix + prefix;
    const bytes = checkSize('key-size', encodeUtf8(text), what, defaultLimits.keyBytesMax - 1);
    if (requiresSeparator && lacksSeparator(prefix))
      throw badArgument(
        `${what} ends in a letter or a digit, so it would cover other namespaces, as "user1" covers "user12"; ` +
          'end it with a separator such as "/", or pass { allowOverlap: true } to keep using keys that have none',
        prefix,
      );
    return new KeyScope(text, bytes, bytes);
  }

  /** The same namespace for a bucket, whose keys already have the prefix. Guards and idempotency keys stay scoped. */
  withStoredKeys(): KeyScope {
    return new KeyScope(this.prefix, this.#bytes, NO_BYTES);
  }

  /** Validates a key, and returns the stored one. */
  key(key: Bytes): Uint8Array {
    return joined(this.#added, keyBytes(key), 'the key', defaultLimits.keyBytesMax);
  }

  /** Validates the name of a lock, and returns the stored one. */
  lockName(name: Bytes): Uint8Array {
    const what = "the lock's name";
    return joined(this.#bytes, keyBytes(name, what), what, defaultLimits.keyBytesMax);
  }

  /** Validates a prefix of keys, and returns the stored one. */
  keyPrefix(prefix: Bytes): Uint8Array {
    return joined(this.#added, rangeBytes(prefix, 'the prefix'), 'the prefix', BOUND_BYTES_MAX);
  }

  /** Returns the stored range of a range of the caller's keys. */
  range(range: KeyRange): KeyRange {
    const added = this.#added;
    if (added.length === 0) return range;
    const bound = (bytes: Uint8Array): Uint8Array =>
      bytes.length === 0 ? keyAfter(added) : joined(added, bytes, 'a bound of the range', BOUND_BYTES_MAX);
    return { start: bound(range.start), end: range.end === undefined ? keysWith(added).end : bound(range.end) };
  }

  /**
   * Returns a copy of a stored key without the prefix. A key outside the namespace stays whole: a transaction can name
   * one through the bucket of another namespace.
   */
  localKey(stored: Uint8Array): Uint8Array {
    const added = this.#added;
    const isInside = added.length > 0 && added.every((byte, index) => stored[index] === byte);
    return new Uint8Array(isInside ? stored.subarray(added.length) : stored);
  }
}

function joined(prefix: Uint8Array, rest: Uint8Array, what: string, limit: number): Uint8Array {
  if (prefix.length === 0) return rest;
  const length = prefix.length + rest.length;
  if (length > limit) {
    const size = `${what} has ${length} bytes, including the ${prefix.length} of its namespace's prefix`;
    throw new KvorumError('too-large', `${size}; the limit is ${limit} bytes`, { reason: 'key-size' });
  }
  const bytes = arena.allocate(length);
  bytes.set(prefix);
  bytes.set(rest, prefix.length);
  return bytes;
}
