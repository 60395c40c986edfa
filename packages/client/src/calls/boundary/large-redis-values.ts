/**
 * Keeps callers from taking the link in the key of a large Redis value for that value. Stateless.
 *
 * 1. A read that asks for a key's value fails.
 * 2. A read that lists keys or reports on a write goes on. The key's entry has `isLargeRedisValue`, and its `value` and
 *    `text` throw. They are not enumerable, so the entry can still be printed or copied.
 * 3. Kvorum's own tools get the link through `asStored` and `storedValueOf`.
 */
import { KvorumError } from '@kvorum/common';
import { linkOf } from '@kvorum/common/internal';

export const LARGE_REDIS_VALUE =
  'the key holds a large Redis value, which only the Redis port can read; use a Redis client, and COPY or RENAME to give it another name';

const AS_STORED = Symbol('asStored');
const LINK = Symbol('link');

const refused = {
  enumerable: false,
  get(): never {
    throw largeRedisValueError();
  },
};

export function isLink(value: Uint8Array | undefined): boolean {
  return value !== undefined && linkOf(value) !== undefined;
}

export function largeRedisValueError(): KvorumError {
  return new KvorumError('unsupported', LARGE_REDIS_VALUE, { reason: 'large-redis-value' });
}

/** Applies rule 2 to an entry whose stored value is `link`. */
export function concealLink<Entry extends object>(entry: Entry, link: Uint8Array): Entry {
  const isLargeRedisValue = { value: true, enumerable: true };
  return Object.defineProperties(entry, { value: refused, text: refused, isLargeRedisValue, [LINK]: { value: link } });
}

/** Returns the bytes that the entry's key stores, which may be a link. @internal */
export function storedValueOf<Entry extends { readonly value?: Uint8Array | undefined }>(entry: Entry): Entry['value'] {
  return (entry as { [LINK]?: Uint8Array })[LINK] ?? entry.value;
}

/** Returns the options with which `get` returns a link instead of failing. @internal */
export function asStored<Options extends object>(options: Options): Options {
  return { ...options, [AS_STORED]: true };
}

export function wantsStored(options: (object & { readonly [AS_STORED]?: true }) | null): boolean {
  return options?.[AS_STORED] === true;
}
