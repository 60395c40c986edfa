/** A pool behind a load balancer: one gateway continues what another began. */
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { shaOf } from '../src/commands/scripts.ts';

const skipping = skippableTime();
const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const gateways = await Promise.all([serveRedis(cluster), serveRedis(cluster)]);
const [one, other] = await Promise.all([gateways[0].open(), gateways[1].open()]);
afterAll(async () => {
  for (const gateway of gateways) await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

const NAMES = Array.from({ length: 600 }, (_, at) => `name/${1000 + at}`);
const NO_SCRIPT = /^-NOSCRIPT /;

it.each([
  [['scan'], ['mset', ...NAMES.flatMap((name) => [name, 1])]],
  [
    ['sscan', 'set'],
    ['sadd', 'set', ...NAMES],
  ],
  [
    ['hscan', 'hash'],
    ['hset', 'hash', ...NAMES.flatMap((name) => [name, 1])],
  ],
  [
    ['zscan', 'zset'],
    ['zadd', 'zset', ...NAMES.flatMap((name) => [1, name])],
  ],
])('continues %j at each gateway in turn', async (scan, fill) => {
  await one.call(...fill);
  const names: string[] = [];
  let [cursor, pages] = ['0', 0];
  do {
    const lines = (await (pages % 2 === 0 ? one : other).call(...scan, cursor, 'count', 100)).split('\r\n');
    cursor = lines[2] as string;
    expect(Number.isSafeInteger(Number(cursor))).toBe(true);
    names.push(...lines.filter((line) => line.startsWith('name/')));
  } while (cursor !== '0' && (pages += 1) < 20);
  expect(pages).toBeGreaterThan(1);
  expect(names).toEqual(NAMES);
});

it('refuses an unknown cursor, and one of another database', async () => {
  await one.call('mset', 'a', 1, 'b', 1);
  const cursor = (await one.call('scan', 0, 'count', 1)).split('\r\n')[2] as string;
  const replies = await other.pipeline([['scan', 12345], ['select', 1], ['scan', cursor], ['reset']]);
  expect([replies[0], replies[2]]).toEqual(Array(2).fill('-ERR invalid cursor\r\n'));
});

it('runs a script that another gateway has loaded or evaluated, also in a MULTI', { tags: 'release' }, async () => {
  await one.call('script', 'load', 'return 1');
  await one.call('eval', 'return 2', 0);
  const calls = ['return 1', 'return 2'].map((source) => ['evalsha', shaOf(source), 0]);
  expect((await other.pipeline([['multi'], ...calls, ['exec']])).at(-1)).toBe('*2\r\n:1\r\n:2\r\n');
});

it('keeps no script that does not compile', async () => {
  expect(await one.call('eval', 'return (', 0)).toMatch(/^-ERR Error compiling/);
  for (const redis of [one, other]) expect(await redis.call('evalsha', shaOf('return ('), 0)).toMatch(NO_SCRIPT);
});

it('forgets the scripts at SCRIPT FLUSH, which SCRIPT EXISTS shows at the other gateway', async () => {
  const sha = shaOf('return 3');
  await one.call('script', 'load', 'return 3');
  expect(await other.call('script', 'exists', sha, 'unknown')).toBe('*2\r\n:1\r\n:0\r\n');
  await one.call('script', 'flush');
  expect(await other.call('script', 'exists', sha)).toBe('*1\r\n:0\r\n');
  for (const redis of [one, other]) expect(await redis.call('evalsha', sha, 0)).toMatch(NO_SCRIPT);
});

/** Asks the cluster, at a gateway that has not run the scripts. */
async function areStored(...sources: string[]): Promise<boolean[]> {
  const reply = await other.call('script', 'exists', ...sources.map(shaOf));
  return Array.from(reply.matchAll(/:(\d)/g), ([, digit]) => digit === '1');
}

it('flushes only its own scripts for a token that may not write every key', async () => {
  using limited = await gateways[0].openAs('limited');
  for (const source of ['return 4', 'return 5']) await one.call('script', 'load', source);
  for (const source of ['return 5', 'return 6']) await limited.call('script', 'load', source);
  await limited.call('eval', 'return 7', 0);
  const refusal = vi.spyOn(gateways[0].client, 'deletePrefix').mockRejectedValue(new KvorumError('forbidden', 'no'));
  onTestFinished(() => refusal.mockRestore());
  expect(await limited.call('script', 'flush')).toBe('+OK\r\n');
  expect(await areStored('return 4', 'return 5', 'return 6', 'return 7')).toEqual([true, true, false, false]);
  expect(await limited.call('evalsha', shaOf('return 6'), 0)).toMatch(NO_SCRIPT);
  expect(await one.call('evalsha', shaOf('return 5'), 0)).toBe(':5\r\n');
});

it('keeps an evaluated script when the token that sent it first flushes', async () => {
  using limited = await gateways[0].openAs('limited');
  for (const redis of [limited, one]) await redis.call('eval', 'return 12', 0);
  const refusal = vi.spyOn(gateways[0].client, 'deletePrefix').mockRejectedValue(new KvorumError('forbidden', 'no'));
  onTestFinished(() => refusal.mockRestore());
  await limited.call('script', 'flush');
  expect(await other.call('evalsha', shaOf('return 12'), 0)).toBe(':12\r\n');
});

it('aborts a MULTI whose script cannot be looked up', async () => {
  await using cutOff = await serveRedis(cluster, {}, undefined, 0);
  using redis = await cutOff.open();
  await one.call('script', 'load', 'return 11');
  cluster.partition([cutOff.own]);
  onTestFinished(() => cluster.heal());
  const replies = await skipping(
    redis.pipeline([['multi'], ['set', 'half', 1], ['evalsha', shaOf('return 11'), 0], ['exec']]),
  );
  expect(replies.at(-1)).toMatch(/^-EXECABORT/);
  expect(await one.call('exists', 'half')).toBe(':0\r\n');
});

it(
  'evicts the scripts of the token that fills the cache, not the older ones of other tokens',
  { tags: 'release' },
  async () => {
    using greedy = await gateways[0].openAs('greedy');
    const sources = Array.from({ length: 20 }, (_, at) => `return ${at} --${'x'.repeat(1_000_000)}`);
    await one.call('script', 'load', 'return 8');
    for (const source of sources) await greedy.call('script', 'load', source);
    expect(await areStored('return 8', sources[0] as string, sources[19] as string)).toEqual([true, false, true]);
  },
);

it.each([
  ['timeout', true],
  ['too-large', false],
] as const)('answers a SCRIPT LOAD whose write ends in %s; stored later: %s', async (code, isStored) => {
  const source = `return '${code}' and 9`;
  const put = vi.spyOn(gateways[0].own, 'put').mockRejectedValue(new KvorumError(code, 'not stored'));
  onTestFinished(() => put.mockRestore());
  expect(await one.call('script', 'load', source)).toMatch(/^\$40/);
  expect(await one.call('evalsha', shaOf(source), 0)).toBe(':9\r\n');
  put.mockRestore();
  await expect.poll(() => areStored(source), { timeout: 10_000 }).toEqual([isStored]);
});

it('answers an EVAL whose script cannot be stored yet, and stores it later', { tags: 'release' }, async () => {
  cluster.partition([gateways[0].own]);
  onTestFinished(() => cluster.heal());
  expect(await one.call('eval', 'return 10', 0)).toBe(':10\r\n');
  cluster.heal();
  await expect.poll(() => areStored('return 10')).toEqual([true]);
});
