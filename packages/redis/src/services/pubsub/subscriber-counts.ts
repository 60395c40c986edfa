/**
 * The number of subscribers of each channel and pattern in the cluster. A node stores its own in a few tables, under a
 * lease, so those of a dead node disappear. The channels are spread over the tables by a hash, and the patterns have
 * one table. Shard channels have tables of their own.
 *
 * A full table is shared out like any resource of a node: the largest holder loses subscribers to a claimant that holds
 * less.
 *
 * Sentinel clients stay subscribed while the cluster is idle, and renewing a lease is a write. So their counts travel
 * in the node's directory instead.
 *
 * State: this node's tables, those that have changed since they were written, and the lease.
 */
import type { Lease } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import { groupOfKey, keyHash } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';
import { LRUCache } from 'lru-cache';
import { Glob, matches } from '../../data/glob.ts';
import { encodeItems, parseItems } from '../../data/items.ts';
import type { ChannelKind } from '../../data/names.ts';
import { ownKeys, parseReceiversQuery } from '../../data/names.ts';
import { randomText } from '../../data/random-text.ts';
import { inPairs } from '../../resp/encode-reply.ts';
import { fail, fromBytes, toBytes } from '../../resp/reply.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import { ignoreOutage } from '../cluster/own-cluster.ts';
import type { SubscriptionKind } from './sentinel-channels.ts';
import { sentinelSubscriptions } from './sentinel-channels.ts';

/** The tables of all nodes added up, as one request has read them. */
export type Tables = Map<string, Promise<ReadonlyMap<string, number>>>;

export interface Claimant {
  readonly account: ClientAccount | undefined;
  /** Disconnects the subscriber. Removes all its names before it returns. */
  evict(reason: 'memory'): void;
}

interface Table {
  readonly counts: Map<string, number>;
  readonly claims: Map<Claimant, Set<string>>;
  bytes: number;
}

const CHANNEL_TABLES = 64;
const PATTERNS = 'p';
const TABLE_PREFIXES = { channel: '', shard: 's' };
const TABLE_BYTES_MAX = 512 * 1024;
const LEASE_MS = 5000;

export class SubscriberCounts {
  /** The id that tells this process from others. */
  readonly id = randomText(12);
  readonly #cluster: OwnCluster;
  readonly #own = new Map<string, Table>();
  readonly #changed = new Set<string>();
  readonly #globs = new LRUCache<string, Glob>({
    maxSize: TABLE_BYTES_MAX,
    sizeCalculation: (_, pattern) => weightOf('pattern', pattern),
    memoMethod: (pattern) => new Glob(pattern),
  });
  #lease: Lease | undefined;
  #unstored: readonly number[] = sentinelSubscriptions.map(() => 0);

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  /** Whether `write` has something to do. */
  get isStale(): boolean {
    return this.#changed.size > 0 || (this.#own.size > 0 && this.#lease?.signal.aborted !== false);
  }

  /**
   * Counts the claimant's subscriptions. Fails, and adds nothing, if a table is full and the claimant has its share.
   */
  add(claimant: Claimant, kind: SubscriptionKind, names: readonly string[]): void {
    for (const name of names) this.#change(claimant, kind, name, 1);
    if (names.every((name) => makeRoom(this.#own.get(tableOf(kind, name)) as Table, kind, claimant))) return;
    this.remove(claimant, kind, names);
    claimant.account?.onRefused('watches');
    const what = kind === 'pattern' ? 'patterns' : 'channels';
    fail(`ERR this node has too many subscribed ${what}; unsubscribe from some, or use another node`);
  }

  remove(claimant: Claimant, kind: SubscriptionKind, names: Iterable<string>): void {
    for (const name of names) this.#change(claimant, kind, name, -1);
  }

  /** Changes the count of one of Sentinel's subscriptions, without a write. */
  changeUnstored(kind: SubscriptionKind, name: string, delta: number): void {
    const at = sentinelSubscriptions.findIndex((each) => each.kind === kind && each.name === name);
    this.#unstored = this.#unstored.with(at, (this.#unstored[at] as number) + delta);
    this.#cluster.directory?.setSubscribers(this.#unstored);
  }

  /** Writes the changed tables, the last of them in one transaction with the event. Only one call may be in flight. */
  async write(event: { readonly key: string; readonly value: string }): Promise<void> {
    const { client } = this.#cluster;
    const names = [...(this.#lease?.signal.aborted === false ? this.#changed : this.#own.keys())];
    if (this.#lease?.signal.aborted !== false) this.#lease = await this.#grantLease();
    for (const name of names) this.#changed.delete(name);
    try {
      let [atomic, bytes] = [client.atomic(), 0];
      for (const name of names) {
        const [key, table] = [toBytes(ownKeys.subscribers + name + '/' + this.id), this.#own.get(name)];
        if (table === undefined) atomic.delete(key);
        else atomic.put(key, toBytes(encodeItems([...table.counts].flat().map(String))), { lease: this.#lease });
        bytes += table?.bytes ?? 0;
        if (bytes < TABLE_BYTES_MAX) continue;
        await atomic.commit();
        [atomic, bytes] = [client.atomic(), 0];
      }
      await atomic.put(toBytes(event.key), toBytes(event.value)).commit();
    } catch (error) {
      for (const name of names) this.#changed.add(name);
      throw error;
    }
  }

  /** Revokes the lease, which deletes the stored tables. To be called when the node has no subscriber left. */
  release(): void {
    this.#lease?.revoke().catch(ignoreOutage);
    this.#lease = undefined;
    this.#changed.clear();
  }

  async subscribersOf(kind: ChannelKind, channel: string, tables: Tables): Promise<number> {
    return (await this.#read(tableOf(kind, channel), tables)).get(channel) ?? 0;
  }

  /** Answers a `receiversQuery`: the subscribers of the channel, and of the patterns that match an ordinary one. */
  async receiversOf(argument: string, tables: Tables): Promise<number> {
    const { kind, channel } = parseReceiversQuery(argument);
    if (kind === 'shard') return this.subscribersOf(kind, channel, tables);
    const [count, patterns] = await Promise.all([
      this.subscribersOf('channel', channel, tables),
      this.#read(PATTERNS, tables),
    ]);
    return [...patterns].reduce(
      (sum, [pattern, more]) => sum + (matches(this.#globs.memo(pattern), channel) ? more : 0),
      count,
    );
  }

  async *namesOf(kind: SubscriptionKind): AsyncGenerator<string, void, undefined> {
    const names =
      kind === 'pattern' ? [PATTERNS] : Array.from({ length: CHANNEL_TABLES }, (_, at) => TABLE_PREFIXES[kind] + at);
    for (const name of names) yield* (await this.#read(name, new Map())).keys();
  }

  /** A lease whose home is the partition of the tables takes one request to renew, and needs no other partition. */
  async #grantLease(): Promise<Lease> {
    const { client } = this.#cluster;
    const home = groupOfKey(client.layout ?? (await client.ready()), toBytes(ownKeys.subscribers));
    return transactionPartsOf(client).leaseIn(home, LEASE_MS);
  }

  #change(claimant: Claimant, kind: SubscriptionKind, name: string, delta: number): void {
    const tableName = tableOf(kind, name);
    const table: Table = this.#own.get(tableName) ?? { counts: new Map(), claims: new Map(), bytes: 0 };
    const claimed = table.claims.get(claimant) ?? new Set();
    if (delta > 0) table.claims.set(claimant, claimed.add(name));
    else if (claimed.delete(name) && claimed.size === 0) table.claims.delete(claimant);
    const before = table.counts.get(name) ?? 0;
    if (before + delta === 0) table.counts.delete(name);
    else table.counts.set(name, before + delta);
    if (before === 0 || before + delta === 0) table.bytes += delta * weightOf(kind, name);
    if (table.counts.size === 0) this.#own.delete(tableName);
    else this.#own.set(tableName, table);
    this.#changed.add(tableName);
  }

  #unstoredIn(table: string): Map<string, number> {
    const sums = new Map<string, number>();
    const others = this.#cluster.directory?.others ?? [];
    sentinelSubscriptions.forEach(({ kind, name }, at) => {
      const count = others.reduce((sum, { subscribers }) => sum + (subscribers[at] ?? 0), this.#unstored[at] ?? 0);
      if (count > 0 && tableOf(kind, name) === table) sums.set(name, count);
    });
    return sums;
  }

  #read(name: string, tables: Tables): Promise<ReadonlyMap<string, number>> {
    const read = async (): Promise<Map<string, number>> => {
      const sums = this.#unstoredIn(name);
      const prefix = toBytes(`${ownKeys.subscribers}${name}/`);
      for await (const { value } of transactionPartsOf(this.#cluster.client).pages.scanTagged(prefix))
        for (const [each, count] of inPairs((value && parseItems(fromBytes(value))) ?? []))
          sums.set(each, (sums.get(each) ?? 0) + Number(count));
      return sums;
    };
    const table = tables.get(name) ?? read();
    tables.set(name, table);
    return table;
  }
}

/**
 * Evicts subscribers of the largest holder from a full table. Returns whether the table is within its limit. The
 * subscribers of a name divide its weight among them.
 */
function makeRoom(table: Table, kind: SubscriptionKind, claimant: Claimant): boolean {
  const holderOf = ({ account }: Claimant) => account?.holder ?? [''];
  while (table.bytes > TABLE_BYTES_MAX) {
    const claims = Array.from(table.claims, ([each, names]) => {
      let bytes = 0;
      for (const name of names) bytes += weightOf(kind, name) / (table.counts.get(name) as number);
      return { each, bytes };
    }).sort((a, b) => b.bytes - a.bytes);
    const yielding = Holdings.of(claims, ({ each, bytes }) => [holderOf(each), bytes]).yielding(holderOf(claimant), 0);
    if (yielding.size === 0) return false;
    for (const { each } of yielding) {
      if (table.bytes <= TABLE_BYTES_MAX) break;
      each.account?.onRefused('watches');
      each.evict('memory');
    }
  }
  return true;
}

/**
 * Returns what a name counts against its table's limit. Every message is matched with every pattern, so a node takes
 * far fewer of those.
 */
function weightOf(kind: SubscriptionKind, { length }: string): number {
  return kind === 'pattern' ? 128 + 8 * length : 16 + length;
}

function tableOf(kind: SubscriptionKind, name: string): string {
  if (kind === 'pattern') return PATTERNS;
  return TABLE_PREFIXES[kind] + (keyHash({ routing: 'key' }, toBytes(name)) % CHANNEL_TABLES);
}
