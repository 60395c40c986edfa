/**
 * The reads of one attempt of a transaction. They are made at different times, and a direct read, a resident value or
 * an expected absence may be stale. So `settle` must confirm an outcome that commits nothing.
 *
 * State: what was read, and the reads in flight. Invariant: a value never changes once it is known.
 */
import type { RecordRead, Reservation } from '@kvorum/client/internal';
import { isSnapshot } from '@kvorum/client/internal';
import { checkInvariant } from '@kvorum/common/internal';
import { CHUNK_BYTES } from '../../data/chunks.ts';
import type { Stored } from '../../data/draft-host.ts';
import { FOREIGN_HEAD } from '../../data/draft-host.ts';
import { parseItems } from '../../data/items.ts';
import { isPageOrMessage, isReadAhead, KEPT_PREFIXES, parseQuery, queryOf } from '../../data/names.ts';
import { headKeyOf, PAGE_BYTES, smallPagesOf, STAMP_BYTES } from '../../data/pages.ts';
import type { Link } from '../../data/value.ts';
import { decodeLink } from '../../data/value.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import type { Tables } from '../../services/pubsub/subscriber-counts.ts';
import { isForbidden } from '../failures.ts';
import type { DirectReads } from './direct-reads.ts';
import { confirmLeaders, isDirect } from './direct-reads.ts';
import type { Hold } from './read-budget.ts';
import type { Resident, Residents } from './residents.ts';
import type { Store } from './store.ts';
import { READ_BYTES } from './store.ts';
import { validate } from './validate.ts';

/** How much longer than its own reads a script waits for the guessed ones. */
const GUESS_WAIT_MS = 20;
/**
 * The fraction of the budget beyond which guesses are dropped, to leave room for the reads that a request needs. A
 * request with many keys may use the whole budget, because it would be too slow without guesses.
 */
const GUESS_SHARE = 1 / 2;
const MANY_KEYS = 4096;
const HEAD_PREFIX = headKeyOf('');
const PAGE_QUERY = queryOf('page', '');
const CHUNK_QUERY = queryOf('chunk', '');

/** The result of a failed validation. */
interface NewerSnapshot {
  /** A reader with the values of the validated keys at a later instant. */
  readonly snapshot: Reader;
  readonly changed: string[];
}

/** The sources that save a round of reads, and whose values may be stale. */
export interface Shortcuts {
  readonly directReads?: DirectReads | undefined;
  readonly residents?: Residents | undefined;
}

export class Reader {
  readonly values = new Map<string, Stored | undefined>();
  /** The keys that count as absent without having been read. */
  readonly expectedAbsent = new Set<string>();
  /** Whether a page was not the one that its parent names, or a chunk was gone. */
  hasStalePage = false;
  /** Whether the attempt has asked for a chunk. */
  needsChunks = false;
  /** Whether a key has linked to a large value. */
  hasLink = false;
  /** Whether any TTL was read. */
  hasReadTtls: boolean;
  readonly #store: Store;
  readonly #withTtl: boolean;
  readonly #hold: Hold;
  readonly #reservation: Reservation;
  readonly #shortcuts: Shortcuts;
  /** The keys that were read without their TTLs, which nothing has asked for yet. */
  readonly #keysWithoutTtl: string[] = [];
  /** Whether a TTL was read separately from its value. */
  #hasSeparateTtl = false;
  #hasIndirectRead = false;
  /** The read of each key; undefined if there was none. */
  readonly #records = new Map<string, RecordRead | undefined>();
  readonly #loading = new Map<string, Promise<void>>();
  readonly #tables: Tables = new Map();
  /** The keys that were read at one instant. */
  #snapshotKeys: ReadonlySet<string> | undefined;
  #bytes = 0;

  constructor(store: Store, withTtl: boolean, hold: Hold, reservation: Reservation, shortcuts: Shortcuts = {}) {
    this.#store = store;
    this.#withTtl = withTtl;
    this.hasReadTtls = withTtl;
    this.#hold = hold;
    this.#reservation = reservation;
    this.#shortcuts = shortcuts;
    // The kept prefixes are supplied in advance, because a batch that had to ask for them would run twice.
    const value = store.services.keptPrefixes.current;
    if (value !== undefined) this.#setValue(KEPT_PREFIXES, { value, version: 0, expiresInMs: undefined });
  }

  /** Whether resident values have saved reads, or would have. A direct read leaves nothing to save. */
  get usesResidents(): boolean {
    return this.#shortcuts.residents !== undefined && this.#hasIndirectRead;
  }

  get keys(): string[] {
    return [...this.#records.keys()];
  }

  /**
   * Reads `needs` and `guesses`, and resolves once `values` has all of `needs`. A guess that fails or is slow has no
   * effect.
   */
  async load(needs: readonly string[], guesses: readonly string[] = []): Promise<void> {
    this.#holdInAdvance(needs);
    const needed = this.#readInRounds(needs, (need) => this.#require(need));
    // Most scripts ask for one TTL at most. A script that asks for a second one is likely to ask for more.
    if (this.#hasSeparateTtl && needs.some((need) => parseQuery(need)?.[0] === 'ttl')) {
      const ttlQueries = this.#keysWithoutTtl.map((key) => queryOf('ttl', key));
      this.#keysWithoutTtl.length = 0;
      guesses = [...guesses, ...ttlQueries];
    }
    if (guesses.length === 0) return needed;
    const guessed = this.#readInRounds(guesses, (guess) => this.#guess(guess));
    await needed;
    await new Promise<void>((resolve) => {
      // A timer that outlived the guesses would wake the node for nothing.
      const timer = setTimeout(resolve, GUESS_WAIT_MS);
      void guessed.then(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  /** Reads a key or a page from a shortcut, without waiting. Returns false if it needs `load`. */
  loadNow(need: string): boolean {
    if (this.values.has(need)) return true;
    if (this.#loading.has(need)) return false;
    const query = parseQuery(need);
    if (query !== undefined) {
      const [kind, argument] = query;
      if (kind !== 'page') return false;
      const value = this.#readPageDirectly(argument.slice(STAMP_BYTES), argument.slice(0, STAMP_BYTES));
      if (value !== undefined) this.#setValue(need, { value, version: 0, expiresInMs: undefined });
      return value !== undefined;
    }
    const { direct, resident } = this.#readShortcuts(need);
    if (direct === undefined && resident === undefined) return false;
    const stored = direct ? this.#storedOf(direct) : resident?.stored;
    this.#addKey(need, stored, direct);
    this.hasLink ||= linkIn(need, stored) !== undefined;
    return true;
  }

  /** Records the keys as absent without reading them. Returns false if one is known to exist. */
  expectAbsent(keys: readonly string[]): boolean {
    for (const key of keys.filter((each) => !this.values.has(each))) {
      this.expectedAbsent.add(key);
      this.#addKey(key, undefined, undefined);
    }
    return keys.every((key) => this.values.get(key) === undefined);
  }

  /** Reads the keys as guesses. Returns false if one exists, or could not be read. */
  async areAbsent(keys: readonly string[]): Promise<boolean> {
    await this.#readInRounds(keys, (key) => this.#guess(key));
    return keys.every((key) => this.values.has(key) && this.values.get(key) === undefined);
  }

  /**
   * Checks that the reads of these keys form a snapshot, and returns undefined if they do. Otherwise it returns a
   * reader with their values at a later instant, and the keys that have changed.
   */
  async settle(keys: readonly string[], withTtl: boolean, mayPause: boolean): Promise<NewerSnapshot | undefined> {
    const isWhole = !this.hasStalePage && !this.#hasSeparateTtl;
    if (isWhole && keys.every((key) => this.#snapshotKeys?.has(key))) return undefined;
    const records = keys.map((key) => this.#records.get(key));
    let earlier: RecordRead[] | undefined;
    if (isWhole && records.every(isLinearizable)) {
      if (isSnapshot(records)) return undefined;
      earlier = records;
    } else {
      const uses = keys.map((key, at) => ({ key, version: this.values.get(key)?.version, read: records[at] }));
      const validation = await validate(this.#store, uses, withTtl, this.#hold);
      if (validation.isValid) return undefined;
      earlier = validation.reads;
    }
    const later = await this.#store.snapshot(keys, earlier, withTtl, this.#hold, mayPause);
    const changed = keys.filter((key, at) => later[at]?.found?.version !== this.values.get(key)?.version);
    if (changed.length === 0) return undefined;
    const next = new Reader(this.#store, withTtl, this.#hold, this.#reservation);
    next.#snapshotKeys = new Set(keys);
    keys.forEach((key, at) => {
      const record = later[at] as RecordRead;
      next.#addKey(key, next.#storedOf(record), record);
    });
    // The new reader inherits the pages, because a page with a given stamp never changes.
    for (const [need, stored] of this.values) {
      if (stored && parseQuery(need)?.[0] === 'page') next.#setValue(need, stored);
    }
    return { snapshot: next, changed };
  }

  /** Whether a direct read came from a replica that may have lost its leadership by then. */
  async wasDeposed(): Promise<boolean> {
    const { directReads } = this.#shortcuts;
    if (directReads === undefined) return false;
    const reads = [...this.#records.values()].filter(isDirect);
    const confirmed = await confirmLeaders(directReads, reads);
    return !reads.every(({ group }) => confirmed.has(group));
  }

  /** Charges the replies of a run to the budget. They can exceed the reads, as with a cached page or a script. */
  holdReplies(bytes: number): void {
    this.#hold(Math.min(bytes, this.#store.budget.bytesMax));
  }

  /** Charges chunks and pages to the budget before they are read. The estimate for pages refuses no request. */
  #holdInAdvance(needs: readonly string[]): void {
    let chunkBytes = 0;
    let pageBytes = 0;
    for (const need of needs) {
      if (need.startsWith(CHUNK_QUERY) && !this.values.has(need)) chunkBytes += CHUNK_BYTES;
      else if (need.startsWith(PAGE_QUERY) && !this.values.has(need)) pageBytes += PAGE_BYTES;
    }
    if (chunkBytes > 0) {
      this.needsChunks = true;
      this.#hold(this.#bytes + chunkBytes);
    }
    if (pageBytes > 0) this.#hold(Math.min(this.#bytes + pageBytes, this.#store.budget.bytesMax));
  }

  #readInRounds(needs: readonly string[], read: (need: string) => Promise<void> | undefined): Promise<void> {
    return this.#store.budget.readInRounds(needs, (round) => {
      const pending = round.map(read).filter((reading) => reading !== undefined);
      return Promise.all(pending);
    });
  }

  #require(need: string): Promise<void> | undefined {
    if (this.values.has(need)) return undefined;
    const loading = this.#loading.get(need);
    if (loading !== undefined) return loading.then(() => this.#require(need));
    const started = this.#read(need, false);
    this.#loading.set(need, started);
    return started;
  }

  #guess(need: string): Promise<void> | undefined {
    if (this.values.has(need) || this.#loading.has(need) || this.#exceedsGuessBudget(0)) return undefined;
    const onSettled = (): void => {
      this.#loading.delete(need);
    };
    const started = this.#read(need, true).then(onSettled, onSettled);
    this.#loading.set(need, started);
    return started;
  }

  #exceedsGuessBudget(addedBytes: number): boolean {
    const share = this.values.size > MANY_KEYS ? 1 : GUESS_SHARE;
    return this.#bytes + addedBytes > this.#store.budget.bytesMax * share;
  }

  /**
   * Reads a key or answers a query. For a large collection it also reads the head, and for a guessed hash the small
   * pages.
   */
  async #read(need: string, isGuess: boolean): Promise<void> {
    const query = parseQuery(need);
    if (query !== undefined) {
      const [kind, argument] = query;
      if (kind === 'ttl') {
        if (isGuess && !(await this.#lacksTtl(argument))) return;
        const { expiresInMs, unixMs } = await this.#readKey(argument, true);
        this.#hasSeparateTtl = true;
        this.hasReadTtls = true;
        this.#setValue(need, { value: '', version: 0, expiresInMs, unixMs });
      } else {
        const value = await this.#answerQuery(kind, argument);
        this.#setValue(need, value === undefined ? undefined : { value, version: 0, expiresInMs: undefined });
      }
      return;
    }
    const { direct, resident } = this.#readShortcuts(need);
    const record = resident ? undefined : (direct ?? (await this.#readKeyOrHead(need)));
    if (this.values.has(need)) return;
    if (record === 'foreign') return this.#setValue(need, FOREIGN_HEAD);
    // A value that exceeds the budget is not worth a copy.
    if (!isGuess) this.#hold(this.#bytes + (record?.found?.value.length ?? 0));
    const stored = record ? this.#storedOf(record) : resident?.stored;
    if (isGuess && this.#exceedsGuessBudget(stored?.value.length ?? 0)) return;
    this.#addKey(need, stored, record);
    const link = linkIn(need, stored);
    if (link === undefined) return;
    const headKey = headKeyOf(link.id);
    this.hasLink = true;
    if (!isGuess) return this.#require(headKey);
    await this.#guess(headKey);
    const head = this.values.get(headKey)?.value ?? '';
    await this.#readInRounds(smallPagesOf(link, head), (page) => this.#guess(page));
  }

  /**
   * Reads the key as a guess, and returns whether it exists without a known TTL. A TTL must be read after its value, so
   * that the check of the value's version covers both.
   */
  async #lacksTtl(key: string): Promise<boolean> {
    await (this.#guess(key) ?? this.#loading.get(key));
    return this.values.get(key)?.expiresInMs === 'unread';
  }

  #readShortcuts(key: string): { direct: RecordRead | undefined; resident: Resident | undefined } {
    const direct = this.#shortcuts.directReads?.read(toBytes(key));
    this.#hasIndirectRead ||= direct === undefined;
    return { direct, resident: direct ? undefined : this.#shortcuts.residents?.get(this.#store, key) };
  }

  async #answerQuery(kind: string, argument: string): Promise<string | undefined> {
    const store = this.#store;
    if (kind === 'cursor') return store.services.cursors.find(argument);
    if (kind === 'kept') return store.services.keptPrefixes.read();
    if (kind === 'receivers') return String(await store.services.subscribers.receiversOf(argument, this.#tables));
    if (kind === 'keys') return store.list(argument, (bytes) => this.#hold(this.#bytes + bytes));
    if (kind === 'command') {
      // The query itself counts against the budget because, unlike a key, it can be long.
      this.#bytes += argument.length;
      const reply = await store.answerCommand(store.client, parseItems(argument) as string[]);
      return JSON.stringify(reply);
    }
    const stamp = kind === 'page' ? argument.slice(0, STAMP_BYTES) : '';
    return this.#readPage(argument.slice(stamp.length), stamp);
  }

  /** Reads a page or a chunk. Neither changes under its stamp, so a direct read that finds it needs no validation. */
  async #readPage(key: string, stamp: string): Promise<string | undefined> {
    const text = this.#readPageDirectly(key, stamp) ?? textWithStamp(await this.#readKey(key, false), stamp);
    if (text === undefined) this.hasStalePage = true;
    return text;
  }

  #readPageDirectly(key: string, stamp: string): string | undefined {
    return textWithStamp(this.#shortcuts.directReads?.read(toBytes(key)), stamp);
  }

  #readKeyOrHead(key: string): Promise<RecordRead | 'foreign'> {
    const reading = this.#readKey(key, this.#withTtl);
    if (!key.startsWith(HEAD_PREFIX)) return reading;
    return reading.catch((cause: unknown) => {
      if (isForbidden(cause)) return 'foreign';
      throw cause;
    });
  }

  #readKey(key: string, withTtl: boolean): Promise<RecordRead> {
    return this.#store.parts.read(toBytes(key), withTtl, this.#reservation);
  }

  #storedOf({ found, expiresInMs, unixMs }: RecordRead): Stored | undefined {
    if (found === undefined) return undefined;
    return {
      value: fromBytes(found.value),
      version: found.version,
      expiresInMs: this.#withTtl ? expiresInMs : 'unread',
      unixMs,
    };
  }

  #addKey(key: string, stored: Stored | undefined, record: RecordRead | undefined): void {
    if (stored?.expiresInMs === 'unread' && isReadAhead(key)) this.#keysWithoutTtl.push(key);
    this.#setValue(key, stored);
    this.#records.set(key, record);
  }

  #setValue(need: string, stored: Stored | undefined): void {
    checkInvariant(!this.values.has(need), 'a value never changes once an attempt has read it');
    this.#bytes += READ_BYTES + (stored?.value.length ?? 0);
    this.#hold(this.#bytes);
    this.values.set(need, stored);
  }
}

function linkIn(key: string, stored: Stored | undefined): Link | undefined {
  return stored && !isPageOrMessage(key) ? decodeLink(stored.value) : undefined;
}

function textWithStamp(read: RecordRead | undefined, stamp: string): string | undefined {
  const text = read?.found && fromBytes(read.found.value);
  return text?.startsWith(stamp) === true ? text : undefined;
}

function isLinearizable(read: RecordRead | undefined): read is RecordRead {
  return read !== undefined && !isDirect(read);
}
