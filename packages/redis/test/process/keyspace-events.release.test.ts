/**
 * The keyspace event `expired` on real servers: under load and kills, with tokens, and through restarts and restores.
 */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connect } from 'node:tls';
import type { Client } from '@kvorum/client';
import { expect, it } from 'vitest';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { frame, RespClient } from '@kvorum/test-support/redis/resp-client';
import { completeOr } from '@kvorum/test-support/sample';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { databasePrefix } from '../../src/data/names.ts';
import { toBytes } from '../../src/resp/reply.ts';

const SETTING = 'notify-keyspace-events';
const EXPIRED = '__keyevent@0__:expired';
const LONG = { timeout: 5 * WAIT_MS_MAX };

async function subscribe(bench: Bench, port: number) {
  const redis = ioredisAt({ bench, port });
  const keys: string[] = [];
  await redis.on('pmessage', (_pattern, _channel, key) => keys.push(key)).psubscribe('__keyevent@*__:expired');
  const reach = async (count: number): Promise<void> => {
    await until(`${count} events`, 3 * WAIT_MS_MAX, () => keys.length >= count || redis.status === 'end');
    expect(redis.status).toBe('ready');
  };
  return { keys, reach };
}

/** Writes keys that expire together. Database 3 has no history from which a watch could catch up. */
async function fill(client: Client, count: number, inMs: number): Promise<void> {
  const deadlineMs = Date.now() + inMs;
  for (let first = 0; first < count; first += 2000) {
    const options = { ttlMs: Math.max(100, deadlineMs - Date.now()), timeoutMs: WAIT_MS_MAX };
    const keys = Array.from({ length: 2000 }, (_, at) => toBytes(`${databasePrefix(3)}key:${first + at}`));
    await Promise.all(keys.map((key) => client.put(key, '1', options)));
  }
}

it('announces each key once, beside a greedy writer and writes of overdue keys', LONG, async () => {
  const [count, inMs] = completeOr([100_000, 30_000], [30_000, 10_000]);
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, 3, { partitions: 4 });
  const subscribers = await Promise.all(ports.slice(1).map((port) => subscribe(bench, port)));
  using redis = await RespClient.open(ports[0]);
  using greedy = await RespClient.open(ports[0]);
  await redis.call('config', 'set', SETTING, 'Ex');
  await fill(await cluster.connect(), count, inMs);
  await redis.call('select', 3);
  await subscribers[0].reach(1);
  const flood = greedy.pipeline(Array.from({ length: 200 }, (_, at) => ['set', `large:${at % 8}`, 'x'.repeat(1e6)]));
  const writes = [['set', 2], ['incr'], ['del'], ['expire', 1000], ['persist'], ['rpush', 'a'], ['mset', 1, 'b', 2]];
  for (const [at, [command, ...args]] of writes.entries()) {
    const key = `key:${count - 1 - at}`;
    await expect.poll(() => redis.call('get', key), { timeout: WAIT_MS_MAX }).toBe('$-1\r\n');
    expect(await redis.call(command, key, ...args)).toMatch(/^[+:]/);
  }
  expect(new Set(await flood)).toEqual(new Set(['+OK\r\n']));
  for (const { keys, reach } of subscribers) {
    await reach(count);
    expect([keys.length, new Set(keys).size]).toEqual([count, count]);
  }
});

it('announces each key once when a leader is killed while they expire', LONG, async () => {
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, 4, { partitions: 4 });
  const leader = await cluster.leaderOf(1);
  const others = ports.filter((_, place) => cluster.node(place) !== leader);
  using redis = await RespClient.open(others[0]);
  await redis.call('config', 'set', SETTING, 'Ex');
  const subscribers = await Promise.all(others.map((port) => subscribe(bench, port)));
  await fill(await cluster.connect(), 20_000, 10_000);
  await subscribers[0].reach(1);
  await leader.server.end('SIGKILL');
  for (const { keys, reach } of subscribers) {
    await reach(20_000);
    expect([keys.length, new Set(keys).size]).toEqual([20_000, 20_000]);
  }
});

it('keeps the setting through a restart and a restore, which disconnects the subscribers', LONG, async () => {
  const bench = testBench();
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-events-'));
  bench.atEnd(() => rm(directory, { recursive: true }));
  const file = path.join(directory, 'backup');
  const { cluster, ports, start } = await formRedisCluster(bench, 1, { partitions: 2 });
  using before = await RespClient.open(ports[0]);
  expect(await before.call('config', 'get', SETTING)).toBe(frame([SETTING, '']));
  await before.call('set', 'saved', 1);
  await outputOf(Release.current.kvorum('client', '-s', cluster.endpoints[0], 'backup', file));
  await before.pipeline([['config', 'set', SETTING, 'Ex'], ['flushall']]);
  await cluster.server(0).end('SIGKILL');
  start(0);
  await cluster.healthy();

  using subscriber = await RespClient.open(ports[0]);
  await subscriber.call('subscribe', EXPIRED);
  await outputOf(Release.current.kvorum('client', '-s', cluster.endpoints[0], 'restore', file));
  expect(await subscriber.next()).toBe('closed');
  using redis = await RespClient.open(ports[0]);
  await redis.call('hello', 3);
  await redis.pipeline([
    ['subscribe', EXPIRED],
    ['pexpire', 'saved', 50],
  ]);
  expect(await redis.next()).toBe(frame(['message', EXPIRED, 'saved']).replace('*', '>'));
  await redis.call('unsubscribe');
  const metrics = () => fetch(`http://${cluster.endpoints[0]}/metrics`).then((response) => response.text());
  // Only the watch of the messages lasts as long as the gateway has a connection.
  await expect.poll(metrics, { timeout: WAIT_MS_MAX }).toMatch(/^kvorum_watches(\{.*\})? 1$/m);
  redis.socket.destroy();
  await expect.poll(metrics, { timeout: WAIT_MS_MAX }).toMatch(/^kvorum_watches(\{.*\})? 0$/m);
});

it('gives a token with prefixes only its own events and shard channels, and no CONFIG SET', LONG, async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 1 });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  const logIn = async (name: string, role: string, prefixes?: string[]) => {
    const { token } = await admin.tokens.create({ name, role, prefixes, allowOverlap: true });
    const socket = connect({ host: HOST, port: ports[0], ca: cluster.security.read('ca.crt') });
    await once(socket, 'secureConnect');
    const redis = new RespClient(socket);
    expect(await redis.call('auth', token)).toBe('+OK\r\n');
    return redis;
  };
  using writer = await logIn('writer', 'writer');
  using reader = await logIn('reader', 'reader');
  using monitor = await logIn('monitor', 'monitor');
  using shop = await logIn('shop', 'writer', ['shop/']);
  using channels = await logIn('channels', 'reader', ['__key', 'shop/']);
  for (const redis of [reader, monitor, shop])
    for (const flags of ['Ex', ''])
      expect(await redis.call('config', 'set', SETTING, flags)).toMatch(/^-NOPERM .*no prefixes/);
  expect(await writer.call('config', 'set', SETTING, 'KEx')).toBe('+OK\r\n');
  expect(await shop.call('config', 'get', SETTING)).toBe(frame([SETTING, 'xKE']));
  expect(await monitor.call('subscribe', EXPIRED)).toMatch(/^-NOPERM/);
  expect(await reader.call('spublish', 'shop/a', 'x')).toMatch(/^-NOPERM/);
  const refused = ['subscribe __keyspace@0__:other', `publish ${EXPIRED} x`, 'ssubscribe other', 'spublish other x'];
  for (const line of [...refused, 'pubsub shardchannels', 'pubsub shardnumsub other'])
    expect(await shop.call(...line.split(' ')), line).toMatch(/^-NOPERM/);
  await channels.call('ssubscribe', 'shop/a');
  expect(await shop.call('spublish', 'shop/a', 'x')).toBe(':1\r\n');
  expect(await channels.next()).toBe(frame(['smessage', 'shop/a', 'x']));

  await shop.pipeline([
    ['subscribe', EXPIRED],
    ['psubscribe', '__keyspace@*'],
  ]);
  await writer.call('publish', EXPIRED, 'published');
  for (const redis of [reader, channels]) await redis.call('subscribe', EXPIRED);
  for (const key of ['other', 'shop/a']) {
    await writer.call('set', key, 1, 'px', 1);
    expect(await reader.next()).toBe(frame(['message', EXPIRED, key]));
  }
  expect(await shop.next()).toBe(frame(['pmessage', '__keyspace@*', '__keyspace@0__:shop/a', 'expired']));
  for (const redis of [shop, channels]) expect(await redis.next()).toBe(frame(['message', EXPIRED, 'shop/a']));
});
