/** Pub/sub between gateways in this process. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient, Word } from '@kvorum/test-support/redis/resp-client';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { runsOf } from '@kvorum/test-support/sample';

const MIB = 1024 * 1024;
const skipping = skippableTime();
const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const [near, far] = [await serveRedis(cluster), await serveRedis(cluster)];
afterAll(async () => {
  for (const each of [near, far, cluster]) await each[Symbol.asyncDispose]();
});

async function subscriberAt(gateway: typeof near, command: string, name: string): Promise<RespClient> {
  const redis = await gateway.open();
  expect(await redis.call(command, name)).toBe(`*3${frame([command, name]).slice(2)}:1\r\n`);
  return redis;
}

async function countOf(redis: RespClient, channel: string): Promise<number> {
  return Number(/:(\d+)\r\n$/.exec(await redis.call('pubsub', 'numsub', channel))?.[1]);
}

it.each(['in one pipeline', 'one by one'])(
  'keeps the order of messages across channels, MULTIs and scripts that are sent %s',
  async (how) => {
    using subscriber = await subscriberAt(far, 'psubscribe', 'order.*');
    using redis = await near.open();
    const expected: string[] = [];
    const message = (channel: string): Word[] => {
      expected.push(frame(['pmessage', 'order.*', channel, expected.length]));
      return [channel, expected.length - 1];
    };
    const publish = (channel: string): Word[] => ['publish', ...message(channel)];
    const script = `redis.call('publish', ARGV[1], ARGV[2]) redis.call('incr', KEYS[1])
      redis.call('publish', ARGV[3], ARGV[4])`;
    const commands = Array.from({ length: runsOf(60) }, (_, round): Word[][] => [
      publish('order.z'),
      ...[['multi'], publish('order.b'), ['incr', `key ${round}`], publish('order.a'), publish('order.a'), ['exec']],
      publish('order.y'),
      ['eval', script, 1, `key ${round + 1}`, ...message('order.d'), ...message('order.c')],
    ]).flat();
    if (how === 'in one pipeline') await redis.pipeline(commands);
    else for (const words of commands) await redis.call(...words);
    expect(await Promise.all(expected.map(() => subscriber.next()))).toEqual(expected);
  },
);

it('keeps shard channels apart from channels and patterns, and their messages in order with the others', async () => {
  using subscriber = await subscriberAt(far, 'ssubscribe', 'apart');
  using redis = await near.open();
  expect(await subscriber.call('psubscribe', 'apart*')).toMatch(/:1\r\n$/);
  expect(await countOf(redis, 'apart')).toBe(0);
  expect(await redis.call('pubsub', 'shardchannels')).toBe(frame(['apart']));
  const script = "return redis.call('spublish', 'apart', 3)";
  const commands = [['multi'], ['spublish', 'apart', 1], ['publish', 'apart', 2], ['eval', script, 0], ['exec']];
  expect((await redis.pipeline(commands)).at(-1)).toBe('*3\r\n:1\r\n:1\r\n:1\r\n');
  expect(await subscriber.next()).toBe(frame(['smessage', 'apart', 1]));
  expect(await subscriber.next()).toBe(frame(['pmessage', 'apart*', 'apart', 2]));
  expect(await subscriber.next()).toBe(frame(['smessage', 'apart', 3]));
});

it('publishes nothing from a MULTI whose WATCH fails', async () => {
  using subscriber = await subscriberAt(far, 'subscribe', 'watched');
  using redis = await near.open();
  const publish = async (text: string) =>
    (await redis.pipeline([['multi'], ['publish', 'watched', text], ['exec']])).at(-1);
  await redis.call('watch', 'guard');
  await cluster.client.put('guard', 'changed');
  expect(await publish('dropped')).toBe('*-1\r\n');
  await redis.call('watch', 'guard');
  expect(await publish('sent')).toBe('*1\r\n:1\r\n');
  expect(await subscriber.next()).toBe(frame(['message', 'watched', 'sent']));
});

it('delivers exactly the messages between SUBSCRIBE and UNSUBSCRIBE', async () => {
  using subscriber = await subscriberAt(far, 'subscribe', 'stays');
  using redis = await near.open();
  for (let round = 0; round < runsOf(20); round += 1) {
    expect(await redis.call('publish', 'brief', 'outside')).toBe(':0\r\n');
    expect(await subscriber.call('subscribe', 'brief')).toMatch(/\nsubscribe\r.*:2\r\n$/s);
    expect(await redis.call('publish', 'brief', round)).toBe(':1\r\n');
    expect(await subscriber.call('unsubscribe', 'brief')).toBe(frame(['message', 'brief', round]));
    expect(await subscriber.next()).toMatch(/\nunsubscribe\r.*:1\r\n$/s);
  }
});

it('counts the subscribers of all gateways, and forgets those that are gone or cut off', async () => {
  await using lost = await serveRedis(cluster);
  using redis = await near.open();
  using stays = await subscriberAt(near, 'subscribe', 'counted');
  using leaves = await subscriberAt(far, 'subscribe', 'counted');
  using cutOff = await subscriberAt(lost, 'subscribe', 'counted');
  expect(await countOf(redis, 'counted')).toBe(3);
  leaves.socket.destroy();
  await expect.poll(() => countOf(redis, 'counted')).toBe(2);

  cluster.partition([lost.own]);
  await skipping(expect.poll(() => countOf(redis, 'counted')).toBe(1));
  expect(await redis.call('publish', 'counted', 'meanwhile')).toBe(':1\r\n');
  cluster.heal();
  for (const each of [stays, cutOff]) expect(await each.next()).toBe(frame(['message', 'counted', 'meanwhile']));
  await expect.poll(() => countOf(redis, 'counted')).toBe(2);
});

it('closes a subscriber that never reads, and serves the others', { tags: 'release' }, async () => {
  await using gateway = await serveRedis(cluster, { redisBufferedBytesMax: 5 * MIB });
  using stalled = await subscriberAt(gateway, 'subscribe', 'flood');
  using reading = await subscriberAt(gateway, 'subscribe', 'flood');
  using redis = await near.open();
  stalled.socket.pause();
  const text = 'x'.repeat(MIB / 8);
  let reply = '';
  for (let sent = 0; sent < 1000 && reply !== ':1\r\n'; sent += 1) {
    reply = await redis.call('publish', 'flood', text + sent);
    expect((await reading.next()) === frame(['message', 'flood', text + sent])).toBe(true);
  }
  expect(reply).toBe(':1\r\n');
  expect(gateway.metrics.value('redis_connections_closed_total', { reason: 'stalled' })).toBe(1);
  stalled.socket.resume();
  await stalled.closed;
});

it(
  'evicts a subscriber of the token with the most patterns when another token finds the table full',
  { tags: 'release' },
  async () => {
    await using gateway = await serveRedis(cluster);
    const pattern = (name: string | number): string => `*${name}`.padEnd(1008, '.');
    const subscribe = async (token: string, names: (string | number)[]) => {
      const redis = await gateway.openAs(token);
      onTestFinished(() => void redis.socket.destroy());
      const replies = await redis.pipeline(names.map((name) => ['psubscribe', pattern(name)]));
      return { redis, taken: replies.filter((reply) => reply.startsWith('*3')).length };
    };
    // The table takes 64 of these. The pool has more subscriptions than that, but only one pattern.
    const pool = await Promise.all(Array.from({ length: 70 }, () => subscribe('pool', ['common'])));
    const small = await subscribe('greedy', ['small']);
    const large = await subscribe('greedy', [...Array(63).keys()]);
    expect([large.taken, gateway.refused]).toEqual([62, ['greedy watches']]);

    expect((await subscribe('modest', ['modest'])).taken).toBe(1);
    expect(await large.redis.next()).toBe('closed');
    expect(gateway.refused).toEqual(['greedy watches', 'greedy watches']);
    for (const { redis } of [small, ...pool]) expect(await redis.call('ping')).toBe(frame(['pong', '']));
  },
);

it('disconnects its subscribers when it shuts down, and withdraws their counts', async () => {
  await using gateway = await serveRedis(cluster);
  using subscriber = await subscriberAt(gateway, 'subscribe', 'closing');
  using redis = await near.open();
  expect(await countOf(redis, 'closing')).toBe(1);
  await gateway.close(3_600_000);
  expect(await subscriber.next()).toBe('closed');
  await expect.poll(() => countOf(redis, 'closing')).toBe(0);
});
