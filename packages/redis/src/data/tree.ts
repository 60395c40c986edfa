/**
 * A B+ tree with counts, which finds an entry by its key or by its rank. A list gives all entries the empty key, and
 * uses only ranks.
 *
 * Nodes are loaded on demand. They grow far beyond a page here, and pages.ts splits them when it stores them.
 * Invariants: only the top can be empty; the ancestors of a changed node are changed too; no key of a child is below
 * its separator, except in the first child.
 */
import { VALUE_BYTES_MAX } from '../limits.ts';
import type { LongText } from './long-text.ts';

/** An entry has `long` if its value is stored in chunks. To look at that value reads them. */
export type Entry = readonly [key: string, value: string] & { readonly long?: LongText };

export interface Node {
  /** The number of levels below the node; 0 for a leaf. */
  readonly height: number;
  readonly separator: string;
  /** The number of the node's page; 0 until it has one. */
  readonly page: number;
  /** Identifies the stored content. Empty while the node is changed. */
  stamp: string;
  /** The entries below the node, and their size. */
  count: number;
  bytes: number;
  /** A leaf's entries, or an inner node's children; undefined until the node is loaded. */
  items: Entry[] | Node[] | undefined;
}

/** Where the nodes of a stored tree come from. */
export interface NodeSource {
  /** Gives each of the nodes its items. */
  load(nodes: readonly Node[]): void;
  /** The entries of each leaf, which stays unloaded. */
  peek(leaves: readonly Node[]): Entry[][];
  free(node: Node): void;
}

interface Ranked {
  readonly node: Node;
  /** The rank of the node's first entry. */
  readonly rank: number;
}

interface Place {
  /** The nodes from the top to the leaf. */
  readonly path: readonly Node[];
  readonly entries: Entry[];
  readonly index: number;
  readonly rank: number;
}

/** About the stored size of an entry, besides its key and value. */
const ENTRY_BYTES = 4;
/**
 * The entries beyond which a leaf is divided in memory. An insertion moves the later entries of its leaf, so many
 * insertions into one leaf would take quadratic time.
 */
const LEAF_ENTRIES_MAX = 2048;

/** The size up to which an entry certainly fits a page, with its lengths and a stamp. */
const FITTING_BYTES_MAX = VALUE_BYTES_MAX - 32;

export function longEntry(key: string, long: LongText): Entry {
  const entry: Entry = [key, ''];
  return Object.defineProperties(entry, { 1: { get: () => long.slice() }, long: { value: long } });
}

/** The length of the entry's value. It reads no chunk. */
export function lengthOfValue(entry: Entry): number {
  return (entry.long ?? entry[1]).length;
}

export function bytesOfEntry(entry: Entry): number {
  return ENTRY_BYTES + entry[0].length + lengthOfValue(entry);
}

/** Whether the node is large enough for an entry that needs chunks. */
export function mayHaveChunks({ bytes }: Node): boolean {
  return bytes > FITTING_BYTES_MAX;
}

export function nodeOf(height: number, items: Entry[] | Node[], separator = '', page = 0): Node {
  const node = { height, separator, page, stamp: '', count: 0, bytes: 0, items };
  for (const item of items) {
    node.count += 'count' in item ? item.count : 1;
    node.bytes += 'count' in item ? item.bytes : bytesOfEntry(item);
  }
  return node;
}

/** The shortest prefix of `high` that is above `low`. */
export function shortestBetween(low: string, high: string): string {
  let same = 0;
  while (same < low.length && low[same] === high[same]) same += 1;
  return high.slice(0, same + 1);
}

export class Tree {
  top: Node;
  readonly #source: NodeSource | undefined;

  constructor(top = nodeOf(0, []), source?: NodeSource) {
    this.top = top;
    this.#source = source;
  }

  get size(): number {
    return this.top.count;
  }

  get(key: string): string | undefined {
    return this.find(key)?.[1];
  }

  find(key: string): Entry | undefined {
    const { entries, index } = this.#placeOf(key);
    return entries[index]?.[0] === key ? entries[index] : undefined;
  }

  /** The number of entries with a lower key. */
  rankOf(key: string): number {
    return this.#placeOf(key).rank;
  }

  put(key: string, value: string): void {
    const place = this.#placeOf(key);
    splice(place, Number(place.entries[place.index]?.[0] === key), [[key, value]]);
    this.#divideLeaf(place.path);
  }

  /** Puts entries with ascending keys. If they all belong between the same two neighbours, that takes one insertion. */
  putAll(ascending: readonly Entry[]): void {
    const [first, last] = [ascending[0], ascending.at(-1)];
    if (first === undefined || last === undefined) return;
    const [start, end] = [this.#placeOf(first[0]), this.#placeOf(`${last[0]}\0`)];
    if (start.entries === end.entries && start.index === end.index) {
      splice(start, 0, ascending);
      this.#divideLeaf(start.path);
    } else for (const [key, value] of ascending) this.put(key, value);
  }

  delete(key: string): boolean {
    const { entries, index, rank } = this.#placeOf(key);
    const exists = entries[index]?.[0] === key;
    if (exists) this.deleteRanks(rank, rank + 1);
    return exists;
  }

  /** Loads the paths to these keys, in one round of reads for each level. */
  prefetch(keys: readonly string[]): void {
    this.#load(this.leavesOf(keys));
  }

  /** Returns the leaf of each key. It loads only the nodes above them. */
  leavesOf(keys: readonly string[]): Node[] {
    let nodes = keys.map(() => this.top);
    for (let { height } = this.top; height > 0; height -= 1) {
      this.#load(nodes);
      nodes = nodes.map((node, at) => childrenOf(node)[childIndex(node, keys[at] as string)] as Node);
    }
    return nodes;
  }

  /** Returns the leaves that overlap these ranks. It loads only the nodes above them. */
  leavesIn(start: number, end: number): Ranked[] {
    let level: Ranked[] = [{ node: this.top, rank: 0 }];
    for (let { height } = this.top; height > 0; height -= 1) {
      this.#load(level.map(({ node }) => node));
      const below: Ranked[] = [];
      for (const parent of level) {
        let { rank } = parent;
        for (const node of childrenOf(parent.node)) {
          if (rank < end && rank + node.count > start) below.push({ node, rank });
          rank += node.count;
        }
      }
      level = below;
    }
    return level;
  }

  /** Inserts entries into a list at the rank. They replace the entry there if `replaces` is set. */
  insert(rank: number, added: readonly Entry[], replaces = false): void {
    const path = [this.top];
    let index = rank;
    for (let node = this.top; node.height > 0;) {
      ({ node, index } = childAt(node, index));
      path.push(node);
      this.#load([node]);
    }
    splice({ path, entries: entriesOf(path.at(-1) as Node), index, rank }, Number(replaces), added);
    this.#divideLeaf(path);
  }

  /** The entries from rank `start` up to `end`. */
  slice(start = 0, end = this.size): Entry[] {
    if (start >= end) return [];
    const leaves = this.leavesIn(start, end);
    const all = this.entriesOfAll(leaves.map(({ node }) => node));
    const slice: Entry[] = [];
    for (const [at, { rank }] of leaves.entries())
      for (const entry of (all[at] as Entry[]).slice(Math.max(0, start - rank), end - rank)) slice.push(entry);
    return slice;
  }

  /** The children of each of these inner nodes, in one round of reads. */
  childrenOfAll(parents: readonly Node[]): Node[][] {
    this.#load(parents);
    return parents.map(childrenOf);
  }

  /** The entries of each of these leaves, in one round of reads. The leaves stay unloaded. */
  entriesOfAll(leaves: readonly Node[]): Entry[][] {
    return this.#source?.peek(leaves) ?? leaves.map(entriesOf);
  }

  /** The entries at these ranks, which must exist. Loads the paths to them in one round of reads for each level. */
  atRanks(ranks: readonly number[]): Entry[] {
    let places = ranks.map((index) => ({ node: this.top, index }));
    for (let { height } = this.top; height > 0; height -= 1) {
      places = places.map(({ node, index }) => childAt(node, index));
      this.#load(places.map(({ node }) => node));
    }
    return places.map(({ node, index }) => entriesOf(node)[index] as Entry);
  }

  /** The end of a slice from `start` with up to `count` entries. It stops after the leaf that reaches `bytesMax`. */
  endWithin(start: number, count: number, bytesMax: number): number {
    let bytes = 0;
    const last = this.leavesIn(start, start + count).find(({ node }) => {
      bytes += node.bytes;
      return bytes >= bytesMax;
    });
    return Math.min(start + count, last === undefined ? this.size : last.rank + last.node.count);
  }

  /**
   * Deletes the entries from rank `start` up to `end`. Reads only the leaves at the ends, and those that name chunks.
   */
  deleteRanks(start: number, end: number): void {
    if (start >= end) return;
    const cutLeaves = this.leavesIn(start, end).filter(
      ({ node, rank }) => rank < start || rank + node.count > end || mayHaveChunks(node),
    );
    this.#load(cutLeaves.map(({ node }) => node));
    this.#cut(this.top, start, end);
    if (this.size === 0) this.top = nodeOf(0, []);
  }

  /** Divides the leaf of the path if it has too many entries. The path must be marked as changed. */
  #divideLeaf(path: readonly Node[]): void {
    const [leaf, parent] = [path.at(-1) as Node, path.at(-2)];
    if (leaf.count <= LEAF_ENTRIES_MAX) return;
    if (parent === undefined) this.top = nodeOf(1, divided(leaf));
    else childrenOf(parent).splice(childrenOf(parent).indexOf(leaf), 1, ...divided(leaf));
  }

  #load(nodes: readonly Node[]): void {
    if (nodes.some(({ items }) => items === undefined))
      this.#source?.load([...new Set(nodes)].filter(({ items }) => items === undefined));
  }

  #placeOf(key: string): Place {
    const path = [this.top];
    let rank = 0;
    for (let node = this.top; node.height > 0;) {
      const [children, chosen] = [childrenOf(node), childIndex(node, key)];
      for (let at = 0; at < chosen; at += 1) rank += (children[at] as Node).count;
      node = children[chosen] as Node;
      path.push(node);
      this.#load([node]);
    }
    const entries = entriesOf(path.at(-1) as Node);
    const index = countWhile(entries.length, (at) => (entries[at] as Entry)[0] < key);
    return { path, entries, index, rank: rank + index };
  }

  /** Removes a range of entries below the node. The ranks are relative to the node, and may lie outside it. */
  #cut(node: Node, start: number, end: number): void {
    node.stamp = '';
    if (node.height === 0 && start <= 0 && end >= node.count) [node.count, node.bytes] = [0, 0];
    else if (node.height === 0) {
      const index = Math.max(0, start);
      splice({ path: [node], entries: entriesOf(node), index, rank: index }, end - index, []);
    } else {
      let rank = 0;
      for (const child of childrenOf(node)) {
        const { count, bytes } = child;
        if (rank < end && rank + count > start) this.#cut(child, start - rank, end - rank);
        if (child.count === 0) this.#source?.free(child);
        node.count -= count - child.count;
        node.bytes -= bytes - child.bytes;
        rank += count;
      }
      node.items = childrenOf(node).filter(({ count }) => count > 0);
    }
  }
}

const childrenOf = ({ items }: Node): Node[] => items as Node[];
const entriesOf = ({ items }: Node): Entry[] => items as Entry[];

function divided(leaf: Node): Node[] {
  if (leaf.count <= LEAF_ENTRIES_MAX) return [leaf];
  const [low, high] = [entriesOf(leaf).slice(0, leaf.count >> 1), entriesOf(leaf).slice(leaf.count >> 1)];
  const between = shortestBetween((low.at(-1) as Entry)[0], (high[0] as Entry)[0]);
  return [nodeOf(0, low, leaf.separator, leaf.page), nodeOf(0, high, between)].flatMap(divided);
}

/** The child with the parent's entry of this rank, or else the last child, and the entry's rank in that child. */
function childAt(parent: Node, rank: number): { node: Node; index: number } {
  const children = childrenOf(parent);
  let index = rank;
  let at = 0;
  for (; at < children.length - 1 && index >= (children[at] as Node).count; at += 1)
    index -= (children[at] as Node).count;
  return { node: children[at] as Node, index };
}

function childIndex(node: Node, key: string): number {
  const children = childrenOf(node);
  return countWhile(children.length - 1, (at) => (children[at + 1] as Node).separator <= key);
}

/** The most items to spread into one call. Many more would overflow the stack. */
const ARGUMENTS_MAX = 32_768;

function splice({ path, entries, index }: Place, count: number, added: readonly Entry[]): void {
  const removed = entries.splice(index, count);
  for (let at = 0; at < added.length; at += ARGUMENTS_MAX)
    entries.splice(index + at, 0, ...added.slice(at, at + ARGUMENTS_MAX));
  let bytes = 0;
  for (const entry of added) bytes += bytesOfEntry(entry);
  for (const entry of removed) bytes -= bytesOfEntry(entry);
  for (const node of path) {
    node.stamp = '';
    node.count += added.length - removed.length;
    node.bytes += bytes;
  }
}

/** The number of leading indexes that pass `isBefore`, which no later index may pass. */
function countWhile(length: number, isBefore: (index: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
