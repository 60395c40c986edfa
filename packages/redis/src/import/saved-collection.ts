/**
 * A large collection or a long string as a file holds it: a link, and whichever of its pages and chunks survived the
 * filters that the file went through.
 *
 * Invariant: a value is written only if the file has all that its head leads to: each page with the expected stamp,
 * and each chunk with the expected size.
 */
import { KvorumError } from '@kvorum/common';
import { asStored } from '@kvorum/client/internal';
import type { Reference } from '../data/chunks.ts';
import { CHUNK_BYTES, chunkKeyOf } from '../data/chunks.ts';
import { parseItems } from '../data/items.ts';
import { decodeNode, headKeyOf, incomplete, pageKeyOf, STAMP_BYTES } from '../data/pages.ts';
import { treeCountOf } from '../data/stream.ts';
import type { Entry, Node } from '../data/tree.ts';
import type { Link } from '../data/value.ts';
import { decodeLink, encodeLink } from '../data/value.ts';
import { inPairs } from '../resp/encode-reply.ts';
import { toBytes } from '../resp/reply.ts';
import { longEntryIn, referenceIn } from './long-values.ts';
import type { PagedCopy } from './stage-pages.ts';
import { stagePages } from './stage-pages.ts';
import { storedDigest } from './stored-digest.ts';
import type { OnPage, Outcome, Target } from './target.ts';
import { digestIn } from './target.ts';

/** Returns the text that the file has for the key of a head or a page. */
export type ReadSaved = (key: string) => string | undefined;

/** Bounds the recursion. A tree grows a level only when its root splits, so no stored one comes near this. */
const HEIGHT_MAX = 64;

export class SavedCollection {
  /** The key that the head names. A link under any other key is a copy, and void. */
  readonly key: string;
  readonly #link: Link;
  readonly #read: ReadSaved;
  readonly #head: string;
  /** A stream's header, or the reference to a string's chunks. */
  readonly #header: string;
  /** The height and the root of each tree. */
  readonly #tops: readonly Entry[];

  private constructor(link: Link, read: ReadSaved) {
    this.#link = link;
    this.#read = read;
    this.#head = read(headKeyOf(link.id)) ?? '';
    const [key = '', , header = '', ...tops] = parseItems(this.#head) ?? [];
    this.key = key;
    this.#header = header;
    this.#tops = inPairs(tops);
  }

  /** Opens the collection that a value links to; undefined unless the file has all of it. */
  static open(value: string, read: ReadSaved): SavedCollection | undefined {
    const collection = SavedCollection.unchecked(value, read);
    return collection !== undefined && collection.#isWhole() ? collection : undefined;
  }

  /** Like `open`, but it reads only the head. `measure` checks the pages. */
  static unchecked(value: string, read: ReadSaved): SavedCollection | undefined {
    const link = decodeLink(value);
    return link && new SavedCollection(link, read);
  }

  /** Returns the size of the pages in bytes; undefined unless the file has all of them. */
  async measure(onPage: OnPage): Promise<number | undefined> {
    let bytes = 0;
    try {
      for (const [, text] of this.#pagesFor('')) {
        bytes += text.length;
        await onPage();
      }
      return bytes;
    } catch (error) {
      if (isDamage(error)) return undefined;
      throw error;
    }
  }

  /** Whether the value that the key has in the cluster has the same content. */
  async equals(target: Target, stored: Uint8Array, onPage: OnPage): Promise<boolean> {
    const present = await digestIn(target, this.key, stored, 'file', onPage).catch(unlessDamaged);
    return present !== undefined && present === (await this.#digest(onPage));
  }

  /**
   * Copies the collection into the cluster under a new id. The old one may be in use under another key, or in the
   * middle of its removal.
   */
  async writeTo(target: Target, ttlMs: PagedCopy['ttlMs'], onProgress: (pages: number) => void): Promise<Outcome> {
    const { client, timeoutMs, signal, overwrite, dryRun } = target;
    const { key } = this;
    const found = await client.get(toBytes(key), asStored({ timeoutMs }));
    if (found && overwrite && dryRun) return 'replaced';
    const version = found?.version ?? 0;
    const present = found && (await digestIn(target, key, found.value, 'file').catch(unlessDamaged));
    if (found && present !== undefined) {
      const isEqual = present === (await this.#digest());
      if (!overwrite) return isEqual ? 'unchanged' : 'kept';
      signal.throwIfAborted();
      // An equal collection needs only its TTL, so a repeated import takes no room under a quota.
      const setTtl = () =>
        client.cas(toBytes(key), { expectedVersion: version }, found.value, { timeoutMs, ttlMs: ttlMs() });
      if (isEqual && (await setTtl()).applied) return 'written';
    }
    if (dryRun) return 'written';
    return this.stage(target, { version, ttlMs, onProgress });
  }

  /** Like `writeTo`, for a caller that has already compared the key. */
  stage(target: Target, copy: Omit<PagedCopy, 'key' | 'link' | 'pagesFor'>): Promise<Outcome> {
    return stagePages(target, { ...copy, key: this.key, link: this.#link, pagesFor: (id) => this.#pagesFor(id) });
  }

  #digest(onPage?: OnPage): Promise<string | undefined> {
    return storedDigest(this.key, encodeLink(this.#link), 'file', async (page) => {
      await onPage?.();
      return this.#read(page) ?? '';
    });
  }

  #isWhole(): boolean {
    try {
      const pages = this.#pagesFor('');
      while (pages.next().done !== true) continue;
      return true;
    } catch (error) {
      if (isDamage(error)) return false;
      throw error;
    }
  }

  /** Yields the pages under a new id, and the head last. Throws if one is missing, stale or reached twice. */
  *#pagesFor(id: string): Generator<Entry, void, undefined> {
    if (this.#tops.length !== this.#treeCount()) incomplete();
    if (this.#link.type === 'string') yield* this.#chunks(referenceIn(this.#header), id);
    const seen = new PageSet();
    for (const [height, root] of this.#tops) yield* this.#pagesBelow(Number(height), root, id, seen);
    yield [headKeyOf(id), this.#head];
  }

  #treeCount(): number | undefined {
    return { string: 0, hash: 1, set: 1, list: 1, zset: 2, stream: treeCountOf(this.#header) }[this.#link.type];
  }

  *#chunks({ length, names }: Reference, id: string): Iterable<Entry> {
    if (new Set(names).size < names.length) incomplete();
    for (const [at, name] of names.entries()) {
      const chunk = this.#read(chunkKeyOf(this.#link.id, name)) ?? incomplete();
      if (chunk.length !== Math.min(CHUNK_BYTES, length - at * CHUNK_BYTES)) incomplete();
      yield [chunkKeyOf(id, name), chunk];
    }
  }

  *#pagesBelow(height: number, node: string, id: string, seen: PageSet): Iterable<Entry> {
    if (!(height >= 0 && height <= HEIGHT_MAX)) incomplete();
    if (height === 0) {
      const long = longEntryIn(node);
      if (long !== undefined) yield* this.#chunks(long.reference, id);
      return;
    }
    for (const { page, stamp } of decodeNode(height, node, 0) as Node[]) {
      const text = this.#read(pageKeyOf(this.#link.id, page));
      if (text?.startsWith(stamp) !== true || !seen.add(page)) incomplete();
      yield [pageKeyOf(id, page), text];
      yield* this.#pagesBelow(height - 1, text.slice(STAMP_BYTES), id, seen);
    }
  }
}

/** A sparse bitmap of page numbers. A collection may have millions of pages. */
class PageSet {
  readonly #words = new Map<number, number>();

  /** Returns whether the page is new. */
  add(page: number): boolean {
    const index = Math.floor(page / 32);
    const word = this.#words.get(index) ?? 0;
    const bit = 1 << (page % 32);
    this.#words.set(index, word | bit);
    return (word & bit) === 0;
  }
}

/** Whether the error is that of a missing or malformed page. */
function isDamage(error: unknown): boolean {
  return error instanceof KvorumError && error.code === 'bad-request';
}

/** Gives a damaged collection a digest that equals no other, so that an import can replace it. */
function unlessDamaged(error: unknown): string {
  if (isDamage(error)) return '';
  throw error;
}
