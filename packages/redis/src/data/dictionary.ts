/**
 * Strings by name: a hash, a set, or the scores of a sorted set.
 *
 * State: a map while the collection is one value, so that it keeps the order of insertion; otherwise a tree.
 */
import type { Entry } from './tree.ts';
import { bytesOfEntry, nodeOf, Tree } from './tree.ts';

export class Dictionary {
  #content: Map<string, string> | Tree;

  constructor(content: Map<string, string> | Tree = new Map()) {
    this.#content = content;
  }

  get size(): number {
    return this.#content.size;
  }

  /** About the stored size. */
  get bytes(): number {
    if (this.#content instanceof Tree) return this.#content.top.bytes;
    return this.slice().reduce((sum, entry) => sum + bytesOfEntry(entry), 0);
  }

  get isSorted(): boolean {
    return this.#content instanceof Tree;
  }

  /** Turns the map into a tree. */
  get tree(): Tree {
    if (this.#content instanceof Tree) return this.#content;
    return (this.#content = new Tree(nodeOf(0, sorted([...this.#content]))));
  }

  get(name: string): string | undefined {
    return this.#content.get(name);
  }

  set(name: string, value: string): void {
    if (this.#content instanceof Tree) this.#content.put(name, value);
    else this.#content.set(name, value);
  }

  delete(name: string): boolean {
    return this.#content.delete(name);
  }

  prefetch(names: readonly string[]): this {
    if (this.#content instanceof Tree) this.#content.prefetch(names);
    return this;
  }

  slice(start = 0, end = this.size): Entry[] {
    return this.#content instanceof Tree ? this.#content.slice(start, end) : [...this.#content].slice(start, end);
  }
}

/** Sorts entries with distinct keys in place. */
export function sorted(entries: Entry[]): Entry[] {
  return entries.sort((a, b) => (a[0] < b[0] ? -1 : 1));
}
