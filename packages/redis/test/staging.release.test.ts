/** Chunks are staged before their commit, and neither a rival, a failure nor a quota tears a value or leaks them. */
import type { TransactionParts } from '@kvorum/client/internal';
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { idOfChunk } from '../src/data/chunks.ts';
import { Runners } from '../src/execution/threads/runners.ts';
import { Staging } from '../src/execution/transaction/staging.ts';
import { fromBytes } from '../src/resp/reply.ts';
import { PageCollector } from '../src/services/page-collection/page-collector.ts';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { fullPassOf } from './support/collect.ts';
import { brief, briefBulk, MIB, storedChunks, textOf } from './support/long-values.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const { client } = cluster;
await client.cluster.setHistory({ enabled: false });
const gateway = await serveRedis(cluster, {}, undefined, 0);
const other = await serveRedis(cluster);
const redis = await gateway.open();
const rival = await other.open();
const parts = Object.getPrototypeOf(transactionPartsOf(client)) as TransactionParts;
const LONG = textOf('long', 3 * MIB);
const CHUNKS = 12;

beforeEach(() => void vi.spyOn(PageCollector.prototype, 'tick').mockResolvedValue());
afterEach(async () => {
  vi.restoreAllMocks();
  await redis.call('flushall');
  await sweep();
  expect(await storedChunks(client)).toHaveLength(0);
});
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await other[Symbol.asyncDispose]();
  await cluster.close();
});

async function sweep(): Promise<void> {
  const pass = fullPassOf(client, Sweeper);
  await pass();
  await pass();
}

/** Runs the action between the next staging and its commit. */
function afterStaging(action: () => Promise<unknown>): void {
  vi.spyOn(Staging.prototype, 'stage').mockImplementationOnce(async function (this: Staging, done) {
    const rest = await this.stage(done);
    await action();
    return rest;
  });
}

/** Applies the next commit that has such an operation, and loses its reply. */
function loseReplyTo(type: 'put' | 'touch'): void {
  const { commit } = parts;
  const spy = vi.spyOn(parts, 'commit').mockImplementation(async function (this: TransactionParts, ...args) {
    const verdict = await commit.apply(this, args);
    if (!args[1].some((operation) => operation.type === type)) return verdict;
    spy.mockRestore();
    throw new KvorumError('timeout', 'no reply', { outcome: 'unknown' });
  });
}

async function expiringChunks(): Promise<boolean[]> {
  const reads = await Promise.all(
    (await storedChunks(client)).map((key) => transactionPartsOf(client).read(key, true)),
  );
  return reads.map(({ expiresInMs }) => expiresInMs !== undefined);
}

it('writes each chunk once and commits without parts, although a conflict changes the key', async () => {
  const commit = vi.spyOn(parts, 'commit');
  const commitLarge = vi.spyOn(parts, 'commitLarge');
  afterStaging(() => rival.call('incr', 'id'));
  await redis.call('eval', "redis.call('hset', 'job:' .. redis.call('incr', 'id'), 'data', ARGV[1])", 0, LONG);
  expect(brief(await rival.call('hget', 'job:2', 'data'))).toBe(briefBulk(LONG));
  const sent = commit.mock.calls.flatMap(([, operations]) => operations);
  expect(sent.filter(({ type, key }) => type === 'put' && idOfChunk(fromBytes(key)))).toHaveLength(CHUNKS);
  expect(commitLarge).not.toHaveBeenCalled();
  expect(await expiringChunks()).toEqual(Array(CHUNKS).fill(false));
});

it('reuses one thread for scripts with 8 MiB values, and closes it for another kind of large request', async () => {
  const run = vi.spyOn(Runners.prototype, 'run');
  const close = vi.spyOn(Runners.prototype, 'close');
  for (let job = 0; job < 8; job += 1) {
    const reply = await redis.call('eval', "return #(ARGV[1] .. '!')", 0, textOf(`job${job}`, 8 * MIB));
    expect(reply).toBe(`:${8 * MIB + 1}\r\n`);
  }
  expect(new Set(run.mock.contexts).size).toBe(1);
  await redis.call('set', 'k', LONG);
  expect(close.mock.contexts.includes(run.mock.contexts[0])).toBe(true);
});

it('reserves no key for a script with a long value that has no conflict', async () => {
  const reserve = vi.spyOn(parts, 'reserve');
  expect(await redis.call('eval', "return redis.call('rpush', KEYS[1], ARGV[1])", 1, 'results', LONG)).toBe(':1\r\n');
  expect(reserve).not.toHaveBeenCalled();
});

it('stages again if the sweeper has freed the chunks before the commit', async () => {
  afterStaging(async () => {
    await sweep();
    expect(await storedChunks(client)).toHaveLength(0);
  });
  expect(await redis.call('set', 'k', LONG)).toBe('+OK\r\n');
  expect(brief(await rival.call('get', 'k'))).toBe(briefBulk(LONG));
});

it('stages the chunks of an APPEND again if a concurrent write has changed the value', async () => {
  await redis.call('set', 'k', LONG);
  afterStaging(() => rival.call('append', 'k', 'rival'));
  await redis.call('append', 'k', LONG);
  expect(brief(await rival.call('get', 'k'))).toBe(briefBulk(`${LONG}rival${LONG}`));
  expect(await expiringChunks()).toEqual(Array(2 * CHUNKS + 1).fill(false));
});

it('deletes the staged chunks if the retry writes nothing', async () => {
  afterStaging(() => rival.call('set', 'k', 'first'));
  expect(await redis.call('set', 'k', LONG, 'nx')).toBe('$-1\r\n');
  expect(await storedChunks(client)).toHaveLength(0);
});

it('keeps the old value and lets the chunks expire if staging fails', async () => {
  await redis.call('hset', 'h', 'f', 'old', 'padding', 'x'.repeat(5000));
  loseReplyTo('put');
  expect(await redis.call('hset', 'h', 'f', LONG)).toMatch(/^-TRYAGAIN/);
  expect(await redis.call('hget', 'h', 'f')).toBe(briefBulk('old'));
  expect(await expiringChunks()).toEqual([true, true, true, true]);
});

it('keeps the chunks of a commit whose outcome is unknown', async () => {
  loseReplyTo('touch');
  expect(await redis.call('set', 'k', LONG)).toMatch(/^-UNKNOWN/);
  expect(brief(await rival.call('get', 'k'))).toBe(briefBulk(LONG));
});

it('trims more chunks than one transaction may read, and refuses to return them all', async () => {
  for (let count = 0; count < 13; count += 1) await redis.call('rpush', 'l', LONG);
  expect(brief(await redis.call('lrange', 'l', 0, -1))).toMatch(/^-ERR the request reads or returns more/);
  expect(await redis.call('ltrim', 'l', -1, -1)).toBe('+OK\r\n');
  expect(await storedChunks(client)).toHaveLength(CHUNKS);
});

it('refuses long members, field names, messages and scripts, and oversized values, and writes nothing', async () => {
  const repeated = (call: string) => ['eval', `for i = 1, 1000 do redis.call(${call}) end`, 0];
  for (const words of [
    ['sadd', 'k', LONG],
    ['zadd', 'k', 1, LONG],
    ['hset', 'k', LONG, 'v'],
    ['publish', 'k', LONG],
    ['eval', LONG, 0],
    ['script', 'load', LONG],
    ['rpush', 'k', 'x'.repeat(8 * MIB + 1)],
    repeated(`'set', i, string.rep('x', ${8 * MIB + 1})`),
    repeated(`'setbit', i, ${64 * MIB - 1}, 1`),
  ])
    expect(await redis.call(...words)).toMatch(/^-ERR .*(the limit is|more than) \d+/);
  expect(await redis.call('keys', '*')).toBe('*0\r\n');
});

it.each([
  ['set', []],
  ['hset', ['field']],
])('lets %s replace a value again and again under a quota with room for one', async (command, field) => {
  const prefix = `${command}:`;
  await client.cluster.setQuota(prefix, { bytes: 4.5 * MIB });
  await gateway.own.cluster.quotas();
  for (let round = 0; round < 3; round += 1)
    expect(await redis.call(command, `${prefix}k`, ...field, textOf(round, 3 * MIB))).toMatch(/^[+:]/);
  expect(await redis.call(command, `${prefix}other`, ...field, LONG)).toMatch(/^-OOM/);
  expect(await expiringChunks()).toEqual(Array(CHUNKS).fill(false));
  const quota = (await client.cluster.quotas()).find((each) => each.prefix === prefix);
  expect((quota?.bytes ?? 0) / MIB).toBeCloseTo(3, 2);
});
