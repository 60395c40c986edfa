/**
 * Two applications on a secured cluster, and a model of what the cluster should hold for them.
 *
 * State: the model. It is built from what the test writes, never from what the cluster answers.
 */
import { once } from 'node:events';
import { connect } from 'node:tls';
import { expect } from 'vitest';
import type { RedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';

const DATABASES = 16;
const HOUR_MS = 3_600_000;
/** Enough for several pages. */
const LARGE_MEMBERS = 100;
const MEMBER_BYTES = 200;
const QUOTAS = [
  { prefix: 'billing/', keysMax: 5000, bytesMax: 2 ** 26 },
  { prefix: 'shop/', keysMax: 9000, bytesMax: 2 ** 27 },
];

type Type = 'string' | 'list' | 'set' | 'hash' | 'zset' | 'stream';

export interface Entry {
  readonly database: number;
  readonly key: string;
  readonly type: Type;
  /** The strings in the reply to the type's read. */
  readonly words: readonly string[];
  /** Rounded to hours, so the test's own duration does not show. Undefined for a permanent key. */
  readonly ttlHours: number | undefined;
}

interface TypeCommands {
  wordsOf(member: string, index: number): string[];
  write(key: string, words: readonly string[]): Word[][];
  read(key: string): Word[];
}

const TYPES: Record<Type, TypeCommands> = {
  string: {
    wordsOf: (member) => [member],
    write: (key, words) => [['SET', key, ...words]],
    read: (key) => ['GET', key],
  },
  list: {
    wordsOf: (member) => [member],
    write: (key, words) => [['RPUSH', key, ...words]],
    read: (key) => ['LRANGE', key, 0, -1],
  },
  set: {
    wordsOf: (member) => [member],
    write: (key, words) => [['SADD', key, ...words]],
    read: (key) => ['SMEMBERS', key],
  },
  hash: {
    wordsOf: (member, index) => [member, `${index}`],
    write: (key, words) => [['HSET', key, ...words]],
    read: (key) => ['HGETALL', key],
  },
  zset: {
    wordsOf: (member, index) => [member, `${index}`],
    // ZADD takes each score before its member.
    write: (key, words) => [['ZADD', key, ...words.toReversed()]],
    read: (key) => ['ZRANGE', key, 0, -1, 'WITHSCORES'],
  },
  stream: {
    wordsOf: (member, index) => [`${index + 1}-0`, 'event', member],
    write: (key, words) =>
      Array.from({ length: words.length / 3 }, (_, at) => ['XADD', key, ...words.slice(3 * at, 3 * at + 3)]),
    read: (key) => ['XRANGE', key, '-', '+'],
  },
};

/** Keys of every type, small and large, with and without a TTL. Each value contains the edition. */
export function entriesOf(database: number, prefix: string, edition: string): Entry[] {
  const entry = (name: string, type: Type, length: number, ttlHours: number): Entry => {
    const key = prefix + name;
    const members = Array.from({ length }, (_, index) =>
      `${edition}-${database}-${key}-${1000 + index}`.padEnd(MEMBER_BYTES, '.'),
    );
    return {
      database,
      key,
      type,
      words: members.flatMap(TYPES[type].wordsOf),
      ttlHours: ttlHours > 0 ? ttlHours : undefined,
    };
  };
  const strings = Array.from({ length: 30 }, (_, index) => entry(`item-${index}`, 'string', 1, index % 3));
  const collections = (['list', 'set', 'hash', 'zset', 'stream'] as const).flatMap((type, index) => [
    entry(`small-${type}`, type, 3, index % 2),
    entry(`large-${type}`, type, LARGE_MEMBERS, index % 3),
  ]);
  return [...strings, ...collections];
}

const nameOf = ({ database, key }: Pick<Entry, 'database' | 'key'>): string => `${database} ${key}`;
const stringsOf = (reply: string): string[] => reply.split('\r\n').filter((line) => /^[^*$]/.test(line));

export class Tenants {
  /** The cluster that is written and compared, through its first node. */
  servers: RedisCluster;
  shopToken = '';
  #revokedToken = '';
  readonly #model = new Map<string, Entry>();

  private constructor(servers: RedisCluster) {
    this.servers = servers;
  }

  /** Creates the tokens and quotas, and writes the edition `first`. */
  static async create(servers: RedisCluster): Promise<Tenants> {
    const tenants = new Tenants(servers);
    await using admin = await tenants.#admin();
    tenants.shopToken = (await admin.tokens.create({ name: 'shop', role: 'writer', prefixes: ['shop/'] })).token;
    tenants.#revokedToken = (await admin.tokens.create({ name: 'leaked', role: 'writer' })).token;
    await admin.tokens.revoke('leaked');
    for (const { prefix, keysMax, bytesMax } of QUOTAS) {
      await admin.cluster.setQuota(prefix, { keys: keysMax, bytes: bytesMax });
      for (const database of [0, 3]) await tenants.write(entriesOf(database, prefix, 'first'));
    }
    return tenants;
  }

  /** Replaces the keys in the cluster and in the model. */
  async write(entries: readonly Entry[]): Promise<void> {
    await this.#send(entries, ({ key, type, words, ttlHours }) => [
      ['DEL', key],
      ...TYPES[type].write(key, words),
      ...(ttlHours !== undefined ? [['PEXPIRE', key, ttlHours * HOUR_MS]] : []),
    ]);
    this.modelPresent(entries);
  }

  /** Deletes the keys in the cluster and in the model. */
  async delete(entries: readonly Entry[]): Promise<void> {
    await this.#send(entries, ({ key }) => [['DEL', key]]);
    this.modelAbsent(entries);
  }

  modelPresent(entries: readonly Entry[]): void {
    for (const entry of entries) this.#model.set(nameOf(entry), entry);
  }

  modelAbsent(entries: readonly Entry[]): void {
    for (const entry of entries) this.#model.delete(nameOf(entry));
  }

  /** Compares every key of every database, the tokens' rights and the quotas with the model. */
  async expectModel(): Promise<void> {
    const found = await this.#readAll();
    expect(found.map(nameOf).sort()).toEqual([...this.#model.keys()].sort());
    for (const entry of found) expect(entry).toEqual(this.#model.get(nameOf(entry)));

    using redis = await this.#redis(this.shopToken);
    expect(await redis.call('DEL', 'shop/absent')).toBe(':0\r\n');
    expect(await redis.call('GET', 'billing/item-0')).toMatch(/^-NOPERM/);
    expect(await redis.call('AUTH', this.#revokedToken)).toMatch(/^-WRONGPASS/);

    await using admin = await this.#admin();
    const keysUnder = (prefix: string) => found.filter(({ key }) => key.startsWith(prefix)).length;
    const quotas = QUOTAS.map((quota) => ({ ...quota, keys: keysUnder(quota.prefix) }));
    await expect.poll(() => admin.cluster.quotas()).toMatchObject(quotas);
  }

  async #readAll(): Promise<Entry[]> {
    using redis = await this.#redis();
    const entries: Entry[] = [];
    for (let database = 0; database < DATABASES; database += 1) {
      await redis.call('SELECT', database);
      const reads = stringsOf(await redis.call('KEYS', '*')).map(async (key) => {
        const type = (await redis.call('TYPE', key)).slice(1).trim() as Type;
        expect(TYPES, `the type of ${key}`).toHaveProperty([type]);
        const [content = '', ttl = ''] = await redis.pipeline([TYPES[type].read(key), ['PTTL', key]]);
        const ttlHours = ttl === ':-1\r\n' ? undefined : Math.round(Number(ttl.slice(1)) / HOUR_MS);
        return { database, key, type, words: stringsOf(content), ttlHours };
      });
      entries.push(...(await Promise.all(reads)));
    }
    return entries;
  }

  async #send(entries: readonly Entry[], commandsOf: (entry: Entry) => Word[][]): Promise<void> {
    using redis = await this.#redis();
    const replies = await redis.pipeline(
      entries.flatMap((entry) => [['SELECT', entry.database], ...commandsOf(entry)]),
    );
    expect(replies.filter((reply) => !/^[+:$]/.test(reply))).toEqual([]);
  }

  #admin() {
    const { cluster } = this.servers;
    return cluster.connect({
      servers: [cluster.node(0).endpoint],
      tls: { caFile: cluster.security.file('ca.crt') },
      token: cluster.security.adminToken,
      timeoutMs: WAIT_MS_MAX / 2,
    });
  }

  async #redis(token = this.servers.cluster.security.adminToken): Promise<RespClient> {
    const { cluster, ports } = this.servers;
    const socket = connect({ host: HOST, port: ports[0], ca: cluster.security.read('ca.crt') });
    await once(socket, 'secureConnect');
    const redis = new RespClient(socket);
    expect(await redis.call('AUTH', token)).toBe('+OK\r\n');
    return redis;
  }
}
