/**
 * The scripts that the cluster has seen, by their SHA-1. Each node caches them, and they are stored in hidden keys for
 * the other nodes. If the cluster refuses that write, the script is known at this node only. Libraries send a script
 * again after `NOSCRIPT`.
 *
 * Each caller stores its own copy, so that it can be flushed or displaced without the copies of others. A token
 * that may only read, or that has prefixes, can flush only its own copies.
 *
 * State: the caches, the latest writes, and how much this node has stored since it last trimmed. Invariant: no number
 * of EVALs displaces a loaded script.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { LRUCache } from 'lru-cache';
import type { Script } from '../commands/scripts.ts';
import { shaOf } from '../commands/scripts.ts';
import { ownKeys } from '../data/names.ts';
import { RETRY_MS_MAX } from '../limits.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './cluster/own-cluster.ts';
import { ignoreOutage } from './cluster/own-cluster.ts';

/**
 * How a script became known. Programs rely on a `loaded` script, also inside a MULTI, where a NOSCRIPT cannot be
 * retried. A program that writes its arguments into the source makes any number of `evaluated` ones.
 */
type Kind = 'loaded' | 'evaluated';

interface Stored {
  readonly key: string;
  readonly version: number;
  readonly bytes: number;
}

const KINDS = ['loaded', 'evaluated'] as const;
const SHA_LENGTH = 40;
const ENTRY_BYTES = 1024;
/**
 * The size of the newest scripts that the cluster keeps of each kind. A node trims them whenever it has stored an
 * eighth of that.
 */
const STORED_BYTES_MAX = 16 * 1024 * 1024;
/** The size of a caller's newest scripts that are trimmed last. */
const SHARE_BYTES = STORED_BYTES_MAX / 4;
const EVALUATED_MS = 24 * 60 * 60 * 1000;
/**
 * The time after which a caller's EVAL stores a cached script again, because its copy may have expired or been flushed.
 */
const REWRITE_MS = 60_000;
const WRITTEN_MAX = 4096;
/** The most writes of evaluated scripts in flight. The script of a further EVAL is stored when it is next evaluated. */
const EVALUATED_WRITES_MAX = 4;
/** How long an EVAL waits for its write, which then goes on in the background. */
const EVAL_WAIT_MS = 3000;
const WRITE_OPTIONS = { loaded: { timeoutMs: RETRY_MS_MAX }, evaluated: { timeoutMs: 600_000, ttlMs: EVALUATED_MS } };

const sizeOf = ({ length }: { readonly length: number }): number => ENTRY_BYTES + length;
const prefixOf = (kind: Kind): string => ownKeys.scripts + kind[0];
/**
 * Returns the key of a caller's copy. The caller's id is hashed again, because the hash of its token must not be
 * readable.
 */
const keyOf = (kind: Kind, sha: string, callerId: string): string => prefixOf(kind) + sha + shaOf(callerId);
const shaIn = (key: string): string => key.slice(-2 * SHA_LENGTH, -SHA_LENGTH);
const ownerIn = (key: string): string => key.slice(-SHA_LENGTH);

export class Scripts {
  readonly #cluster: OwnCluster;
  readonly #cached: Readonly<Record<Kind, LRUCache<string, Script>>>;
  readonly #untrimmedBytes = { loaded: Infinity, evaluated: Infinity };
  /** The SHA-1 and the caller of each script that an EVAL has lately stored. */
  readonly #written = new LRUCache<string, true>({ max: WRITTEN_MAX, ttl: REWRITE_MS });
  /** The loaded scripts whose write has timed out, by SHA-1 and caller. */
  readonly #unstored = new Map<string, { readonly sha: string; readonly callerId: string }>();
  #isStoringLate = false;
  #evaluatedWrites = 0;

  constructor(cluster: OwnCluster, bytesMax: number) {
    const options = { maxSize: bytesMax >> 1, sizeCalculation: ({ source }: Script) => sizeOf(source) };
    this.#cluster = cluster;
    this.#cached = { loaded: new LRUCache(options), evaluated: new LRUCache(options) };
  }

  /** Returns a script from this node's cache. A script that is called by its SHA-1 counts as loaded. */
  get(sha: string): Script | undefined {
    const { loaded, evaluated } = this.#cached;
    const known = loaded.get(sha);
    const script = known ?? evaluated.get(sha);
    if (known === undefined && script !== undefined) loaded.set(sha, script);
    return script;
  }

  /**
   * Caches and stores a script. Returns the SHA-1. In an outage the script works at this node, and is stored
   * afterwards.
   */
  async load(source: string, callerId: string): Promise<string> {
    const script = { sha: shaOf(source), source };
    this.#cached.loaded.set(script.sha, script);
    if (await this.#storeLoaded(script, callerId)) return script.sha;
    if (this.#unstored.size === WRITTEN_MAX) throw new KvorumError('busy', 'too many scripts wait to be stored');
    this.#unstored.set(script.sha + callerId, { sha: script.sha, callerId });
    return script.sha;
  }

  /** Stores the scripts that were loaded in an outage. */
  async storeLate(): Promise<void> {
    if (this.#isStoringLate) return;
    this.#isStoringLate = true;
    try {
      for (const [name, { sha, callerId }] of this.#unstored) {
        const script = this.#cached.loaded.peek(sha);
        if (script !== undefined && !(await this.#storeLoaded(script, callerId))) return;
        this.#unstored.delete(name);
      }
    } finally {
      this.#isStoringLate = false;
    }
  }

  #isUnstored(sha: string): boolean {
    return [...this.#unstored.values()].some((each) => each.sha === sha);
  }

  /** Stores a loaded script. Returns false if that has failed and another attempt may succeed. */
  async #storeLoaded(script: Script, callerId: string): Promise<boolean> {
    try {
      await this.#store('loaded', script, callerId);
      return true;
    } catch (cause) {
      if (!(cause instanceof KvorumError)) throw cause;
      return !cause.retryable;
    }
  }

  /** Returns the wait for the write of a script that the caller has not stored lately. */
  onEval(source: string, callerId: string): Promise<void> | undefined {
    const script = { sha: shaOf(source), source };
    const isCached = KINDS.some((kind) => this.#cached[kind].get(script.sha));
    if (!isCached) this.#cached.evaluated.set(script.sha, script);
    const isWritten = isCached && this.#written.has(script.sha + callerId);
    if (isWritten || this.#evaluatedWrites === EVALUATED_WRITES_MAX) return undefined;
    this.#written.set(script.sha + callerId, true);
    this.#evaluatedWrites += 1;
    const write = this.#store('evaluated', script, callerId)
      .catch(ignoreOutage)
      .finally(() => (this.#evaluatedWrites -= 1));
    return Promise.race([write, delay(EVAL_WAIT_MS, undefined, { ref: false })]);
  }

  /**
   * Returns whether the script exists. Asks the cluster, so that it sees another node's load or flush. In an outage,
   * returns undefined unless the script is cached.
   */
  async fetch(sha: string): Promise<boolean | undefined> {
    const found = await this.#read(sha).catch(ignoreOutage);
    if (found === undefined || this.#isUnstored(sha)) return this.get(sha) && true;
    if (found !== false) this.#cached.loaded.set(sha, this.get(sha) ?? found);
    else if (!this.#cached.evaluated.has(sha)) this.#cached.loaded.delete(sha);
    return this.get(sha) !== undefined;
  }

  /** Removes a script that has turned out not to compile. */
  async forget(sha: string, callerId: string): Promise<void> {
    for (const kind of KINDS) this.#cached[kind].delete(sha);
    await this.#cluster.client.delete(toBytes(keyOf('evaluated', sha, callerId)));
  }

  /**
   * Deletes the scripts. `client` has the caller's rights. Unless it may write every key, only the caller's own copies
   * go.
   */
  async flush(client: Client, callerId: string): Promise<void> {
    try {
      await client.deletePrefix(toBytes(ownKeys.scripts));
      for (const kind of KINDS) this.#cached[kind].clear();
    } catch (cause) {
      if (!(cause instanceof KvorumError && cause.code === 'forbidden')) throw cause;
      const owner = shaOf(callerId);
      const own = (await this.#list(ownKeys.scripts)).filter(({ key }) => ownerIn(key) === owner);
      await this.#delete(own);
      for (const { key } of own) for (const kind of KINDS) this.#cached[kind].delete(shaIn(key));
    }
  }

  /** Reads a script from the cluster; false if there is none. */
  async #read(sha: string): Promise<Script | false> {
    if (sha.length !== SHA_LENGTH) return false;
    for (const kind of KINDS)
      for await (const { value } of this.#scan(prefixOf(kind) + sha)) {
        const source = value && fromBytes(value);
        if (source !== undefined && shaOf(source) === sha) return { sha, source };
      }
    return false;
  }

  async #store(kind: Kind, { sha, source }: Script, callerId: string): Promise<void> {
    await this.#cluster.client.put(toBytes(keyOf(kind, sha, callerId)), toBytes(source), WRITE_OPTIONS[kind]);
    this.#untrimmedBytes[kind] += sizeOf(source);
    if (this.#untrimmedBytes[kind] < STORED_BYTES_MAX / 8) return;
    this.#untrimmedBytes[kind] = 0;
    await this.#trim(kind).catch(ignoreOutage);
  }

  /** Deletes the scripts beyond `STORED_BYTES_MAX`. The scripts share a partition, so their versions tell their age. */
  async #trim(kind: Kind): Promise<void> {
    const [withinShare, surplus, held] = [[] as Stored[], [] as Stored[], new Map<string, number>()];
    for (const each of (await this.#list(prefixOf(kind))).sort((a, b) => b.version - a.version)) {
      const heldBytes = (held.get(ownerIn(each.key)) ?? 0) + each.bytes;
      held.set(ownerIn(each.key), heldBytes);
      (heldBytes > SHARE_BYTES ? surplus : withinShare).push(each);
    }
    let bytes = 0;
    const excess = [...withinShare, ...surplus].filter((each) => {
      bytes += each.bytes;
      return bytes > STORED_BYTES_MAX;
    });
    await this.#delete(excess);
  }

  async #list(prefix: string): Promise<Stored[]> {
    const stored: Stored[] = [];
    for await (const { key, version, value = '' } of this.#scan(prefix))
      stored.push({ key: fromBytes(key), version, bytes: sizeOf(value) });
    return stored;
  }

  #scan(prefix: string) {
    return transactionPartsOf(this.#cluster.client).pages.scanTagged(toBytes(prefix));
  }

  async #delete(stored: readonly Stored[]): Promise<void> {
    await Promise.all(stored.map(({ key }) => this.#cluster.client.delete(toBytes(key))));
  }
}
