/**
 * Strings by name: a hash, a set, or the scores of a sorted set.
 *
 * State: a map while the collection is one value, so that it can keep the order of insertion; otherwise a tree. A map
 * that has been searched by name also has an index with the same entries.
 */
import type { Entry } from './tree.ts';
import { bytesOfEntry, lengthOfValue, nodeOf, Tree } from './tree.ts';

export class Dictionary {
  #content: Map<string, string> | Tree;
  #index: Tree | undefined;
  #listsInByteOrder = false;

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
    this.#content = this.byName;
    this.#index = undefined;
    return this.#content;
  }

  /** The entries in byte order, for reading. Unlike `tree`, it leaves a map as it is. */
  get byName(): Tree {
    if (this.#content instanceof Tree) return this.#content;
    return (this.#index ??= new Tree(nodeOf(0, sorted([...this.#content]))));
  }

  /** Whether `slice` lists the present entries in byte order. */
  get isInByteOrder(): boolean {
    if (this.#content instanceof Tree || this.#listsInByteOrder) return true;
    return [...this.#content.keys()].every((name, at, names) => (names[at - 1] ?? '') <= name);
  }

  /** Makes the map list its entries in the order of a tree from now on. */
  useByteOrder(): void {
    this.#listsInByteOrder = true;
  }

  get(name: string): string | undefined {
    return this.#content.get(name);
  }

  /** The length of the value, if there is one. It reads no chunk. */
  lengthOf(name: string): number | undefined {
    if (!(this.#content instanceof Tree)) return this.#content.get(name)?.length;
    const entry = this.#content.find(name);
    return entry && lengthOfValue(entry);
  }

  set(name: string, value: string): void {
    if (this.#content instanceof Tree) this.#content.put(name, value);
    else this.#content.set(name, value);
    this.#index?.put(name, value);
  }

  delete(name: string): boolean {
    this.#index?.delete(name);
    return this.#content.delete(name);
  }

  prefetch(names: readonly string[]): this {
    if (this.#content instanceof Tree) this.#content.prefetch(names);
    return this;
  }

  atRanks(ranks: readonly number[]): Entry[] {
    if (this.#content instanceof Tree && ranks.length < this.size) return this.#content.atRanks(ranks);
    const entries = this.slice();
    return ranks.map((rank) => entries[rank] as Entry);
  }

  slice(start = 0, end = this.size): Entry[] {
    if (this.#content instanceof Tree) return this.#content.slice(start, end);
    const entries = [...this.#content];
    return (this.#listsInByteOrder ? sorted(entries) : entries).slice(start, end);
  }
}

/** Sorts entries with distinct keys in place. */
export function sorted(entries: Entry[]): Entry[] {
  return entries.sort((a, b) => (a[0] < b[0] ? -1 : 1));
}
