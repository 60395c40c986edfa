/**
 * The keys as the commands of one transaction see them: what was read from the cluster, under the changes so far. Its
 * methods take the names of the selected database.
 *
 * Invariant: every stored key that a reply or a change can depend on is in `used`.
 */
import type { Version } from '@kvorum/common';
import { KEY_TTL_MS_MAX } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import { checkResultBytes } from '../resp/encode-reply.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { fail } from '../resp/reply.ts';
import { bytesOf } from '../resp/request-parser.ts';
import { ConsumerTest } from './consumer-test.ts';
import { cursorOf } from './cursor.ts';
import type { Change, Deadline, DraftHost, Stored, Ttl } from './draft-host.ts';
import { checkKeyCount, FOREIGN_HEAD } from './draft-host.ts';
import { Glob } from './glob.ts';
import { encodeItems, parseItems } from './items.ts';
import { LongText } from './long-text.ts';
import type { ChannelKind } from './names.ts';
import { checkChannel, databasePrefix, isHiddenKey, queryOf, receiversQuery, keyOf } from './names.ts';
import { headKeyOf } from './pages.ts';
import { userSizeOf } from './user-size.ts';
import type { Collection, Value, Values, ValueType } from './value.ts';
import { decodeLink, emptyCollection, sizeOf, typeOf } from './value.ts';
import { needsChunks, Writes } from './writes.ts';

export const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

const POPPED: readonly ValueType[] = ['list', 'zset'];

/** The state in which a blocked consumer's read has left its group. */
export interface GroupRead {
  readonly key: string;
  readonly group: string;
  readonly hasDelivered: boolean;
  readonly lastDeliveredId: string;
  /** The number of undelivered entries. */
  readonly backlog: number;
}

/** What a commit does to a key. `unixMs` comes with a numeric TTL. */
interface KeyChange {
  readonly isWritten: boolean;
  readonly ttl: Ttl;
  readonly unixMs?: number | undefined;
}

export class Draft {
  database = 0;
  /** Whether this is a retry of a blocked command. As in Redis, a retry ignores a key whose type has changed. */
  isWoken = false;
  /** See `Request.readsPart`. */
  readsPart = false;
  /** See `Request.consumersAhead`. */
  consumersAhead: ReadonlyMap<string, number> | undefined;
  readonly groupReads: GroupRead[] = [];
  /** The latest long reply to a script, whose items may be parts of the next keys. */
  listed: readonly unknown[] = [];
  readonly host: DraftHost;
  readonly used = new Set<string>();
  /** The queries for TTLs and for receivers that the commands have asked. */
  readonly queries = new Set<string>();
  /** The index of the step that runs. */
  step = 0;
  /** The keys that have become a list or a sorted set, each with the first step that made it one. */
  readonly filled = new Map<string, number>();
  /** The positions of the scans that have not ended, by cursor. */
  readonly cursors = new Map<string, string>();
  /** If set, collects each key and each query for receivers that the commands look at. */
  trace: Set<string> | undefined;
  /** Undefined unless the caller is at a quota. */
  readonly consumerTest: ConsumerTest | undefined;
  readonly #touched = new Set<string>();
  readonly #writes: Writes;
  /** The current values of the keys that were decoded or written. */
  readonly #values = new Map<string, Value | LongText | undefined>();
  readonly #changed = new Map<string, KeyChange>();
  /** What `reportTtl` has returned for the keys whose stored TTL was unchanged. */
  readonly #reportedTtls = new Map<string, number>();
  /** The latest size that `countComputed` got for each key, and their sum. */
  #computed: Map<string, number> | undefined;
  #computedBytes = 0;

  constructor(host: DraftHost) {
    this.host = host;
    this.consumerTest = host.isAtQuota === true ? new ConsumerTest() : undefined;
    this.#writes = new Writes(host);
  }

  /** Whether `reportTtl` has given time to a key that has none left. */
  get hasReportedOverdue(): boolean {
    return [...this.#reportedTtls.keys()].some((key) => this.#storedTtl(key) === 0);
  }

  /**
   * Returns the stored key of a name, and counts it against the limit. Fails for an invalid name. Throws `too-large`.
   */
  keyOf(name: string): string {
    const key = keyOf(this.database, name);
    checkKeyCount(this.#touched.add(key).size, this.host.keysMax);
    return key;
  }

  /** Reads the keys in one round. */
  prefetch(keys: readonly string[]): void {
    const missing = keys.filter((key) => !this.#values.has(key) && !this.host.reads.has(key));
    if (missing.length > 0) this.host.fetch(missing);
  }

  /** A command may change a collection in place, and must then `save` it. */
  value(name: string): Value | LongText | undefined {
    const key = this.keyOf(name);
    if (!this.#values.has(key)) this.#values.set(key, this.#decode(key));
    return this.#values.get(key);
  }

  /** Fails if the key has another type. */
  get<Type extends ValueType>(name: string, type: Type): Values[Type] | undefined {
    const value = this.value(name);
    if (value !== undefined && typeOf(value) !== type) fail(WRONG_TYPE);
    return (value instanceof LongText ? value.slice() : value) as Values[Type] | undefined;
  }

  /** Like `get` for a string, but it reads no chunk of a long one. */
  text(name: string): string | LongText | undefined {
    const value = this.value(name);
    return value instanceof LongText ? value : this.get(name, 'string');
  }

  /** Whether a blocking command must take the key for absent. */
  isSkipped(name: string, type: ValueType): boolean {
    const value = this.isWoken ? this.value(name) : undefined;
    return value !== undefined && typeOf(value) !== type;
  }

  /** Like `get`, with an empty collection for an absent key. */
  collection<Type extends Collection['type']>(name: string, type: Type): Values[Type] {
    return this.get(name, type) ?? emptyCollection(type);
  }

  has(name: string): boolean {
    const key = this.keyOf(name);
    const stored = this.#values.has(key) ? undefined : this.#stored(key);
    return (stored !== undefined && decodeLink(stored.value) === undefined) || this.value(name) !== undefined;
  }

  /** The remaining milliseconds; Infinity without a TTL. */
  ttlOf(name: string): number {
    const key = this.keyOf(name);
    const ttl = this.#changed.get(key)?.ttl ?? 'keep';
    if (ttl === 'keep') return this.#storedTtl(key);
    return ttl === 'none' ? Infinity : ttl;
  }

  /** The TTL with its Unix time. Both are Infinity without a TTL. */
  deadlineOf(name: string): Deadline {
    const key = this.keyOf(name);
    const { ttl = 'keep', unixMs } = this.#changed.get(key) ?? {};
    const ttlMs = this.ttlOf(name);
    const known = ttl === 'keep' ? this.#storedExpiry(key)?.unixMs : unixMs;
    return { ttlMs, unixMs: known ?? this.host.nowMs + (ttl === 'keep' ? Math.max(1, ttlMs) : ttlMs) };
  }

  /**
   * The TTL for a reply. It is at least 1, because rate limiters take 0 for a missing TTL, and would renew an overdue
   * key with its old count. Writing this number back keeps the stored deadline, which would otherwise move by the time
   * that the commit takes.
   */
  reportTtl(name: string): number {
    const [key, ms] = [this.keyOf(name), Math.max(1, this.ttlOf(name))];
    if ((this.#changed.get(key)?.ttl ?? 'keep') === 'keep') this.#reportedTtls.set(key, ms);
    return ms;
  }

  /** Whether the stored key is still as it was at this version, which is 0 for an absent key. */
  isAt(key: string, version: Version): boolean {
    return (this.#stored(key)?.version ?? 0) === version && !this.#changed.has(key);
  }

  /** A TTL that has run out deletes the key. */
  set(name: string, value: Value | LongText, ttl: Ttl | Deadline): void {
    if (hasRunOut(ttl)) return this.delete(name);
    const key = this.keyOf(name);
    if (typeof value === 'string' || value instanceof LongText) this.host.charge?.(value.length);
    if (this.#values.get(key) !== value && POPPED.includes(typeOf(value)) && !this.filled.has(key))
      this.filled.set(key, this.step);
    this.#values.set(key, value);
    this.#changed.set(key, this.#changeOf(key, true, ttl));
  }

  /** Writes the value, and keeps the TTL. An empty collection is deleted, unless it is a stream. */
  save(name: string, value: Value | LongText): void {
    if (typeof value !== 'string' && value.type !== 'string' && value.type !== 'stream' && sizeOf(value) === 0)
      this.delete(name);
    else this.set(name, value, 'keep');
  }

  /** Counts the memory of a key's next value, which a short command can make large. Throws `too-large`. */
  countComputed(name: string, bytes: number): void {
    const key = this.keyOf(name);
    this.#computed ??= new Map();
    this.#computedBytes += bytes - (this.#computed.get(key) ?? 0);
    this.#computed.set(key, bytes);
    checkResultBytes(this.#computedBytes, this.host.resultBytesMax);
  }

  /** The key must exist. */
  expire(name: string, ttl: Exclude<Ttl, 'keep'> | Deadline): void {
    if (hasRunOut(ttl)) return this.delete(name);
    const key = this.keyOf(name);
    this.#changed.set(key, this.#changeOf(key, this.#changed.get(key)?.isWritten ?? false, ttl));
  }

  delete(name: string): void {
    const key = this.keyOf(name);
    this.#values.set(key, undefined);
    this.#changed.set(key, { isWritten: true, ttl: 'none' });
  }

  publish(kind: ChannelKind, channel: string, message: string): void {
    checkChannel(channel);
    if (message.length > VALUE_BYTES_MAX)
      fail(`ERR a message has ${message.length} bytes, the limit is ${VALUE_BYTES_MAX}; store it, and publish its key`);
    this.#writes.addMessage(kind, channel, message);
  }

  /** Returns the number of subscribers that a message would reach. The commit does not check it. */
  countReceivers(kind: ChannelKind, channel: string): number {
    const query = receiversQuery(kind, channel);
    this.trace?.add(query);
    return Number(this.#readQuery(query)?.value);
  }

  /** Returns the reply of a session command that only reads. The commit does not check it. */
  ask(words: readonly string[]): Reply {
    checkResultBytes(bytesOf(words), this.host.resultBytesMax);
    return JSON.parse(this.#read(queryOf('command', encodeItems(words)))?.value as string) as Reply;
  }

  /** The names that match. The commit does not check them. */
  names(pattern: string): string[] {
    this.keyOf('any');
    const [glob, prefix] = [new Glob(pattern), databasePrefix(this.database)];
    const names = new Set(parseItems(this.#read(queryOf('keys', `${this.database} ${pattern}`))?.value ?? ''));
    for (const key of this.#changed.keys()) {
      const name = key.slice(prefix.length);
      if (prefix === '' ? isHiddenKey(key) : !key.startsWith(prefix)) continue;
      if (!this.has(name)) names.delete(name);
      else if (glob.matches(name)) names.add(name);
    }
    return [...names];
  }

  /** Returns the cursor that continues a scan of the collection at this position. */
  cursorAt(name: string, position: string): string {
    const cursor = cursorOf(this.keyOf(name), position);
    this.cursors.set(cursor, position);
    return cursor;
  }

  /** Returns the position of a scan's cursor; undefined for an unknown cursor, and for one of another key. */
  positionAt(name: string, cursor: string): string | undefined {
    const position = this.cursors.get(cursor) ?? this.#read(queryOf('cursor', cursor))?.value;
    return position !== undefined && cursorOf(this.keyOf(name), position) === cursor ? position : undefined;
  }

  /** Whether the changes may use the slack of a full quota: they are a consumer's, or they make no value larger. */
  mayUseSlack(): boolean {
    if (this.consumerTest === undefined) return false;
    if (this.consumerTest.hasPassed) return true;
    const written = [...this.#changed.keys()].filter((key) => this.#values.get(key) !== undefined);
    // Commands have changed the decoded values in place. The commit need not check what only this draft reads.
    const before = new Draft(this.host);
    before.prefetch(written);
    return written.every((key) => userSizeOf(this.#values.get(key)) <= userSizeOf(before.#decode(key)));
  }

  /** Ends the draft, and returns the changes to commit. Throws `too-large`. */
  changes(): Change[] {
    for (const [key, { isWritten, ttl }] of this.#changed) {
      const value = this.#values.get(key);
      if (isWritten && typeof value === 'string' && needsChunks(value)) this.#freeLongString(key);
      if (isWritten) this.#writes.add(key, value, ttl);
      // Unlike `touch`, `expire` raises the version, so the checks of other transactions notice the new TTL.
      else this.#writes.changes.push({ type: 'expire', key, ttl });
    }
    return this.#writes.finish().map((change) => this.#withUnixTime(change));
  }

  #withUnixTime(change: Change): Change {
    if (change.type === 'delete' || typeof change.ttl !== 'number') return change;
    const unixMs = this.#changed.get(change.key)?.unixMs;
    return unixMs === undefined ? change : extended(change, { unixMs });
  }

  /**
   * Frees the long string that a new one replaces. The sweeper would let the chunks of a hot key pile up for seconds.
   */
  #freeLongString(key: string): void {
    if (decodeLink(this.#stored(key)?.value ?? '')?.type !== 'string') return;
    const replaced = this.#decode(key);
    if (!(replaced instanceof LongText)) return;
    const isRenamed = [...this.#values.values()].some((value) => value instanceof LongText && value.id === replaced.id);
    if (!isRenamed) this.#writes.free(replaced);
  }

  #read(need: string): Stored | undefined {
    if (!this.host.reads.has(need)) this.host.fetch([need]);
    const stored = this.host.reads.get(need);
    this.host.charge?.(stored?.value.length ?? 0);
    return stored;
  }

  #readQuery(query: string): Stored | undefined {
    this.queries.add(query);
    return this.#read(query);
  }

  #stored(key: string): Stored | undefined {
    const stored = this.#read(key);
    this.used.add(key);
    this.trace?.add(key);
    return stored;
  }

  #storedExpiry(key: string): Omit<Stored, 'value' | 'version'> | undefined {
    const stored = this.#stored(key);
    return stored?.expiresInMs === 'unread' ? this.#readQuery(queryOf('ttl', key)) : stored;
  }

  #storedTtl(key: string): number {
    const expiresInMs = this.#storedExpiry(key)?.expiresInMs;
    return typeof expiresInMs === 'number' ? expiresInMs : Infinity;
  }

  /** Returns the key's stored value, decoded. A link without its head counts as absent. */
  #decode(key: string): Value | LongText | undefined {
    const stored = this.#stored(key);
    const link = stored && decodeLink(stored.value);
    if (link === undefined) return stored && this.#writes.openWhole(key, stored.value);
    const head = this.#read(headKeyOf(link.id));
    // The pages can return to this key only with a write of the key itself.
    if (head?.version === FOREIGN_HEAD.version) return undefined;
    this.used.add(headKeyOf(link.id));
    return head && this.#writes.open(link, key, head.value);
  }

  /** Returns the change that gives the key the requested TTL. A TTL that is too long for the cluster never ends. */
  #changeOf(key: string, isWritten: boolean, given: Ttl | Deadline): KeyChange {
    if (given === 'none') return { isWritten, ttl: given };
    if (given === 'keep') {
      const earlier = this.#changed.get(key);
      return { isWritten, ttl: earlier?.ttl ?? given, unixMs: earlier?.unixMs };
    }
    const isRelative = typeof given === 'number';
    const ttl = isRelative ? given : given.ttlMs;
    if (ttl > KEY_TTL_MS_MAX) return { isWritten, ttl: 'none' };
    const isWrittenBack = isRelative && ttl === this.#reportedTtls.get(key);
    if (isWrittenBack) return { isWritten, ttl: 'keep' };
    return { isWritten, ttl, unixMs: isRelative ? this.host.nowMs + ttl : given.unixMs };
  }
}

function hasRunOut(ttl: Ttl | Deadline): boolean {
  if (typeof ttl === 'string') return false;
  return (typeof ttl === 'number' ? ttl : ttl.ttlMs) <= 0;
}
