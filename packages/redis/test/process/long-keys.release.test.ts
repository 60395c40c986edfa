/** Keys of 1,024 bytes in databases 1 to 15, compared with a real Redis, and under tokens and quotas. */
import { once } from 'node:events';
import { connect } from 'node:tls';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { ComparableReplies, partsOf } from '../support/comparable-reply.ts';
import { GrowingCollection, SHAPES, TYPES } from '../support/growing-collection.ts';
import { startImportSource } from '../support/import-source.ts';
import { hasRedisServer } from '../support/redis-server.ts';

/** The names differ only at their ends, so that any truncation would merge them. */
const long = (name: string): string => name.padStart(1024, '.');
const ITEMS = Array.from({ length: 20 }, (_, at) => `${at}`.padEnd(1000, 'x')).join(' ');
const eventually = (read: () => Promise<unknown>) => expect.poll(read, { timeout: WAIT_MS_MAX });

/** Parses commands. A word that begins with `@` stands for a long name. */
function commands(text: string): string[][] {
  return text.split(', ').map((line) => line.split(' ').map((word) => (word.startsWith('@') ? long(word) : word)));
}

async function scanAll(redis: RespClient, ...options: string[]): Promise<string[]> {
  const names = new Set<string>();
  let cursor = '0';
  do {
    const [next, page] = partsOf(await redis.call('scan', cursor, ...options))[1];
    for (const name of partsOf(page)[1]) names.add(name);
    cursor = next.split('\r\n')[1];
  } while (cursor !== '0');
  return [...names].sort();
}

describe.skipIf(!hasRedisServer())('with long keys, the gateway replies as redis-server does', () => {
  let source: Awaited<ReturnType<typeof startImportSource>>;
  let gateway: Awaited<ReturnType<typeof serveRedis>>;
  let other: typeof gateway;
  let redis: RespClient;

  beforeAll(async () => {
    source = await startImportSource();
    const cluster = await startTestCluster({ nodes: 1, partitions: 3 });
    gateway = await serveRedis(cluster);
    other = await serveRedis(cluster);
    redis = await gateway.open();
    return () =>
      Promise.all([gateway, other].map((each) => each[Symbol.asyncDispose]())).finally(() => cluster.close());
  }, WAIT_MS_MAX);
  afterAll(() => source[Symbol.asyncDispose]());
  beforeEach(() => expectSame(commands('flushall, select 15')));

  async function expectSame(all: readonly (readonly string[])[]): Promise<void> {
    const repliesOf = async (server: RespClient) => {
      const comparable = new ComparableReplies(true);
      return (await server.pipeline(all)).map((reply, at) => comparable.of(all[at], reply));
    };
    expect(await repliesOf(redis)).toEqual(await repliesOf(source.redis));
  }

  it.each(TYPES)('to a %s that grows into pages and shrinks', async (type) => {
    const lengthen = (word: string) => ([GrowingCollection.KEY, 'moved'].includes(word) ? long(word) : word);
    // The pages of a scan differ.
    const rounds = new GrowingCollection(1, type, SHAPES[0])
      .rounds()
      .filter((round) => !/scan$/i.test(round.commands[0]?.[0]));
    for (const round of rounds) await expectSame(round.commands.map((words) => words.map(lengthen)));
  });

  it.each([
    ['strings', 'set @a 1, incr @a, get @a, mset @b 2 @c 3, mget @a @b @d, del @a @b, del @c, dbsize'],
    ['TTLs', `set @a 1 ex 1000, rpush @l ${ITEMS}, expire @l 2000, rename @l @m, persist @m, persist @a, ttl @a`],
    ['WATCH', 'watch @a, set @a 1, multi, incr @a, exec, watch @a, multi, incr @a, incr @b, exec'],
    ['scripts', "set @a 1, eval return(redis.call('rename',KEYS[1],ARGV[1])) 1 @a @b, get @b"],
    [
      'a move to another database',
      `rpush @l ${ITEMS}, copy @l @l db 0, del @l, select 0, copy @l @l db 1, select 1, lrange @l 0 -1`,
    ],
  ])('to %s', async (_, text) => {
    expect(await source.redis.pipeline(commands(`${text}, flushall, select 15`))).toEqual(
      await redis.pipeline(commands(`${text}, flushall, select 15`)),
    );
  });

  it('after an expiry', async () => {
    await expectSame(commands(`set @kept 1, rpush @l ${ITEMS}, pexpire @l 100, set @a 1 px 100`));
    for (const server of [redis, source.redis]) await eventually(() => server.call('dbsize')).toBe(':1\r\n');
    await expectSame(commands('keys *, llen @l'));
  });

  it.each([
    ['blpop @x @l 0', 'rpush @l a'],
    ['blmove @from @to left right 0', 'rpush @from a'],
    ['bzpopmin @z 0', 'zadd @z 1 a'],
    ['xread block 0 streams @s 0', 'xadd @s 1 a b'],
  ])('to "%s", which another node wakes', async (pop, push) => {
    using blocked = await other.open();
    using watch = vi.spyOn(other.own, 'watch');
    const replies = blocked.pipeline(commands(`select 15, ${pop}`));
    await vi.waitUntil(() => watch.mock.calls.length > 0, WAIT_MS_MAX);
    await Promise.all(watch.mock.results.map(({ value }) => value.ready));
    await expectSame(commands(push));
    expect(await replies).toEqual(await source.redis.pipeline(commands(`select 15, ${pop}`)));
  });

  it('to SCAN, DBSIZE and FLUSHDB over several pages of each partition', async () => {
    const pairs = Array.from({ length: 3600 }, (_, at) => `@${at} 1`).join(' ');
    await expectSame(commands(`mset ${pairs}, copy @0 @0 db 14, rpush @l ${ITEMS}, dbsize`));
    for (const options of commands('count 100, match @1??, type list'))
      expect(await scanAll(redis, ...options)).toEqual(await scanAll(source.redis, ...options));
    expect(await gateway.client.du()).toMatchObject({ keys: 3602 });
    await expectSame(commands('flushdb, dbsize, select 14, keys *'));
  });

  it('after an import from it that stages pages', async () => {
    const items = Array<string>(15).fill('x'.repeat(100_000)).join(' ');
    await source.redis.pipeline(commands(`set @a 1 ex 1000, rpush @l ${items}, rpush @m ${items} end`));
    expect(await source.importInto(gateway.client).done).toMatchObject({ status: 0 });
    await expectSame(commands('get @a, persist @a, lrange @l 0 -1, lrange @m 0 -1'));
  });
});

it("a token's prefix and a quota apply to a long key and its pages", async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 2 });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  await admin.cluster.setQuota('...', { bytes: 30_000 });
  const { token } = await admin.tokens.create({
    name: 'app',
    role: 'writer',
    prefixes: [long('@a1').slice(0, -1)],
    allowOverlap: true,
  });
  const socket = connect({ host: '127.0.0.1', port: ports[0], ca: cluster.security.read('ca.crt') });
  await once(socket, 'secureConnect');
  using redis = new RespClient(socket);
  await redis.pipeline(commands(`auth ${token}, select 1`));
  const call = (line: string) => redis.call(...commands(line)[0]);
  expect(await call(`rpush @a1 ${ITEMS}`)).toBe(':20\r\n');
  expect(await call('keys @a*')).toContain(long('@a1'));
  expect(await call('set @b1 1')).toMatch(/^-NOPERM/);
  await eventually(() => call(`rpush @a1 ${ITEMS}`)).toMatch(/^-OOM/);
});
