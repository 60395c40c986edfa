/** Blocking commands on gateways in this process. */
import { unlistedAccount } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { BlockedClients, Place } from '../src/services/blocked-clients.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const other = await serveRedis(cluster);
const producer = await other.open();
const waits = vi.spyOn(Place.prototype, 'wait');
afterAll(async () => {
  waits.mockRestore();
  for (const each of [other, cluster]) await each[Symbol.asyncDispose]();
});

/** Resolves once the command has found nothing, and waits. */
async function block(gateway: typeof other, ...words: Word[]) {
  const waiting = (): number => new Set(waits.mock.contexts).size;
  const [redis, before] = [await gateway.open(), waiting()];
  onTestFinished(() => void redis.socket.destroy());
  const reply = redis.call(...words);
  await expect.poll(waiting, { interval: 1 }).toBe(before + 1);
  return { redis, reply };
}

it.each<[string, (key: string) => Word[], (key: string, n: number) => Word[]]>([
  ['BLPOP', (key) => ['blpop', 'empty', key, 0], (key, n) => ['rpush', key, `element ${n}`]],
  ['BRPOPLPUSH', (key) => ['brpoplpush', key, 'target', 0], (key, n) => ['rpush', key, `element ${n}`]],
  ['BZPOPMIN', (key) => ['bzpopmin', key, 0], (key, n) => ['zadd', key, n, `element ${n}`]],
])('serves one %s for each push, in order of arrival', async (key, pop, push) => {
  await using gateway = await serveRedis(cluster);
  const waiters = [];
  while (waiters.length < 5) waiters.push(await block(gateway, ...pop(key)));
  for (const [n, { reply }] of waiters.entries()) {
    await producer.call(...push(key, n));
    expect(await reply).toContain(`element ${n}`);
  }
  expect(await producer.call('exists', key)).toBe(':0\r\n');
});

it.each<[string, (key: string, n: number) => Word[]]>([
  ['blpop', (key, n) => ['rpush', key, `element ${n}`]],
  ['bzpopmin', (key, n) => ['zadd', key, n, `element ${n}`]],
])('lets no new %s overtake a client that waits', async (pop, push) => {
  await using gateway = await serveRedis(cluster);
  const key = `overtaken by ${pop}`;
  const first = await block(gateway, pop, key, 0);
  // The push wakes nobody before the newcomer has had its chance.
  cluster.partition([gateway.own]);
  onTestFinished(() => cluster.heal());
  await producer.call(...push(key, 1));
  const second = await block(gateway, pop, key, 0);
  cluster.heal();
  expect(await first.reply).toContain('element 1');
  await producer.call(...push(key, 2));
  expect(await second.reply).toContain('element 2');
});

it('answers BLPOP despite an earlier waiter if another key has an element, or the type is wrong', async () => {
  await using gateway = await serveRedis(cluster);
  await block(gateway, 'blpop', 'awaited', 0);
  using redis = await gateway.open();
  await redis.call('rpush', 'filled', 'element');
  expect(await redis.call('blpop', 'awaited', 'filled', 0)).toBe(frame(['filled', 'element']));
  await redis.call('set', 'awaited', 'text');
  expect(await redis.call('blpop', 'awaited', 0)).toMatch(/^-WRONGTYPE/);
});

it.each([
  ['blpop K L 0', 'rpush L element'],
  ['blmpop 0 2 K L left', 'rpush L element'],
  ['bzpopmin K L 0', 'zadd L 1 element'],
  ['bzmpop 0 2 K L min', 'zadd L 1 element'],
  ['xread block 0 streams K L $ $', 'xadd L * field element'],
])('lets `%s` ignore a key that gets another type while it waits', async (line, fill) => {
  onTestFinished(async () => void (await producer.call('del', 'K', 'L')));
  const { reply } = await block(other, ...line.split(' '));
  await producer.pipeline([['set', 'K', 'text'], fill.split(' ')]);
  expect(await reply).toContain('element');
});

it('serves a BZPOPMIN before the next command, although a BLPOP waits for the same key', async () => {
  await using gateway = await serveRedis(cluster);
  await block(gateway, 'blpop', 'either', 0);
  const { reply } = await block(gateway, 'bzpopmin', 'either', 0);
  using redis = await gateway.open();
  // No watch wakes the clients.
  cluster.partition([gateway.own]);
  onTestFinished(() => cluster.heal());
  const replies = await redis.pipeline([
    ['zadd', 'either', 1, 'element'],
    ['del', 'either'],
  ]);
  cluster.heal();
  expect(replies).toEqual([':1\r\n', ':0\r\n']);
  expect(await reply).toContain('element');
});

it.each(['end', 'resetAndDestroy'] as const)('pops nothing for a client that left with %s', async (leave) => {
  await using gateway = await serveRedis(cluster);
  const gone = await block(gateway, 'blpop', leave, 0);
  const next = await block(gateway, 'blpop', leave, 0);
  gone.redis.write(frame(['lpop', leave]));
  gone.redis.socket[leave]();
  await expect.poll(() => gateway.metrics.value('redis_connections')).toBe(1);
  await producer.call('rpush', leave, 'first', 'second');
  expect([await gone.reply, await next.reply]).toEqual(['closed', frame([leave, 'first'])]);
  expect(await producer.call('lrange', leave, 0, -1)).toBe(frame(['second']));
});

it('gives every XREAD with $ the entries that were added after it', async () => {
  await using gateway = await serveRedis(cluster);
  await producer.call('xadd', 'old', '1-1', 'field', 'before');
  const read = () => block(gateway, 'xread', 'block', 0, 'streams', 'absent', 'old', '$', '$');
  const replyOf = (key: string, id: string) =>
    `*1\r\n*2${frame([key]).slice(2)}*1\r\n*2${frame([id]).slice(2)}${frame(['field', 'after'])}`;
  for (const key of ['old', 'absent']) {
    const readers = [await read(), await read()];
    await producer.call('xadd', key, '2-1', 'field', 'after');
    for (const { reply } of readers) expect(await reply).toBe(replyOf(key, '2-1'));
  }
});

it(
  'commits nothing for a hundred blocked clients, and serves them all from one push',
  { tags: 'release' },
  async () => {
    await using gateway = await serveRedis(cluster);
    const commits = () =>
      ['committed', 'conflict'].map((outcome) => gateway.metrics.value('redis_commits_total', { outcome }));
    const elements = Array.from({ length: 100 }, (_, n) => `${n}`);
    const waiters = [];
    while (waiters.length < elements.length) waiters.push(await block(gateway, 'blpop', 'crowd', 0));
    using brief = await gateway.open();
    expect(await brief.call('blpop', 'crowd', 0.05)).toBe('*-1\r\n');
    expect(commits()).toEqual([0, 0]);

    await producer.call('rpush', 'crowd', ...elements);
    expect(await Promise.all(waiters.map(({ reply }) => reply))).toEqual(
      elements.map((each) => frame(['crowd', each])),
    );
  },
);

it('does not block in a MULTI or a script', async () => {
  const replies = await producer.pipeline([
    ['multi'],
    ['blpop', 'empty', 0],
    ['exec'],
    ['eval', "return redis.call('blpop', 'empty', 0)", 0],
  ]);
  expect(replies.slice(2)).toEqual(['*1\r\n*-1\r\n', '$-1\r\n']);
});

it('disconnects its blocked clients without a reply when it shuts down', async () => {
  await using gateway = await serveRedis(cluster);
  const popping = await block(gateway, 'blpop', 'closing', 0);
  const reading = await block(gateway, 'xread', 'block', 0, 'streams', 'closing', '$');
  await gateway.close(3_600_000);
  expect([await popping.reply, await reading.reply]).toEqual(['closed', 'closed']);
});

it('does not evict clients that block on a shared key when another token needs room', async () => {
  const blocked = new BlockedClients(undefined as never, 0);
  const enter = (token: string, keys: string[]) => blocked.enter('list', keys, unlistedAccount([token]));
  const [worker] = [1, 2].map(() => enter('greedy', ['queue']));
  enter(
    'greedy',
    Array.from({ length: 8999 }, (_, at) => `${at}`),
  );
  enter('modest', ['own']);
  worker?.wake();
  expect(await worker?.wait(Infinity)).toBe(true);
});

it('refuses a token at the limit of blocked keys, and evicts its oldest client for another token', async () => {
  const blocked = new BlockedClients(undefined as never, 0);
  const enter = (token: string, name: string) =>
    blocked.enter(
      'list',
      Array.from({ length: 1000 }, (_, at) => `${name}/${at}`),
      unlistedAccount([token]),
    );
  const [oldest] = [...'123456789'].map((name) => enter('greedy', name));
  expect(() => enter('greedy', 'more')).toThrow('block on fewer keys');
  enter('greedy', '9');
  enter('modest', 'own');
  await expect(oldest?.wait(Infinity)).rejects.toThrow('block on fewer keys');
});

it.each([
  ['blpop', 'rpush K a b', 'lpop K'],
  ['bzpopmin', 'zadd K 1 a 2 b', 'zrem K a b'],
  ['blpop', 'multi, rpush other a b, rename other K, exec', 'del K'],
  ['blpop', "eval redis.call('rpush',ARGV[1],'a','b') 0 K", 'lpop K'],
])('serves the clients in %s after `%s` and before `%s`', async (pop, push, take) => {
  const waiters = [await block(other, pop, 'K', 0), await block(other, pop, 'K', 0)];
  const replies = await producer.pipeline(`${push}, ${take}`.split(', ').map((line) => line.split(' ')));
  expect(replies.at(-1)).toMatch(/^(?:\$-1|:0)\r\n$/);
  const popped = await Promise.all(waiters.map(({ reply }) => reply));
  expect(popped.map((reply) => reply.split('\r\n')[4])).toEqual(['a', 'b']);
});

it('gives a pushed element to a pop in the same MULTI, not to a blocked client', async () => {
  const { reply } = await block(other, 'blpop', 'own', 0);
  const lines = [['multi'], ['rpush', 'own', 'first'], ['lpop', 'own'], ['exec'], ['rpush', 'own', 'second']];
  expect((await producer.pipeline(lines))[3]).toContain('first');
  expect(await reply).toContain('second');
});

it('serves two blocked BRPOPLPUSH clients that move an element to another list and back', async () => {
  const waiters = [
    await block(other, 'brpoplpush', 'here', 'there', 0),
    await block(other, 'brpoplpush', 'there', 'here', 0),
  ];
  await producer.call('rpush', 'here', 'x');
  expect(await Promise.all(waiters.map(({ reply }) => reply))).toEqual(['$1\r\nx\r\n', '$1\r\nx\r\n']);
  expect(await producer.call('llen', 'here')).toBe(':1\r\n');
});

it('serves many clients in order, and with few commits', { tags: 'release' }, async () => {
  const elements = Array.from({ length: 30 }, (_, at) => `e${at}`);
  const replies: Promise<string>[] = [];
  while (replies.length < elements.length) replies.push((await block(other, 'blpop', 'crowd', 0)).reply);
  const watch = cluster.client.watch({ key: 'crowd' });
  await watch.ready;
  await producer.call('rpush', 'crowd', ...elements);
  expect((await Promise.all(replies)).map((reply) => reply.split('\r\n')[4])).toEqual(elements);
  let commits = 0;
  for await (const { type } of watch) {
    if (type === 'delete') break;
    commits += 1;
  }
  expect(commits).toBeLessThan(elements.length / 2);
});
