/** `kvorum client import` from a real Redis. */
import { hiddenKinds } from '@kvorum/common/internal';
import type { Atomic } from '@kvorum/client';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { toBytes } from '../../src/resp/reply.ts';
import { Sweeper } from '../../src/services/page-collection/sweeper.ts';
import { fullPassOf } from '../support/collect.ts';
import { startImportSource } from '../support/import-source.ts';
import { hasRedisServer } from '../support/redis-server.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const { client } = cluster;
const gateway = await serveRedis(cluster);
const target = await gateway.open();
afterAll(() => gateway[Symbol.asyncDispose]().finally(() => cluster.close()));

const commands = (text: string): Word[][] => text.split(', ').map((line) => line.split(' '));
const items = (count: number, bytes: number) =>
  Array.from({ length: count }, (_, at) => `${at}\xff`.padEnd(bytes, '.'));

// Otherwise the collections of earlier tests would be retained.
await client.cluster.setHistory({ enabled: false });

async function sweep(): Promise<void> {
  const pass = fullPassOf(client, Sweeper);
  await pass();
  await pass();
}

/** A client that calls `act` after its first transaction. */
async function clientThat(act: () => unknown) {
  const own = await cluster.connect();
  const atomic: Atomic = own.atomic();
  const commit = atomic.commit.bind(atomic);
  atomic.commit = (options) => commit(options).finally(act);
  vi.spyOn(own, 'atomic').mockReturnValueOnce(atomic);
  return own;
}

describe.skipIf(!hasRedisServer())('an import from Redis', () => {
  let source: Awaited<ReturnType<typeof startImportSource>>;
  beforeAll(async () => void (source = await startImportSource()));
  afterAll(() => source[Symbol.asyncDispose]());
  afterEach(() => expectSame(commands('flushall, select 0')));
  afterEach(() => source.redis.call('config', 'resetstat'));
  const run = (...flags: string[]) => source.importInto(client, flags).done;
  const fill = (text: string) => source.redis.pipeline(commands(text));
  const fillLarge = (name: string) => source.redis.call('rpush', name, ...items(15, 100_000));

  async function expectSame(all: Word[][]): Promise<void> {
    expect(await target.pipeline(all)).toEqual(await source.redis.pipeline(all));
  }

  it.each([3, 600])('copies each type with %i elements, which then works as in Redis', async (count) => {
    const members = items(count, 300);
    await fill(
      'set \xff\0 \xfe ex 600, select 3, zadd z inf a -inf b 1e-300 c, xadd e maxlen 0 7-7 a b, hset o b 1 a 2',
    );
    await source.redis.call('set', 'link', `${hiddenKinds.attachment}{0123456789abcdef}redis-2:list`);
    for (const [at, m] of members.entries())
      await fill(`rpush l ${m}, sadd s ${m}, hset h ${m} ${at}, zadd z ${-at / 7} ${m}, xadd x 1-${at} f ${m}`);
    await fill('expire l 600');
    expect((await run('--dry-run')).out).toBe('dry run: 9 keys would be imported from redis\n');
    expect(await run()).toEqual({ status: 0, out: 'OK 9 keys imported from redis\n', err: '' });
    await expectSame(commands('select 0, get \xff\0, expire \xff\0 9 nx, select 3, expire l 9 nx, ttl s, get link'));
    await expectSame([
      ['smismember', 's', ...members],
      ['hmget', 'h', ...members],
      ['zmscore', 'z', ...members],
    ]);
    await expectSame(commands('lpush l a, sadd s a, hset h a b, zadd z -9 a, xdel x 1-1, xadd e 7-* a b, hgetall o'));
    await expectSame(commands('lrange l 0 -1, zrange z 0 -1 withscores, zcount z -50 -3, xrange x 1-2 +, scard s'));
    expect((await run()).out).toBe('OK 0 keys imported from redis, 9 unchanged\n');
    await fill('hset h a c');
    const kept = await run();
    expect([kept.status, kept.err]).toEqual([3, expect.stringContaining('another value: "h" (database 3)')]);
    expect((await run('--overwrite')).status).toBe(0);
    await expectSame(commands('hget h a, llen l'));
  });

  it('names what it leaves out', async () => {
    await fill('set  empty, setrange big 9000000 x, xgroup create x g $ mkstream, select 17, set far 1');
    const { status, out, err } = await run();
    expect([status, out]).toEqual([3, '1 key imported from redis, 3 left out\n']);
    for (const text of [/empty.*""/, /exceeds.*"big"/, /"far" \(database 17/]) expect(err).toMatch(text);
    await expectSame(commands('select 0, xinfo groups x'));
  });

  it('hides a collection from readers and the sweeper during its copy, and names the keys that change', async () => {
    await fillLarge('list');
    await fill('mset a 1 b 1 c 1 d 1');
    const own = await clientThat(async () => {
      await sweep();
      expect(await client.get('list')).toBeUndefined();
      await fill('set a 2, del b, expire c 500, select 1, set new 1, select 0');
    });
    const { status, err } = await source.importInto(own).done;
    expect([status, err]).toEqual([3, expect.stringContaining('not exact: "a", "b", "c", "new" (database 1)\n')]);
    await sweep();
    await expectSame(commands('lrange list 0 -1'));
  });

  it('keeps the old value and no pages after an interruption', async () => {
    await fillLarge('list');
    await client.put('list', 'old');
    const running = source.importInto(await clientThat((): void => void running.stop()), ['--overwrite']);
    expect((await running.done).status).toBe(4);
    await sweep();
    expect(await client.count({ prefix: toBytes(hiddenKinds.attachment) })).toBe(0);
    expect(await target.call('get', 'list')).toBe('$3\r\nold\r\n');
  });

  it('logs in as a user who may only read, and never prints the password', async () => {
    await fill('acl setuser u on >se@#/cret ~* +@read +select -memory, select 5, sadd s 1');
    const as = (login: string) => source.importInto(client, ['--json'], source.url.replace('//', `//${login}@`)).done;
    vi.stubEnv('REDISCLI_AUTH', 'se@#/cret');
    onTestFinished(() => void vi.unstubAllEnvs());
    const runs = [await as('u'), await as('u:se@#/cret'), await as('u:se%40%23%2Fcret'), await as('u:secret')];
    expect(runs.map(({ status }) => status)).toEqual([0, 0, 0, 5]);
    expect(JSON.stringify([runs, await run('redis://:secret@127.0.0.1')])).not.toContain('cret');
    await expectSame(commands('select 5, smembers s'));
  });

  it('keeps to the prefixes of a token, and fits a quota without spare room', async () => {
    const { cluster: secured } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 2 });
    const admin = await secured.connectWith(secured.security.adminToken);
    await admin.cluster.setQuota('own/', { keys: 1, bytes: 1_600_000 });
    const { token } = await admin.tokens.create({ name: 'tenant', role: 'writer', prefixes: ['own/'] });
    const tenant = await secured.connectWith(token);
    await fillLarge('list');
    expect(await source.importInto(tenant).done).toMatchObject({ status: 5 });
    expect(await source.importInto(tenant, ['--prefix', 'own/']).done).toMatchObject({ status: 0, err: '' });
    expect((await source.importInto(tenant, ['--prefix', 'own/2']).done).err).toMatch(/key "list": .*quota/);
  });
});
