/**
 * Turns the values and messages of a draft into changes of stored keys. A collection moves into pages when it outgrows
 * one, and back into its key when it has shrunk to half of one. Under a prefix of `--keep-previous` it moves only when
 * it outgrows a value, because pages have no history. The sweeper frees the pages that no key links to any more.
 *
 * A full quota refuses growth. So in a cluster with quotas, a collection that shrinks takes no form that adds to its
 * size.
 *
 * State: the pages of the open collections, the messages, and the changes so far.
 */
import { KvorumError } from '@kvorum/common';
import { VALUE_BYTES_MAX } from '../limits.ts';
import { CHUNK_NONCE_BYTES, encodeReference } from './chunks.ts';
import { DraftChunks } from './draft-chunks.ts';
import type { Change, DraftHost, Ttl } from './draft-host.ts';
import { encodeItems, parseItems } from './items.ts';
import { LongText } from './long-text.ts';
import type { ChannelKind } from './names.ts';
import { eventKeyOf, isHiddenKey, KEPT_PREFIXES, queryOf } from './names.ts';
import type { PageHost } from './pages.ts';
import { headKeyOf, ownerKeyOf, PAGE_BYTES, Pages, STAMP_BYTES, treesOf } from './pages.ts';
import { newLastingIdBeside } from './placement.ts';
import { randomText } from './random-text.ts';
import type { Stream } from './stream.ts';
import { headerOf, spendReserve } from './stream.ts';
import { mayHaveChunks } from './tree.ts';
import type { Collection, Link, Value } from './value.ts';
import {
  decodeValue,
  encodeLink,
  encodeStream,
  encodeValue,
  isStreamWithGroups,
  storedHeaderOf,
  typeOf,
} from './value.ts';

/**
 * The most fields of a hash that keeps its order of insertion. Redis keeps it in a small hash, and programs come to
 * rely on that.
 */
const ORDERED_FIELDS_MAX = 128;
const ORDERED_ITEM_BYTES_MAX = 64;
/**
 * The bounds on what one transaction moves into pages. Pages take up to three times the bytes of one value, and several
 * keys, so more might not fit.
 */
const MOVED_BYTES_MAX = 2 * VALUE_BYTES_MAX;
const CHANGES_BEFORE_MOVE_MAX = 2000;

type Host = Omit<DraftHost, 'nowMs' | 'clock' | 'keysMax'>;

export class Writes implements PageHost {
  readonly changes: Change[] = [];
  loadedBytes = 0;
  readonly #host: Host;
  readonly #pages = new Map<Collection, Pages>();
  readonly #messages: Change[] = [];
  #stamp: string | undefined;
  #chunks: DraftChunks | undefined;
  /** The nonce in the keys of the messages, to which each adds a counter of two bytes. */
  #nonce = '';
  /** The size in pages of the collections that were one value and are due to move. */
  #movedBytes = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  get stamp(): string {
    return (this.#stamp ??= randomText(STAMP_BYTES));
  }

  get bytesMax(): number {
    return this.#host.resultBytesMax;
  }

  get hasQuotas(): boolean {
    return this.#host.layout.hasQuotas === true;
  }

  get chunks(): DraftChunks {
    return (this.#chunks ??= new DraftChunks(this.#host, this.changes, randomText(CHUNK_NONCE_BYTES)));
  }

  /** Returns undefined if the head belongs to another key. */
  open(link: Link, key: string, head: string): Collection | LongText | undefined {
    if (link.type === 'string') {
      const [owner, , reference = ''] = parseItems(head) ?? [];
      return owner === key ? this.chunks.open(link.id, reference) : undefined;
    }
    const pages = new Pages(link.id, this);
    const collection = pages.open(link, key, head);
    if (collection !== undefined) this.#pages.set(collection, pages);
    return collection;
  }

  /** Decodes a value that is stored whole. A large hash or set that is kept whole has the byte order of pages. */
  openWhole(key: string, stored: string): Value {
    const value = decodeValue(stored);
    if (typeof value === 'string' || !('fields' in value) || !this.#isLarge(value, stored)) return value;
    // Only earlier releases have stored it in another order, so most reads need not ask for the prefixes.
    if (value.fields.isInByteOrder || this.#isKept(key)) value.fields.useByteOrder();
    return value;
  }

  readPages(pages: readonly (readonly [key: string, stamp: string])[]): (string | undefined)[] {
    const { pageCache, reads } = this.#host;
    const wanted = pages.map(([key, stamp]) => {
      const cached = [pageCache.get(key), reads.get(key)?.value].find((text) => text?.startsWith(stamp));
      return { key, query: queryOf('page', stamp + key), cached };
    });
    const missing = wanted.filter(({ query, cached }) => cached === undefined && !reads.has(query));
    if (missing.length > 0) this.#host.fetch(missing.map(({ query }) => query));
    return wanted.map(({ key, query, cached }) => {
      const text = cached ?? reads.get(query)?.value;
      this.#host.charge?.(text?.length ?? 0);
      if (cached === undefined && text !== undefined) pageCache.set(key, text);
      return text;
    });
  }

  writePage(key: string, text: string | undefined): void {
    if (text === undefined) {
      this.changes.push({ type: 'delete', key });
      return;
    }
    this.#put(key, text, 'none', 'an element of the collection');
    if (text.startsWith(this.stamp)) this.#host.pageCache.set(key, text);
  }

  addMessage(kind: ChannelKind, channel: string, value: string): void {
    const { length } = this.#messages;
    if (length % 2 ** 16 === 0) this.#nonce = randomText(STAMP_BYTES);
    const key = eventKeyOf(this.#nonce + String.fromCharCode((length >> 8) & 255, length & 255), channel, kind);
    this.#messages.push({ type: 'put', key, value, ttl: 'none' });
  }

  add(key: string, value: Value | LongText | undefined, ttl: Ttl): void {
    if (value === undefined) {
      this.changes.push({ type: 'delete', key });
      return;
    }
    if (value instanceof LongText || (typeof value === 'string' && needsChunks(value)))
      return this.#addLongString(key, value, ttl);
    const stored = this.#asOneValue(key, value) ?? this.#withoutTrimmedPages(value as Collection);
    if (stored !== value && this.hasQuotas) this.#pages.get(value as Collection)?.abandon(value as Collection);
    if (typeof stored === 'string') this.#put(key, stored, ttl, `the ${typeOf(value)}`);
    else this.addAsPages(key, stored, ttl);
  }

  addAsPages(key: string, collection: Collection, ttl: Ttl): void {
    const pages =
      this.#pages.get(collection) ??
      new Pages(
        this.#newId(
          key,
          treesOf(collection).some(({ top }) => mayHaveChunks(top)),
        ),
        this,
      );
    const start = this.changes.length;
    pages.store(collection, key);
    const link: Link = {
      id: pages.id,
      type: collection.type,
      isExtended: pages.isExtended || isStreamWithGroups(collection),
    };
    this.changes.splice(start, 0, { type: 'put', key, value: encodeLink(link), ttl });
  }

  /** Deletes the head and the chunks of a long string that no key links to any more. The sweeper deletes its record. */
  free(text: LongText): void {
    this.chunks.delete([headKeyOf(text.id), ...text.keys]);
  }

  finish(): Change[] {
    return this.changes.concat(this.#messages);
  }

  #addLongString(key: string, text: string | LongText, ttl: Ttl): void {
    const id = typeof text === 'string' ? this.#newId(key, true) : text.id;
    const link = encodeLink({ id, type: 'string', isExtended: true });
    this.#put(key, link, ttl, 'the link');
    this.writePage(headKeyOf(id), encodeItems([key, '0', encodeReference(this.chunks.write(id, text))]));
    this.writePage(ownerKeyOf(id), key);
  }

  /**
   * A value with chunks takes the id that it had in an earlier attempt, even under another key, such as a new job's.
   */
  #newId(key: string, hasChunks: boolean): string {
    return (hasChunks ? this.chunks.takeStagedId() : undefined) ?? newLastingIdBeside(key, this.#host.layout);
  }

  /**
   * Returns the collection, or a copy if a trim has freed many pages and left little. The copy gets new pages, and the
   * sweeper frees the old ones.
   */
  #withoutTrimmedPages(collection: Collection): Collection {
    const isTrimmed = this.#pages.get(collection)?.hasFreedMuch === true;
    return isTrimmed && bytesOf(collection) <= MOVED_BYTES_MAX
      ? (decodeValue(encodeValue(collection)) as Collection)
      : collection;
  }

  /** Encodes the value whole; undefined if it belongs in pages. */
  #asOneValue(key: string, value: Value): string | undefined {
    if (typeof value === 'string') return encodeValue(value);
    if (this.#pages.has(value)) return this.#leavesPages(value) ? encodeValue(value) : undefined;
    const stored = this.#host.reads.get(key)?.value ?? '';
    const encoded =
      this.hasQuotas && isStreamWithGroups(value) ? withinSizeOf(stored, value as Stream) : encodeValue(value);
    if (this.hasQuotas && encoded.length <= stored.length) return encoded;
    if (!this.#isLarge(value, encoded)) return encoded;
    if (encoded.length <= VALUE_BYTES_MAX && this.#isKept(key)) {
      if (!('fields' in value) || value.fields.isInByteOrder) return encoded;
      value.fields.useByteOrder();
      return encodeValue(value);
    }
    this.#movedBytes += bytesOf(value);
    const isCrowded = this.#movedBytes > MOVED_BYTES_MAX || this.changes.length > CHANGES_BEFORE_MOVE_MAX;
    return isCrowded && encoded.length <= VALUE_BYTES_MAX ? encoded : undefined;
  }

  /**
   * Whether a collection in pages has shrunk enough for one value. A stream would refill its reserve there, and so
   * might grow.
   */
  #leavesPages(collection: Collection): boolean {
    if (isStreamWithGroups(collection)) return !this.hasQuotas && bytesOf(collection) <= PAGE_BYTES / 4;
    return treesOf(collection).every(({ top }) => top.bytes <= PAGE_BYTES / 2);
  }

  /** Whether the collection belongs in pages, unless its prefix keeps it whole. */
  #isLarge(collection: Collection, encoded: string): boolean {
    return encoded.length > PAGE_BYTES && !keepsOrder(collection);
  }

  #isKept(key: string): boolean {
    if (isHiddenKey(key)) return false;
    if (!this.#host.reads.has(KEPT_PREFIXES)) this.#host.fetch([KEPT_PREFIXES]);
    const prefixes = parseItems(this.#host.reads.get(KEPT_PREFIXES)?.value ?? '') ?? [];
    return prefixes.some((prefix) => key.startsWith(prefix));
  }

  #put(key: string, value: string, ttl: Ttl, what: string): void {
    if (value.length > VALUE_BYTES_MAX) {
      const size = `${what} would have ${value.length} bytes, the limit is ${VALUE_BYTES_MAX}`;
      throw new KvorumError('too-large', `${size}; spread it over several keys`, { reason: 'value-size' });
    }
    this.changes.push({ type: 'put', key, value, ttl });
  }
}

export function needsChunks(text: string): boolean {
  return text.length > PAGE_BYTES && encodeValue(text).length > VALUE_BYTES_MAX;
}

/** The collection in a stored value, if only its history or its age keeps it out of pages. */
export function largeCollectionIn(stored: string): Collection | undefined {
  const value = stored.length > PAGE_BYTES ? decodeValue(stored) : '';
  return typeof value === 'string' || keepsOrder(value) ? undefined : value;
}

/** Encodes a stream whole, and no larger than its stored value if its reserve allows that. */
function withinSizeOf(stored: string, stream: Stream): string {
  const growthBytes = encodeValue(stream).length - stored.length;
  return encodeStream(stream, spendReserve(headerOf(stream), storedHeaderOf(stored), growthBytes));
}

function bytesOf(collection: Collection): number {
  return treesOf(collection).reduce((sum, { top }) => sum + top.bytes, 0);
}

function keepsOrder(collection: Collection): boolean {
  if (collection.type !== 'hash' || collection.fields.size > ORDERED_FIELDS_MAX) return false;
  return collection.fields.slice().every((entry) => entry.every(({ length }) => length <= ORDERED_ITEM_BYTES_MAX));
}
