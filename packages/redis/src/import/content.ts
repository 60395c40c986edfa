/** A value of any size on its way from a Redis server into the cluster. Stateless. */
import { createHash } from 'node:crypto';
import { encodeItems } from '../data/items.ts';
import { treesOf } from '../data/pages.ts';
import type { Entry } from '../data/tree.ts';
import type { Value, ValueType } from '../data/value.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';

export type Blocks = AsyncIterable<readonly Entry[]> | Iterable<readonly Entry[]>;

/** Sorts entries by key in bounded memory. Of those with one key, it keeps the greatest value. */
export interface Sorter {
  add(entries: readonly Entry[]): Promise<void>;
  read(): AsyncIterable<Entry[]>;
  close(): Promise<void>;
}

export interface Content {
  readonly type: ValueType;
  /** A stream's last id; empty for the other types. */
  readonly lastId: string;
  /** The stored form as one value, if it fits into one. */
  readonly whole: string | undefined;
  /** The entries of the collection's first tree, in order. */
  readonly read: () => Blocks;
  /** The value's digest, which is equal for equal values, whatever their stored form. */
  readonly digest: string;
}

/** Thrown when the key cannot be copied. The message is the reason, and is the same for all such keys. */
export class LeftOut extends Error {}

export function checkSize(bytes: number): void {
  if (bytes > VALUE_BYTES_MAX) throw new LeftOut(`a string or an element exceeds ${VALUE_BYTES_MAX} bytes`);
}

export async function digestOf(type: ValueType, lastId: string, blocks: Blocks): Promise<string> {
  const hash = createHash('sha256').update(type + lastId);
  for await (const entries of blocks) hash.update(entries.map(encodeItems).join(''), 'latin1');
  return hash.digest('base64');
}

export function digestOfValue(value: Value): Promise<string> {
  if (typeof value === 'string') return digestOf('string', '', [[['', value]]]);
  return digestOf(value.type, 'lastId' in value ? value.lastId : '', [treesOf(value)[0]?.slice() ?? []]);
}
