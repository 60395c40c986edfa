/** Consumers whose backlog exceeds what one request may read. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Word } from '@kvorum/test-support/redis/resp-client';

const LIMIT_BYTES = 2 * 1024 * 1024;
const BODY = 'x'.repeat(LIMIT_BYTES / 10);
const IDS = Array.from({ length: 12 }, (_, at) => `${at + 1}-0`);
const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster, { redisResultBytesMax: LIMIT_BYTES });
const redis = await gateway.open();
afterAll(async () => {
  redis[Symbol.dispose]();
  for (const each of [gateway, cluster]) await each[Symbol.asyncDispose]();
});
for (const id of IDS) await redis.call('xadd', 'log', id, 'body', BODY);

async function idsOf(...words: Word[]): Promise<string[]> {
  const reply = await redis.call(...words);
  expect(reply.slice(0, 100)).toMatch(/^\*/);
  return reply.match(/\d+-0/g) ?? [];
}

/** Repeats a read until it is empty, and returns all ids. */
async function drain(readAfter: (id: string) => Word[]): Promise<string[]> {
  const all: string[] = [];
  while (all.length <= IDS.length) {
    const ids = await idsOf(...readAfter(all.at(-1) ?? '0'));
    if (ids.length === 0) break;
    all.push(...ids);
  }
  return all;
}

it('gives a blocking XREAD an oversized backlog in parts', async () => {
  expect(await drain((id) => ['xread', 'block', 1, 'streams', 'log', id])).toEqual(IDS);
});

it('answers a blocking XREAD whole if it just fits the limit', { tags: 'release' }, async () => {
  const read = ['xread', 'block', 1, 'count', 9, 'streams', 'log', 0];
  expect(await idsOf(...read)).toEqual(IDS.slice(0, 9));
  await redis.call('multi');
  await redis.call(...read);
  expect(await idsOf('exec')).toEqual(IDS.slice(0, 9));
});

it('refuses an oversized XREAD without BLOCK, and does not shorten it', async () => {
  expect(await redis.call('xread', 'streams', 'log', 0)).toMatch(/^-ERR .*ask for less/);
});

it('delivers an oversized backlog to a group in parts, as new and as pending entries', async () => {
  await redis.call('xgroup', 'create', 'log', 'readers', 0);
  const read = ['xreadgroup', 'group', 'readers', 'first', 'count', 100, 'streams', 'log'];
  expect(await drain(() => [...read, '>'])).toEqual(IDS);
  expect(await drain((id) => [...read, id])).toEqual(IDS);
});

it('delivers each entry once when several streams together exceed the limit', { tags: 'release' }, async () => {
  const keys = ['a', 'b', 'c', 'd'];
  for (const [at, key] of keys.entries()) {
    await redis.call('xgroup', 'create', key, 'all', 0, 'mkstream');
    for (const id of IDS.slice(3 * at, 3 * at + 3)) await redis.call('xadd', key, id, 'body', BODY);
  }
  const read = ['xreadgroup', 'group', 'all', 'first', 'streams', ...keys, ...keys.map(() => '>')];
  expect(await drain(() => read)).toEqual(IDS);
});

it(
  'delivers new and pending entries when one entry of each stream would exceed the limit',
  { tags: 'release' },
  async () => {
    const keys = IDS.map((_, at) => `wide${at}`);
    const read = (id: string) => ['xreadgroup', 'group', 'all', 'first', 'streams', ...keys, ...keys.map(() => id)];
    for (const [at, key] of keys.entries()) {
      await redis.call('xadd', key, '0-1', 'body', BODY);
      await redis.call('xgroup', 'create', key, 'all', '$');
      await redis.call('xadd', key, IDS[at], 'body', BODY);
    }
    expect(await drain(() => read('>'))).toEqual(IDS);
    expect(await drain(read)).toEqual(IDS);
    // An empty list would tell the consumer that it has nothing pending there.
    expect(await redis.call(...read('0'))).not.toContain('*0\r\n');
  },
);

it(
  'XAUTOCLAIM claims every entry of an oversized backlog when its cursor is followed',
  { tags: 'release' },
  async () => {
    await redis.call('xgroup', 'create', 'log', 'claimers', 0);
    await drain(() => ['xreadgroup', 'group', 'claimers', 'first', 'count', 2, 'streams', 'log', '>']);
    const claimed: string[] = [];
    let cursor = '0-0';
    do {
      const [next, ...ids] = await idsOf('xautoclaim', 'log', 'claimers', 'second', 0, cursor);
      claimed.push(...ids);
      cursor = next;
    } while (cursor !== '0-0' && claimed.length <= IDS.length);
    expect(claimed).toEqual(IDS);
  },
);
