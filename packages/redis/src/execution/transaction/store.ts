/**
 * The cluster as the gateway's transactions use it, with one caller's rights. State: the keys that have had conflicts,
 * and those that its scripts have used.
 */
import type { Client } from '@kvorum/client';
import type { KeyStep, RecordRead, Reservation, TransactionParts } from '@kvorum/client/internal';
import { forEachInSlices, Gate, transactionPartsOf } from '@kvorum/client/internal';
import type { Committed, Expiry, TransactionOperation, Version } from '@kvorum/common';
import { KEEP_EXPIRY, KvorumError, NO_EXPIRY } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { checkInvariant } from '@kvorum/common/internal';
import { LRUCache } from 'lru-cache';
import type { Change, Reads, Ttl } from '../../data/draft-host.ts';
import { Glob, matches, TOO_SLOW } from '../../data/glob.ts';
import { encodeItems } from '../../data/items.ts';
import { databasePrefix, isHiddenKey } from '../../data/names.ts';
import { ARGUMENT_BYTES, KEY_BYTES_MAX, LISTING_BYTES } from '../../limits.ts';
import type { Reply } from '../../resp/reply.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import type { Services } from '../../services/services.ts';
import type { DirectReads } from './direct-reads.ts';
import { inSessionOf } from './direct-reads.ts';
import { HotKeys } from './hot-keys.ts';
import { RepeatedQueries } from './repeated-queries.ts';
import type { Hold, ReadBudget } from './read-budget.ts';

/** The approximate memory of a read, excluding its value. */
export const READ_BYTES = 256;
const LOCKED_KEYS_MAX = 1024;
/**
 * How long scripts keep using the script lock after a conflict. The period is long, because a gateway that stops using
 * the lock makes the others conflict.
 */
const LOCKING_MS = 600_000;
const LOCKS_MAX = 64;
const LISTINGS_MAX = 8;
/** How long a caller counts as being at a quota after a refusal. */
const AT_QUOTA_MS = 10_000;

/** Runs a session command for a script, with the rights of the client. */
export type CommandAnswerer = (client: Client, words: readonly string[]) => Promise<Reply>;

export class Store {
  readonly client: Client;
  readonly account: ClientAccount;
  readonly budget: ReadBudget;
  readonly parts: TransactionParts;
  readonly services: Services;
  readonly answerCommand: CommandAnswerer;
  readonly directReads: DirectReads | undefined;
  /**
   * The gates of the commands that read many keys. The nodes cannot tell this caller's connections apart, so the
   * connections wait for slots here.
   */
  readonly listings = {
    dbsize: new Gate(LISTINGS_MAX, 'DBSIZE commands'),
    keys: new Gate(LISTINGS_MAX, 'KEYS commands'),
    scan: new Gate(LISTINGS_MAX, 'SCAN commands'),
  };
  readonly hotKeys = new HotKeys();
  readonly repeatedQueries = new RepeatedQueries();
  /** The keys whose scripts take the script lock. */
  readonly lockedKeys = new LRUCache<string, true>({ max: LOCKED_KEYS_MAX, ttl: LOCKING_MS });
  /** `ScriptLock.lastPages`, by lock. */
  readonly lockedPages = new LRUCache<string, readonly string[]>({ max: LOCKS_MAX });
  #quotaRefusalMs = -Infinity;

  constructor(
    client: Client,
    account: ClientAccount,
    budget: ReadBudget,
    services: Services,
    answerCommand: CommandAnswerer,
    directReads?: DirectReads,
  ) {
    this.answerCommand = answerCommand;
    this.services = services;
    this.account = account;
    this.budget = budget;
    this.client = client;
    this.parts = transactionPartsOf(client);
    this.directReads = directReads && inSessionOf(this.parts, directReads);
  }

  /** Whether a quota has lately refused one of the caller's transactions. */
  get isAtQuota(): boolean {
    return performance.now() - this.#quotaRefusalMs < AT_QUOTA_MS;
  }

  noteQuotaRefusal(): void {
    this.#quotaRefusalMs = performance.now();
  }

  /** Reads each key at some time during the call. Rejects with `too-large`. */
  read(keys: readonly string[], hold: Hold, withTtl = false): Promise<RecordRead[]> {
    return this.#read(keys.map(toBytes), withTtl, hold);
  }

  /** Reads all keys at one instant. If given, `earlier` holds a read of each key, which saves one round of reads. */
  snapshot(
    keys: readonly string[],
    earlier: RecordRead[] | undefined,
    withTtl: boolean,
    hold: Hold,
    mayPause: boolean,
  ): Promise<RecordRead[]> {
    let rounds = 0;
    const readAll = (roundKeys: readonly Uint8Array[]): Promise<RecordRead[]> => {
      rounds += 1;
      if (rounds === 1 && earlier !== undefined) return Promise.resolve(earlier);
      return this.#read(roundKeys, withTtl, hold);
    };
    return this.parts.snapshot(keys.map(toBytes), readAll, { withTtl, mayPause });
  }

  /** Answers the query for the names that match a pattern. Its argument is a database and the pattern. */
  async list(argument: string, hold: Hold): Promise<string> {
    const database = parseInt(argument);
    const glob = new Glob(argument.slice(argument.indexOf(' ') + 1));
    const names: string[] = [];
    let bytes = 0;
    hold(LISTING_BYTES);
    const prefix = listedPrefix(database, glob);
    for await (const { key } of this.client.keys({ prefix })) {
      const name = fromBytes(key).slice(databasePrefix(database).length);
      const isMatch = matches(glob, name);
      if (isMatch === undefined) throw new KvorumError('bad-request', TOO_SLOW);
      if (!isMatch) continue;
      bytes += ARGUMENT_BYTES + name.length;
      hold(bytes);
      names.push(name);
    }
    return encodeItems(names);
  }

  /**
   * Commits the changes if the checks hold. Returns the keys that do not have these versions, or all of them if the
   * commit has yielded. If any key is returned, nothing was written.
   */
  async commit(
    versions: readonly (readonly [string, Version])[],
    changes: readonly Change[],
    reservation: Reservation,
    onCommitted?: (committed: Committed) => void,
    mayYield = false,
  ): Promise<string[]> {
    const checks = versions.map(([key, version]) => ({ type: 'version', key: toBytes(key), version }) as const);
    const operations = changes.map(operationOf);
    const verdict = await this.parts.commit(checks, operations, reservation, mayYield && versions.length > 0);
    if (verdict.type === 'committed') {
      onCommitted?.(verdict);
      return [];
    }
    // The caller takes a commit without changed keys as applied.
    checkInvariant(versions.length > 0, 'a commit without checks has no conflict');
    const hasYielded = verdict.failed.length === 0;
    if (hasYielded) return versions.map(([key]) => key);
    return verdict.failed.map(({ index }) => versions[index]?.[0] as string);
  }

  /** Like `commit`, in the multi-part form. It may return only some of the keys that have changed. */
  async commitLarge(used: readonly string[], reads: Reads, changes: readonly Change[]): Promise<string[]> {
    const unwritten = new Set<string>();
    const written: KeyStep[] = [];
    const versionOf = (key: string): Version => reads.get(key)?.version ?? 0;
    await forEachInSlices(used, (key) => {
      unwritten.add(key);
    });
    await forEachInSlices(changes, (change) => {
      const operation = operationOf(change);
      const wasUsed = unwritten.delete(change.key);
      const version = wasUsed ? versionOf(change.key) : undefined;
      written.push({ key: operation.key, version, operation });
    });
    // Written keys are locked last, because a written key blocks its readers, and a message blocks all later messages.
    function* steps(): Iterable<KeyStep> {
      for (const key of unwritten) yield { key: toBytes(key), version: versionOf(key) };
      yield* written;
    }
    const { changed } = await this.parts.commitLarge(steps());
    return Array.from(changed.keys(), ({ key }) => fromBytes(key));
  }

  async #read(keys: readonly Uint8Array[], withTtl: boolean, hold: Hold): Promise<RecordRead[]> {
    const reads: RecordRead[] = [];
    let bytes = 0;
    const charge = (read: RecordRead): RecordRead => {
      bytes += READ_BYTES + (read.found?.value.length ?? 0);
      hold(bytes);
      return read;
    };
    await this.budget.readInRounds(keys, async (round) => {
      const pending = round.map((key) => this.parts.read(key, withTtl).then(charge));
      const roundReads = await Promise.all(pending);
      reads.push(...roundReads);
    });
    return reads;
  }
}

/**
 * Returns the prefix to list for a pattern. A token that is limited to prefixes may use the patterns that begin with
 * one. No name of database 0 is hidden.
 */
export function listedPrefix(database: number, { prefix }: Glob): Buffer {
  if (database === 0 && isHiddenKey(prefix)) return toBytes(prefix.slice(0, 1));
  return toBytes(databasePrefix(database) + prefix.slice(0, KEY_BYTES_MAX));
}

export function operationOf(change: Change): TransactionOperation {
  const key = toBytes(change.key);
  if (change.type === 'delete') return { type: 'delete', key };
  const expiry = expiryOf(change.ttl, change.unixMs);
  return change.type === 'put'
    ? { type: 'put', key, value: toBytes(change.value), expiry }
    : { type: change.type, key, expiry };
}

function expiryOf(ttl: Ttl, unixMs: number | undefined): Expiry {
  if (ttl === 'none') return NO_EXPIRY;
  if (ttl === 'keep') return KEEP_EXPIRY;
  return unixMs === undefined ? { type: 'ttl', ttlMs: ttl } : { type: 'unix-deadline', ttlMs: ttl, unixMs };
}
