/** Under a prefix of `--keep-previous`, a collection stays one value, and so has a history. */
import { linkOf } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { asStored } from '@kvorum/client/internal';
import { Dictionary } from '../src/data/dictionary.ts';
import { encodeValue } from '../src/data/value.ts';
import { toBytes } from '../src/resp/reply.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const gateway = await serveRedis(cluster);
const [{ client }, redis] = [gateway, await gateway.open()];
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

const itemsOf = (kib: number): string[] => Array.from({ length: kib }, (_, at) => `${at}`.padEnd(1019));
const isPaged = async (key: string): Promise<boolean> =>
  linkOf((await client.get(key, asStored({}))).value) !== undefined;

await redis.call('rpush', 'kept/earlier', ...itemsOf(8));
await client.cluster.setHistory({ keepPrevious: ['kept/'] });

it.each([
  ['a command', (key: string) => redis.call('rpush', key, ...itemsOf(8))],
  [
    'a script',
    (key: string) => redis.call('eval', "redis.call('rpush', KEYS[1], unpack(ARGV))", 1, key, ...itemsOf(8)),
  ],
])('reverts the deletion of a list that %s has written', async (name, write) => {
  const key = `kept/${name}`;
  await write(key);
  const { version } = await client.get(key);
  await redis.call('del', key);
  await client.revert(key, version);
  expect(await redis.call('llen', key)).toBe(':8\r\n');
});

it(
  'stores a list in pages if it is outside the kept prefix, already paged, or too large for one value',
  { tags: 'release' },
  async () => {
    await redis.call('rpush', 'other', ...itemsOf(8));
    await redis.call('rpush', 'kept/earlier', 'more');
    await redis.call('rpush', 'kept/large', ...itemsOf(1000));
    expect(await isPaged('kept/large')).toBe(false);
    expect(await redis.call('rpush', 'kept/large', ...itemsOf(100))).toBe(':1100\r\n');
    expect(await Promise.all(['other', 'kept/earlier', 'kept/large'].map(isPaged))).toEqual([true, true, true]);
  },
);

it('commits a MULTI on kept lists whose combined size exceeds the transaction limit', { tags: 'release' }, async () => {
  const keys = [1, 2, 3, 4, 5].map((each) => `kept/{many}${each}`);
  for (const key of keys) await redis.call('rpush', key, ...itemsOf(900));
  await redis.call('expire', keys[0], 1000);
  await redis.call('watch', keys[1]);
  const replies = await redis.pipeline([['multi'], ...keys.map((key) => ['rpush', key, 'x']), ['exec']]);
  expect(replies.at(-1)).toBe(`*5\r\n${':901\r\n'.repeat(5)}`);
  expect((await client.ttl(keys[0])).expiresInMs).toBeGreaterThan(900_000);
});

it(
  'leaves a kept list unpaged if other writes already make the script a large request',
  { tags: 'release' },
  async () => {
    await redis.call('rpush', 'kept/bystander', ...itemsOf(50));
    const script =
      "redis.call('rpush', KEYS[1], 'x') for i = 1, 12 do redis.call('set', 'o' .. i, string.rep('x', 1e6)) end";
    expect(await redis.call('eval', script, 1, 'kept/bystander')).toBe('$-1\r\n');
    expect(await isPaged('kept/bystander')).toBe(false);
  },
);

const DESCENDING = Array.from({ length: 600 }, (_, at) => `m${999 - at}`);

it.each([
  ['sadd', 'smembers', 600],
  ['hset', 'hgetall', 600],
  ['hset', 'hkeys', 200],
])('after %s, %s of %i items has the same order under a kept prefix as elsewhere', async (add, list, count) => {
  const repliesAt = async (key: string) => [
    await redis.call(add, key, ...DESCENDING.slice(0, count).map((item) => item.padEnd(20))),
    await redis.call(list, key),
    await redis.pipeline([['multi'], [add, key, 'b', 'a'], [list, key], ['exec']]),
  ];
  expect(await repliesAt(`kept/${list}`)).toEqual(await repliesAt(list));
  expect(await isPaged(`kept/${list}`)).toBe(false);
});

it('lists a large kept set in byte order although release 0.5 has stored it in another', async () => {
  const fields = new Dictionary(new Map(DESCENDING.map((member) => [member, ''])));
  await client.put('kept/old', toBytes(encodeValue({ type: 'set', fields })));
  const inScript = await redis.call('eval', "return redis.call('smembers', KEYS[1])", 1, 'kept/old');
  expect(inScript.match(/m\d+/g)).toEqual(DESCENDING.toReversed());
  expect(await redis.call('smembers', 'kept/old')).toBe(inScript);
});
