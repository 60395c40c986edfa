/** The gateway and a real Redis get the same settings and expiring keys, and must send the same events. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient } from '@kvorum/test-support/redis/resp-client';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { RandomCommands } from '../support/random-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const SEEDS = seedsUpTo(completeOr(8, 2));
const SETTING = 'notify-keyspace-events';
const VALUE = `small|${'paged'.repeat(1000)}`;
const WRITES = ['set KEY', 'rpush KEY', 'sadd KEY', 'zadd KEY 1', 'hset KEY f', 'xadd KEY 1-1 f'];
const SETTINGS = ['Ex|xK|KEx|xxEK|E|K|x||q|Exq', '', 'E x', `E ${SETTING} K`];
const SUBSCRIPTIONS = [
  'subscribe __keyevent@0__:expired|__keyevent@11__:expired',
  'subscribe __keyspace@0__:k0|__keyspace@11__:k1|__keyevent@0__:del',
  'psubscribe *|__key*__:*|__keyspace@1?__:k[0-3]|*:expired',
  'ssubscribe __keyevent@0__:expired',
  'psubscribe __key*@5__:*',
];

async function play(server: { open(): Promise<RespClient> }, seed: number): Promise<string[]> {
  using redis = await server.open();
  using subscriber = await server.open();
  const { random } = new RandomCommands(seed);
  const choose = (form: string) => form.split(' ').map((word) => random.pick(word.split('|')));
  const replies: string[] = [];
  const send = async (form: string, client = redis) => replies.push(await client.call(...choose(form.trim())));
  for (const value of [...SETTINGS, ...SETTINGS, 'Ex|Kx|KEx']) {
    await send(`config set ${SETTING} ${value}`);
    await send('config get notify-*');
  }
  await subscriber.call('hello', 2 + (seed % 2));
  for (const form of SUBSCRIPTIONS) await send(form, subscriber);
  for (const [at, write] of [...WRITES, ...WRITES].entries()) {
    await send('select 0|11');
    await send(`${write.replace('KEY', `k${at}`)} ${VALUE}`);
    await send(`pexpire k${at} 5|5|5|0`);
    await expect.poll(() => redis.call('exists', `k${at}`)).toBe(':0\r\n');
  }
  // With one partition, the event of this key follows all others.
  await send('select 5');
  await send('set last 1 px 1');
  const events: string[] = [];
  for (let event = await subscriber.next(); !/last|^closed/.test(event); event = await subscriber.next())
    events.push(event);
  return [...replies, ...events];
}

it.runIf(hasRedisServer()).each(SEEDS)('sends the events that Redis sends, with seed %i', async (seed) => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster);
  await using redis = await startRedisServer();
  const [actual, expected] = await Promise.all([play(gateway, seed), play(redis, seed)]);
  expect(actual).toEqual(expected);
});
