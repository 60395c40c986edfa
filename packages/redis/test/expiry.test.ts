/** Short TTLs, and TTLs that a client reads and writes back. */
import { transactionPartsOf } from '@kvorum/client/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { createServerClock } from '../src/data/server-clock.ts';
import { requestOf } from '../src/commands/request.ts';
import { runBatch } from '../src/execution/run-batch.ts';
import { LAYOUT } from './support/memory-store.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const gateway = await serveRedis(cluster);
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

function runOn(expiresInMs: number, ...lines: string[]) {
  const reads = new Map([
    ['hits', { value: '7', version: 1, expiresInMs }],
    ['other', undefined],
  ]);
  const steps = lines.map((line) => requestOf([line.split(' ')], { protocol: 2, database: 0 }));
  const batch = { steps, reads, nowMs: 0, clock: createServerClock(), layout: LAYOUT, resultBytesMax: Infinity };
  return runBatch(batch, { pageCache: new Map(), hasTime: () => true });
}

const numberIn = (reply: string): number => Number(reply.slice(1));

it('reports a PTTL of 1 for a key that is past its deadline but not yet removed', () => {
  expect(runOn(0, 'pttl hits', 'ttl hits')).toMatchObject({ replies: [':1\r\n', ':0\r\n'] });
});

it.each([
  [40, ['pttl hits', 'pexpire hits 40'], ['keep']],
  [0, ['pttl hits', 'set hits 8 px 1'], ['keep']],
  [40, ['pttl hits', 'pexpire hits 41'], [41]],
  [40, ['pexpire hits 40'], [40]],
  [40, ['pexpire hits 90', 'pttl hits', 'pexpire hits 90'], [90]],
  [40, ['rename hits other'], [40, undefined]],
  [0, ['rename hits other'], [undefined, undefined]],
])('with %i ms left, %j commits the TTLs %j', (leftMs, lines, ttls) => {
  const outcome = runOn(leftMs, ...lines);
  expect(outcome.type === 'done' && outcome.changes.map((each) => ('ttl' in each ? each.ttl : undefined))).toEqual(
    ttls,
  );
});

const AT_MS = 4_000_000_000_123;

it.each(
  [
    [`pexpireat KEY ${AT_MS}`],
    [`set KEY 2 pxat ${AT_MS}`, 'set KEY 3 keepttl', 'incr KEY', 'append KEY 0'],
    [`getex KEY pxat ${AT_MS}`],
    [`set KEY-a 1 pxat ${AT_MS}`, 'rename KEY-a KEY-b', 'rename KEY-b KEY-c', 'copy KEY-c KEY replace'],
    [`pexpireat KEY ${AT_MS}`, 'move KEY 1', 'select 1'],
    ['del KEY', 'rpush KEY a', `pexpireat KEY ${AT_MS}`, `rpush KEY ${'b'.repeat(5000)}`],
  ].map((lines, at) => [at, lines] as const),
)('stores the given deadline, in case %i', async (at, lines) => {
  using redis = await gateway.open();
  const call = (line: string) => redis.call(...line.replaceAll('KEY', `deadline-${at}`).split(' '));
  for (const line of ['set KEY 1', ...lines]) await call(line);
  // Another node's clock may differ.
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 5000);
  for (const [line, expected] of [
    ['pexpiretime KEY', AT_MS],
    ['expiretime KEY', 4_000_000_000],
    [`pexpireat KEY ${AT_MS} gt`, 0],
    [`pexpireat KEY ${AT_MS} lt`, 0],
    [`pexpireat KEY ${AT_MS + 1} gt`, 1],
    [`pexpireat KEY ${AT_MS} lt`, 1],
    ['expireat KEY 4000000000 lt', 1],
    ['expireat KEY 4000000000 lt', 0],
  ] as const)
    expect(numberIn(await call(line)), line).toBe(expected);
  const script = "return redis.call('pexpiretime', KEYS[1]) - 4000000000000";
  expect(await redis.call('eval', script, 1, `deadline-${at}`)).toBe(':0\r\n');
});

it('reports a fixed deadline for a relative TTL, also one from a client of Kvorum', async () => {
  using redis = await gateway.open();
  await cluster.client.put('native', '1', { ttlMs: 1_000_000 });
  await redis.call('set', 'relative', 1, 'ex', 1000);
  const read = () => redis.pipeline(['native', 'relative'].map((key) => ['pexpiretime', key]));
  const before = await read();
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 5000);
  expect(await read()).toEqual(before);
});

it.each(['set KEY 1 px', 'pexpire KEY'])('a key expires although "%s" keeps writing its PTTL back', async (line) => {
  using redis = await gateway.open();
  const write = line.replace('KEY', 'copied').split(' ');
  await redis.call('set', 'copied', 1, 'px', 60);
  let leftMs = 60;
  while (leftMs > 0) {
    await redis.call(...write, leftMs);
    const nextMs = numberIn(await redis.call('pttl', 'copied'));
    expect(nextMs).toBeLessThanOrEqual(leftMs);
    leftMs = nextMs;
  }
  expect(leftMs).toBe(-2);
});

it('a key expires although a script keeps writing its PTTL back', { tags: 'release' }, async () => {
  using redis = await gateway.open();
  const script = "local ms = redis.call('pttl', KEYS[1]) redis.call('pexpire', KEYS[1], ms) return ms";
  await redis.call('set', 'scripted', 1, 'px', 150);
  await expect.poll(() => redis.call('eval', script, 1, 'scripted'), { interval: 1, timeout: 30_000 }).toBe(':-2\r\n');
});

it('PTTL waits for the removal of an overdue key', async () => {
  using redis = await gateway.open();
  await cluster.client.put('overdue', '1');
  const parts = transactionPartsOf(cluster.client);
  const overdue = [{ ...(await parts.read(Buffer.from('overdue'), true)), expiresInMs: 0 }];
  await cluster.client.delete('overdue');
  const prototype = Object.getPrototypeOf(parts) as typeof parts;
  const { read } = prototype;
  vi.spyOn(prototype, 'read').mockImplementation(async function (this: typeof parts, key, ...rest) {
    return (Buffer.from(key).toString() === 'overdue' && overdue.pop()) || read.call(this, key, ...rest);
  });
  expect(await redis.call('pttl', 'overdue')).toBe(':-2\r\n');
  expect(overdue).toEqual([]);
});

it('a collection keeps its TTL when it moves into pages and back, and expires with it', async () => {
  using redis = await gateway.open();
  await redis.pipeline([
    ['rpush', 'paged', 'a'],
    ['expire', 'paged', 100_000],
  ]);
  for (const line of [`rpush paged ${'b'.repeat(5000)}`, 'rpop paged', `rpush paged ${'c'.repeat(5000)}`]) {
    await redis.call(...line.split(' '));
    expect(numberIn(await redis.call('ttl', 'paged'))).toBeGreaterThan(90_000);
  }
  await redis.call('pexpire', 'paged', 1);
  await expect.poll(() => redis.call('llen', 'paged')).toBe(':0\r\n');
  expect(
    await redis.pipeline([
      ['rpush', 'paged', 'd'.repeat(5000)],
      ['ttl', 'paged'],
    ]),
  ).toEqual([':1\r\n', ':-1\r\n']);
});
