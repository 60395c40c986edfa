/** Finds the quotas that cover a key. State: the prefixes in key order, each with the shorter ones that it extends. */
import { encodeUtf8 } from '@kvorum/common';
import { nameStartOf } from '@kvorum/common/internal';
import { compareKey } from '../../storage/key-order.ts';

interface Entry<T> {
  readonly prefix: Uint8Array;
  /** The longest other prefix that this one begins with. */
  readonly parent: Entry<T> | undefined;
  /** The items of this prefix and of its ancestors. */
  readonly items: readonly T[];
}

const NONE: readonly never[] = [];

export class PrefixIndex<T extends { readonly prefix: string }> {
  readonly all: readonly T[];
  readonly #entries: Entry<T>[] = [];

  constructor(all: readonly T[]) {
    this.all = all;
    const encoded = all.map((item) => ({ item, prefix: encodeUtf8(item.prefix) }));
    for (const { item, prefix } of encoded.sort((a, b) => compareKey(a.prefix, b.prefix))) {
      const parent = this.#longest(prefix, 0, prefix.length);
      this.#entries.push({ prefix, parent, items: [...(parent?.items ?? []), item] });
    }
  }

  /** The items whose prefix begins the key's name, in any name space. Keys with the same items get the same array. */
  covering(key: Uint8Array | undefined, start = 0, end = key?.length ?? 0): readonly T[] {
    const nameStart = key && nameStartOf(key, start, end);
    return nameStart === undefined ? NONE : (this.#longest(key as Uint8Array, nameStart, end)?.items ?? NONE);
  }

  /**
   * Finds the longest prefix of a name. Every prefix of a name is the last entry up to that name, or one of its
   * ancestors.
   */
  #longest(bytes: Uint8Array, start: number, end: number): Entry<T> | undefined {
    let entry: Entry<T> | undefined;
    for (let low = 0, high = this.#entries.length; low < high;) {
      const middle = (low + high) >>> 1;
      const candidate = this.#entries[middle] as Entry<T>;
      if (compareKey(candidate.prefix, bytes, start, end) > 0) high = middle;
      else {
        entry = candidate;
        low = middle + 1;
      }
    }
    while (entry && compareKey(entry.prefix, bytes, start, Math.min(end, start + entry.prefix.length)) !== 0)
      entry = entry.parent;
    return entry;
  }
}
