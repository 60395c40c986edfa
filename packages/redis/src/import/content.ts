/** A value of any size on its way from a Redis server into the cluster. Stateless. */
import type { Entry } from '../data/tree.ts';
import type { ValueType } from '../data/value.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';

export type Blocks = AsyncIterable<readonly Entry[]> | Iterable<readonly Entry[]>;

/** Yields the entries of a tree in order. */
export type ReadTree = () => Blocks;

/** Sorts entries by key in bounded memory. Of those with one key, it keeps the greatest value. */
export interface Sorter {
  add(entries: readonly Entry[]): Promise<void>;
  read(): AsyncIterable<Entry[]>;
  close(): Promise<void>;
}

/** What a value consists of, in any stored form. */
export interface Parts {
  readonly type: ValueType;
  /** A stream's header; empty for the other types. */
  readonly header: string;
  /** The elements come first, and a stream's groups follow. A string is one element. */
  readonly trees: readonly ReadTree[];
}

export interface Content extends Parts {
  /** The stored form as one value, if it fits into one. */
  readonly whole: string | undefined;
  readonly hasGroups: boolean;
  readonly hasChunks: boolean;
  readonly digest: string;
}

/** Thrown when the key cannot be copied. The message is the reason, and is the same for all such keys. */
export class LeftOut extends Error {}

export function checkSize(bytes: number, bytesMax = VALUE_BYTES_MAX): void {
  if (bytes > bytesMax) throw new LeftOut(`a string or an element exceeds ${bytesMax} bytes`);
}

export function partsOfString(value: string): Parts {
  return { type: 'string', header: '', trees: [() => [[['', value]]]] };
}
