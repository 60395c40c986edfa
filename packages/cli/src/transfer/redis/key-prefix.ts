/**
 * Removes a prefix from the entries of an export, and adds one to those of an import. The hidden keys of a large value
 * keep their names, but some of their values name the value's key. Stateless.
 */
import { attachmentIdOf, isHidden } from '@kvorum/common/internal';
import { renameOwner } from '@kvorum/redis/internal';
import type { Entry } from '../entry.ts';
import { BadInput } from '../entry.ts';

type Pair = Pick<Entry<Uint8Array>, 'key' | 'value'>;

export function relativeKey(prefix: Uint8Array, key: Uint8Array): Uint8Array {
  return isHidden(key) ? key : key.subarray(prefix.length);
}

export function relativeTo(prefix: Uint8Array, { key, value }: Pair): Pair {
  if (prefix.length === 0 || !isHidden(key)) return { key: relativeKey(prefix, key), value };
  return { key, value: renameOwner(key, value, (owner) => relativeKey(prefix, owner)) };
}

/** Adds the prefix to the key that a hidden entry names. Throws a BadInput for a key of another Redis database. */
export function withPrefixedOwner(prefix: Uint8Array, entry: Entry): Entry {
  const { line, key, value } = entry;
  if (prefix.length === 0 || typeof key === 'string' || !isHidden(key)) return entry;
  if (attachmentIdOf(key) === undefined)
    throw new BadInput(line, 'Redis databases 1 to 15 cannot get a prefix or a namespace; import them without one');
  return { ...entry, value: renameOwner(key, Buffer.from(value), (owner) => Buffer.concat([prefix, owner])) };
}
