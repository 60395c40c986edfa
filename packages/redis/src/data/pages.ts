/**
 * The stored form of a large collection: a head with the tops of its trees, and a page for each other node. Both are
 * attachments of the collection's key.
 *
 * Invariants: every change writes the head, and gives the changed pages a new stamp, which their parents repeat. So a
 * page with the expected stamp belongs to the head that was read, and it needs no check and can be cached.
 *
 * A write moves a collection above 2 KiB into pages (format 2), and back once none of its trees has more than 1 KiB of
 * entries. Readers accept format 1 (value.ts) up to 1 MiB, because these stay one value:
 * - A collection under a prefix of `--keep-previous`.
 * - A hash of up to 128 fields whose names and values have up to 64 bytes, which keeps its order of insertion.
 * - Until a later write, a collection whose move would bring a transaction's new pages above 2 MiB, or that follows
 *   2,000 other changes in the transaction.
 *
 * Items are encoded as in value.ts. The ID below routes the pages to the partition of their key, which saves a
 * two-phase commit until a RENAME, or a split that parts them (placement.ts).
 *
 * HIDDEN is the prefix of hidden keys. ID is 16 random characters in braces, chosen at each move into pages. RENAME
 * keeps the ID. If a transaction frees more than 2,048 pages and up to 2 MiB remain, the rest gets a new ID, and the
 * sweeper deletes all old pages. These keys are stored:
 * - The link, under the collection's key and with its TTL: HIDDEN, `a`, ID, `redis-2:` and the type. It counts as
 *   absent if its head is missing or names another key.
 * - The head, under HIDDEN, `a`, ID: items for the linking key, the highest page number so far, a stream's header or an
 *   empty item, and each tree's height and root node. Each revert adds a leading zero to the highest page number, and
 *   an edit drops the zeros.
 * - A page, under the head's key and the page number in base 36: a stamp of 6 characters, and a node.
 * - The owner record, under HIDDEN, `b`, ID: the linking key.
 * - A note, under HIDDEN, `tu`, a tag and up to eight IDs: empty, with a TTL. The links to these IDs have gone under a
 *   quota.
 *
 * Each tree is a B+ tree with counts, whose nodes are sequences of items. A leaf has height 0, and holds each entry's
 * key and value:
 * - `list`: an empty key, since the counts give the index, and the element.
 * - `set`: the member, and an empty value.
 * - `hash`: the field and its value.
 * - `zset`: in the first tree, the member and the score. In the second, the score followed by the member, and an empty
 *   value. A score is an IEEE 754 double with its sign bit flipped, or all bits if it is negative, so that bytes
 *   compare like numbers.
 * - `stream`: the id, and the fields and values as items.
 *
 * An inner node holds each child's separator and the text `PAGE,STAMP,COUNT,BYTES`, with decimal numbers. COUNT counts
 * the entries below the child, and BYTES is the size of their keys and values plus 4 for each. A key belongs to the
 * last child whose separator is not above it, and the first separator is ignored. A node is split above 2 KiB, unless
 * it is a leaf with one entry or has fewer than four children. Nodes are deleted when empty, and never merged.
 */
import { KvorumError } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { VALUE_BYTES_MAX } from '../limits.ts';
import { checkResultBytes, inPairs } from '../resp/encode-reply.ts';
import { encodeReference } from './chunks.ts';
import { Dictionary } from './dictionary.ts';
import type { DraftChunks } from './draft-chunks.ts';
import { encodeItems, parseItems } from './items.ts';
import type { LongText } from './long-text.ts';
import { queryOf } from './names.ts';
import { SortedSet } from './sorted-set.ts';
import { headerOf, spendReserve, streamOf, treeCountOf, treesOfStream } from './stream.ts';
import type { Entry, Node, NodeSource } from './tree.ts';
import { bytesOfEntry, longEntry, mayHaveChunks, nodeOf, shortestBetween, Tree } from './tree.ts';
import type { Collection, Link } from './value.ts';

export const PAGE_BYTES = 2048;
export const STAMP_BYTES = 6;
/** About the stored size of a child in its parent, besides its separator. */
const CHILD_BYTES = 28;
/** About the memory of a decoded entry, besides its text. */
export const DECODED_ENTRY_BYTES = 48;
/** The size that a dense split aims at. The margin is for cuts that miss their target by an entry. */
const DENSE_PAGE_BYTES = 1950;
const FEW_PAGES = 4;
/** The most leaves of a tree of consumer groups that is read as a whole. They hold a few hundred records. */
const GROUP_LEAVES_MAX = 16;
/** What a commit deletes itself at most, if it can leave the rest to the sweeper. A delete reads the stored value. */
const FREED_PAGES_MAX = 2048;
const FREED_CHUNKS_MAX = 64;

/** What the collections of one transaction share. */
export interface PageHost {
  /** The stamp of the pages that the transaction writes. */
  readonly stamp: string;
  readonly bytesMax: number;
  readonly hasQuotas: boolean;
  readonly chunks: DraftChunks;
  loadedBytes: number;
  /** The text of each page, or undefined unless it has that stamp. */
  readPages(pages: readonly (readonly [key: string, stamp: string])[]): (string | undefined)[];
  /** Writes a page, or deletes it if `text` is undefined. */
  writePage(key: string, text: string | undefined): void;
}

export function headKeyOf(id: string): string {
  return hiddenKinds.attachment + id;
}

export function ownerKeyOf(id: string): string {
  return hiddenKinds.owner + id;
}

/** The queries for the pages of a hash that has only a few, such as a job. It leaves out those with a large field. */
export function smallPagesOf({ id, type }: Link, head: string): string[] {
  const [height, top = ''] = (type === 'hash' && parseItems(head)?.slice(3)) || [];
  const leaves = height === '1' ? (decodeNode(1, top, 0) as Node[]) : [];
  if (leaves.length > FEW_PAGES) return [];
  return leaves.flatMap(({ page, stamp, bytes }) =>
    bytes > PAGE_BYTES ? [] : queryOf('page', stamp + pageKeyOf(id, page)),
  );
}

export function pageKeyOf(id: string, page: number): string {
  return headKeyOf(id) + page.toString(36);
}

export class Pages implements NodeSource {
  readonly id: string;
  /** Whether the link needs format 3. It keeps that format, because a leaf that was not read may name chunks. */
  isExtended = false;
  readonly #host: PageHost;
  /** The key that links to the pages. Undefined until they are stored. */
  #owner: string | undefined;
  #lastPage = 0;
  readonly #freed: number[] = [];
  /** The long values that were loaded and not written again, each with the leaf that it came from. */
  readonly #longValues = new Map<LongText, Node>();
  /** The head as it was read, and a stream's header in it. */
  #head = '';
  #header = '';
  /** The size of each page that was read, with its key. */
  readonly #pageBytes = new Map<number, number>();
  /** An upper bound on what the writes so far add to the size of the pages. */
  #growthBytes = 0;
  /**
   * The leaves of a stream's small group trees, until the first use of one reads all. A delivery or an XACK visits the
   * three trees in turn, and would otherwise hold the key for a round of reads in each.
   */
  #groupLeaves: readonly Node[] = [];

  constructor(id: string, host: PageHost) {
    this.id = id;
    this.#host = host;
  }

  get hasFreedMuch(): boolean {
    return this.#freed.length > FREED_PAGES_MAX || this.#chunksOfChangedLeaves().length > FREED_CHUNKS_MAX;
  }

  /**
   * Opens a collection from its head. Returns undefined if the head belongs to another key, as it does for a copy of
   * the link.
   */
  open({ type, isExtended = false }: Link, owner: string, head: string): Collection | undefined {
    const [storedOwner, lastPage, header = '', ...tops] = parseItems(head) ?? incomplete();
    if (storedOwner !== owner) return undefined;
    [this.#owner, this.#lastPage] = [owner, Number(lastPage)];
    this.isExtended = isExtended;
    this.#head = head;
    this.#header = header;
    const trees = inPairs(tops).map(([height, text]) => new Tree(nodeOf(+height, decodeNode(+height, text, 0)), this));
    const [first = incomplete(), second] = trees;
    if (type === 'zset') return new SortedSet(new Dictionary(first), second ?? incomplete());
    if (type === 'hash' || type === 'set') return { type, fields: new Dictionary(first) };
    if (type === 'list') return { type, entries: first };
    this.#groupLeaves = trees.slice(1).flatMap(leavesIfFew);
    return trees.length === treeCountOf(header) ? streamOf(header, trees) : incomplete();
  }

  /** Writes the head and the changed pages. */
  store(collection: Collection, owner: string): void {
    const tops = treesOf(collection).flatMap(({ top }, at) => {
      let nodes = this.#settle(top, fillOf(collection, at));
      // A large entry gets a page of its own, so that the head stays small.
      while (nodes.length > 1 || (nodes[0]?.height === 0 && nodes[0].bytes > PAGE_BYTES))
        nodes = split(nodeOf((nodes[0] as Node).height + 1, nodes.map(this.#write)));
      return [String(nodes[0]?.height), encodeNode(nodes[0] as Node)];
    });
    for (const page of this.#freed) this.#writePage(page, undefined);
    if (this.#longValues.size > 0) this.#host.chunks.delete(this.#chunksOfChangedLeaves());
    const headWith = (header: string): string => encodeItems([owner, String(this.#lastPage), header, ...tops]);
    let header = collection.type === 'stream' ? headerOf(collection) : '';
    if (collection.type === 'stream' && this.#host.hasQuotas)
      header = spendReserve(header, this.#header, this.#growthBytes + headWith(header).length - this.#head.length);
    this.#host.writePage(headKeyOf(this.id), headWith(header));
    if (owner !== this.#owner) this.#host.writePage(ownerKeyOf(this.id), owner);
  }

  /**
   * Deletes the pages of what remains of the collection, and half as many freed ones. That outweighs a copy of it. The
   * sweeper frees the rest.
   */
  abandon(collection: Collection): void {
    const pagesBelow = ({ height, items = [] }: Node): number[] =>
      height === 0 ? [] : (items as Node[]).flatMap((child) => [child.page, ...pagesBelow(child)]);
    const left = treesOf(collection).flatMap(({ top }) => pagesBelow(top));
    this.#host.writePage(headKeyOf(this.id), undefined);
    if (this.#longValues.size > 0) this.#host.chunks.delete(this.#chunksOfChangedLeaves().slice(0, FREED_CHUNKS_MAX));
    for (const page of [...left, ...this.#freed.slice(0, left.length / 2 + FEW_PAGES)])
      if (page > 0) this.#host.writePage(pageKeyOf(this.id, page), undefined);
  }

  load(nodes: readonly Node[]): void {
    const all = this.#read(nodes);
    nodes.forEach((node, at) => {
      const items = all[at] as Entry[] | Node[];
      node.items = items;
      const long = node.height === 0 ? (items as Entry[])[0]?.long : undefined;
      if (long !== undefined) this.#longValues.set(long, node);
      this.#host.loadedBytes += DECODED_ENTRY_BYTES * items.length;
    });
    checkResultBytes(this.#host.loadedBytes, this.#host.bytesMax);
  }

  peek(leaves: readonly Node[]): Entry[][] {
    // Chunks count when they are read.
    const textBytesOf = (leaf: Node): number => (leaf.bytes > VALUE_BYTES_MAX ? PAGE_BYTES : leaf.bytes);
    const bytes = leaves.reduce((sum, leaf) => sum + textBytesOf(leaf) + DECODED_ENTRY_BYTES * leaf.count, 0);
    checkResultBytes(bytes, this.#host.bytesMax);
    const read = this.#read(leaves.filter(({ items }) => items === undefined)).reverse();
    return leaves.map(({ items }) => (items ?? read.pop()) as Entry[]);
  }

  free({ page }: Node): void {
    if (page > 0) this.#freed.push(page);
  }

  #read(nodes: readonly Node[]): (Entry[] | Node[])[] {
    const readsGroups = this.#groupLeaves.some((leaf) => nodes.includes(leaf));
    // A leaf without a stamp was deleted unread.
    const ahead = readsGroups ? this.#groupLeaves.filter((leaf) => leaf.stamp !== '' && !nodes.includes(leaf)) : [];
    const texts = this.#host.readPages(
      [...nodes, ...ahead].map(({ page, stamp }) => [pageKeyOf(this.id, page), stamp]),
    );
    if (readsGroups) this.#groupLeaves = [];
    if (this.#host.hasQuotas) nodes.forEach(({ page }, at) => this.#pageBytes.set(page, this.#sizeOf(page, texts[at])));
    return nodes.map((node, at) => this.#decode(node, texts[at] ?? incomplete()));
  }

  #decode(node: Node, text: string): Entry[] | Node[] {
    const items = node.height === 0 && mayHaveChunks(node) ? parseItems(text, STAMP_BYTES) : undefined;
    if (items?.length !== 3) return decodeNode(node.height, text, STAMP_BYTES);
    return [longEntry(items[0] as string, this.#host.chunks.open(this.id, items[2] as string))];
  }

  /**
   * Encodes a node, and writes the chunks of a new value that its page cannot hold. Such an entry is alone in its leaf.
   */
  #encode(node: Node): string {
    if (node.height > 0 || !mayHaveChunks(node)) return encodeNode(node);
    const [entry] = node.items as [Entry];
    if (entry.long !== undefined) this.#longValues.delete(entry.long);
    else if (entry[1] === '' || STAMP_BYTES + encodeNode(node).length <= VALUE_BYTES_MAX) return encodeNode(node);
    this.isExtended = true;
    return encodeItems([entry[0], '', encodeReference(this.#host.chunks.write(this.id, entry.long ?? entry[1]))]);
  }

  #chunksOfChangedLeaves(): string[] {
    return [...this.#longValues].flatMap(([long, leaf]) => (leaf.stamp === '' ? long.keys : []));
  }

  #writePage(page: number, text: string | undefined): void {
    if (this.#host.hasQuotas) this.#growthBytes += this.#sizeOf(page, text) - (this.#pageBytes.get(page) ?? 0);
    this.#host.writePage(pageKeyOf(this.id, page), text);
  }

  #sizeOf(page: number, text: string | undefined): number {
    return text === undefined ? 0 : pageKeyOf(this.id, page).length + text.length;
  }

  /** Writes the changed nodes below this one, and returns the nodes that take its place. */
  #settle(node: Node, fill: Fill): Node[] {
    if (node.height === 0) return split(node, fill);
    const children: Node[] = [];
    for (const child of node.items as Node[]) {
      if (child.stamp !== '') children.push(child);
      else for (const part of this.#settle(child, fill)) children.push(this.#write(part));
    }
    node.items = children;
    return split(node, fill);
  }

  readonly #write = (node: Node): Node => {
    const { stamp } = this.#host;
    if (!node.page) this.#lastPage += 1;
    const page = node.page || this.#lastPage;
    this.#writePage(page, stamp + this.#encode(node));
    return { ...node, page, stamp };
  };
}

export function treesOf(collection: Collection): Tree[] {
  if (collection.type === 'zset') return [collection.scores.tree, collection.order];
  if (collection.type === 'stream') return treesOfStream(collection);
  return ['fields' in collection ? collection.fields.tree : collection.entries];
}

function leavesIfFew({ top }: Tree): Node[] {
  const leaves = top.height === 1 ? (top.items as Node[]) : [];
  return leaves.length > GROUP_LEAVES_MAX ? [] : leaves.filter(({ bytes }) => bytes <= PAGE_BYTES);
}

export function bytesOfItem(item: Entry | Node): number {
  return 'count' in item ? CHILD_BYTES + item.separator.length : bytesOfEntry(item);
}

/**
 * How a split fills its pages:
 * - `half` leaves room for insertions in each.
 * - `dense` spreads the items evenly over as few pages as possible, for a tree that mostly grows by runs of entries.
 * - `left` fills all pages but the last, for a tree that only grows at its end. Each append rewrites that last page.
 */
type Fill = 'half' | 'dense' | 'left';

function fillOf({ type }: Collection, treeIndex: number): Fill {
  if (type !== 'stream') return 'half';
  return treeIndex === 0 ? 'left' : 'dense';
}

/** Returns the size that the first of a node's two parts aims at. */
function firstPartBytes(bytes: number, fill: Fill): number {
  if (fill === 'half') return bytes / 2;
  const pages = Math.ceil(bytes / DENSE_PAGE_BYTES);
  return Math.floor(pages / 2) * (fill === 'left' ? DENSE_PAGE_BYTES : bytes / pages);
}

/**
 * Cuts a node in two until each part fits into a page. An inner part keeps two children, so that long separators cannot
 * stop the tree.
 */
function split(node: Node, fill: Fill = 'half'): Node[] {
  const { height, separator, page } = node;
  if (height === 0 && node.bytes <= PAGE_BYTES) return [node];
  const items = node.items as (Entry | Node)[];
  const least = height === 0 ? 1 : 2;
  const sizes = items.map(bytesOfItem);
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  if (bytes <= PAGE_BYTES || items.length < 2 * least) return [node];
  let roomBytes = firstPartBytes(bytes, fill);
  const middle = sizes.findIndex((size) => {
    roomBytes -= size;
    return roomBytes < 0;
  });
  const cut = Math.min(Math.max(middle, least), items.length - least);
  const [last, first] = [items[cut - 1], items[cut]] as [Entry, Entry | Node];
  const between = 'count' in first ? first.separator : shortestBetween(last[0], first[0]);
  const part = (start: number, end?: number) => items.slice(start, end) as Entry[] | Node[];
  return [nodeOf(height, part(0, cut), separator, page), nodeOf(height, part(cut), between)].flatMap((each) =>
    split(each, fill),
  );
}

export function encodeNode({ height, items }: Node): string {
  let text = '';
  if (height === 0) for (const [key, value] of items as Entry[]) text += `${key.length}:${key}${value.length}:${value}`;
  else
    for (const { separator, page, stamp, count, bytes } of items as Node[]) {
      const reference = `${page},${stamp},${count},${bytes}`;
      text += `${separator.length}:${separator}${reference.length}:${reference}`;
    }
  return text;
}

export function decodeNode(height: number, text: string, start: number): Entry[] | Node[] {
  const pairs = inPairs(parseItems(text, start) ?? incomplete());
  if (height === 0) return pairs;
  return pairs.map((pair) => decodeChild(height - 1, pair[0], pair[1]));
}

/** Each command decodes up to a page of children for each level, and `String.split` would double that time. */
function decodeChild(height: number, separator: string, reference: string): Node {
  const stampStart = reference.indexOf(',') + 1;
  const countStart = reference.indexOf(',', stampStart) + 1;
  const bytesStart = reference.indexOf(',', countStart) + 1;
  // The fields have the order of `nodeOf`, so that all nodes share one shape in V8.
  return {
    height,
    separator,
    page: +reference.slice(0, stampStart - 1),
    stamp: reference.slice(stampStart, countStart - 1),
    count: +reference.slice(countStart, bytesStart - 1),
    bytes: +reference.slice(bytesStart),
    items: undefined,
  };
}

/**
 * Throws the error for a missing page. A concurrent change has the same effect. The transaction then finds that the
 * head has changed, and starts again.
 */
export function incomplete(): never {
  throw new KvorumError('bad-request', 'the collection lacks some of its pages; complete its import, or delete it');
}
