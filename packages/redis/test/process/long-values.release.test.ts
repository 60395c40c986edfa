/** Values of 8 MiB on real servers. */
import { once } from 'node:events';
import { Queue, Worker } from 'bullmq';
import type { RedisOptions } from 'ioredis';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { print, printRss } from '@kvorum/test-support/servers/print';
import { STAGED_TTL_MS } from '../../src/execution/transaction/staging.ts';
import { MIB, storedChunks } from '../support/long-values.ts';

const CHUNKS = 32;
const valueOf = (byte: number): Buffer => Buffer.alloc(8 * MIB, byte);
const isWhole = (value: Buffer | null | undefined): boolean => value?.equals(valueOf(value[0])) === true;

function open(port: number, options: RedisOptions = {}): Redis {
  const redis = new Redis({ host: '127.0.0.1', port, retryStrategy: () => null, ...options });
  onTestFinished(() => redis.disconnect());
  return redis.on('error', () => undefined);
}

it('returns only whole values while three nodes overwrite them, and keeps no other chunks', async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 3, { partitions: 4 });
  await open(ports[0]).multi().set('string', valueOf(0)).hset('hash', 'long', valueOf(0)).exec();
  const slowestMs: Record<string, number> = {};
  async function timed<Result>(name: string, call: Promise<Result>): Promise<Result> {
    const startMs = performance.now();
    const result = await call;
    slowestMs[name] = Math.max(slowestMs[name] ?? 0, Math.round(performance.now() - startMs));
    return result;
  }
  let writers = ports.length;
  async function write(redis: Redis, place: number): Promise<void> {
    for (let round = 1; round <= 2; round += 1) {
      await timed('set', redis.set('string', valueOf(10 * place + round)));
      await timed('hset', redis.hset('hash', 'long', valueOf(10 * place + round)));
    }
  }
  async function meanwhile(port: number, act: (redis: Redis) => Promise<unknown>): Promise<void> {
    for (const redis = open(port); writers > 0;) await act(redis);
  }
  await Promise.all([
    ...ports.map((port, place) => write(open(port), place).finally(() => (writers -= 1))),
    meanwhile(ports[0], async (redis) => expect(isWhole(await timed('get', redis.getBuffer('string')))).toBe(true)),
    meanwhile(ports[1], async (redis) =>
      expect(isWhole(await timed('hget', redis.hgetBuffer('hash', 'long')))).toBe(true),
    ),
    meanwhile(ports[2], (redis) => timed('neighbour', redis.hincrby('hash', 'small', 1))),
    meanwhile(ports[2], (redis) => timed('other key', redis.incr('counter'))),
  ]);
  print(`slowest calls in ms: ${JSON.stringify(slowestMs)}`);
  expect(await storedChunks(await cluster.connect())).toHaveLength(2 * CHUNKS);
});

it.each([
  ['1GiB', 'jobs'],
  ['512MiB', '{jobs}'],
])('completes BullMQ jobs with 8 MiB of data and of result, with %s in the queue %s', async (memory, name) => {
  const { ports } = await formRedisCluster(testBench(), 3, { partitions: 4, flags: ['--memory', memory] });
  // JSON adds two quotes.
  const text = 'x'.repeat(8 * MIB - 2);
  const queue = new Queue(name, { connection: { host: '127.0.0.1', port: ports[0] } });
  const jobs = await Promise.all([text, text, 'small'].map((data) => queue.add('echo', data)));
  const worker = new Worker(name, (job) => Promise.resolve(job.data), {
    connection: { host: '127.0.0.1', port: ports[1] },
  });
  try {
    for (let left = jobs.length; left > 0; left -= 1)
      await Promise.race([
        once(worker, 'completed'),
        once(worker, 'failed').then(([, cause]) => expect.fail(String(cause))),
      ]);
    for (const { id, data } of jobs) expect((await queue.getJob(id as string))?.returnvalue === data).toBe(true);
  } finally {
    await Promise.all([worker.close(true), queue.close()]);
  }
});

it('serves several clients of 8 MiB values with the smallest memory budget', async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 3, { partitions: 4, flags: ['--memory', '256MiB'] });
  await Promise.all(
    [1, 2, 3, 4].map(async (byte) => {
      const redis = open(ports[0]);
      const popped = open(ports[1]).blpopBuffer(`list${byte}`, 0);
      await redis.set(`string${byte}`, valueOf(byte));
      await redis.rpush(`list${byte}`, valueOf(byte));
      expect(isWhole((await popped)?.[1])).toBe(true);
      for (let round = 0; round < 3; round += 1) expect(isWhole(await redis.getBuffer(`string${byte}`))).toBe(true);
    }),
  );
  for (const server of cluster.servers) printRss(server, 'a budget of 256 MiB');
});

it("stores long values only under a token's prefixes", async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 2 });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  async function logIn(role: 'reader' | 'writer'): Promise<Redis> {
    const { token } = await admin.tokens.create({ name: role, role, prefixes: ['shop:'] });
    return open(ports[0], { password: token, tls: { ca: cluster.security.read('ca.crt') } });
  }
  const writer = await logIn('writer');
  const reader = await logIn('reader');
  for (const byte of [1, 2]) {
    await writer.set('shop:s', valueOf(byte));
    await writer.hset('shop:h', 'f', valueOf(byte));
  }
  await expect(writer.set('other', valueOf(3))).rejects.toThrow('NOPERM');
  await expect(writer.copy('shop:s', 'other', 'REPLACE')).rejects.toThrow('NOPERM');
  await expect(reader.hset('shop:h', 'f', valueOf(3))).rejects.toThrow('NOPERM');
  expect((await reader.hgetBuffer('shop:h', 'f'))?.equals(valueOf(2))).toBe(true);
  expect(await storedChunks(admin)).toHaveLength(2 * CHUNKS);
});

it(
  'keeps the old value and frees the staged chunks when the writing node is killed',
  { timeout: 4 * STAGED_TTL_MS },
  async () => {
    const { cluster, ports } = await formRedisCluster(testBench(), 3, { partitions: 4 });
    const client = await cluster.connect();
    const count = async () => (await storedChunks(client)).length;
    const redis = open(ports[2]);
    await redis.hset('hash', 'f', valueOf(1));
    const write = redis.hset('hash', { f: valueOf(2), g: valueOf(3), h: valueOf(4) }).catch(() => undefined);
    await expect.poll(count, { timeout: WAIT_MS_MAX, interval: 1 }).toBeGreaterThan(CHUNKS);
    await cluster.node(2).kill();
    await write;
    expect(await count()).toBeGreaterThan(CHUNKS);
    await expect.poll(count, { timeout: 2 * STAGED_TTL_MS, interval: 2000 }).toBe(CHUNKS);
    expect((await open(ports[0]).hgetBuffer('hash', 'f'))?.equals(valueOf(1))).toBe(true);
  },
);
