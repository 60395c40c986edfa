/** What the Redis port still writes at a full quota. A sole node leads every partition, so its quotas are exact. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { BullMq } from './process/support/bullmq.ts';

const HALF_SLACK_BYTES = 4 * 2 ** 20;

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const { client } = cluster;
const gateway = await serveRedis(cluster);
const redis = await gateway.open();

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const item = (at: number): string => `${at}`.padEnd(30, '.');
const kindsOf = (replies: string[]): string => replies.map((reply) => reply.split(/\s/)[0]).join(' ');
const run = async (lines: string) => kindsOf(await redis.pipeline(lines.split(', ').map((line) => line.split(' '))));
const useOf = async (prefix: string) => (await client.cluster.quotas()).find((quota) => quota.prefix === prefix);

async function setQuota(prefix: string, limits: { bytes?: number; keys?: number }): Promise<void> {
  await client.cluster.setQuota(prefix, limits);
  // This gateway takes the layout from its client.
  await gateway.own.cluster.quotas();
}

describe.each([5, 300])('a collection of %i elements', (size) => {
  const entry = (at: number): Word[] => ['xadd', at + 1, 'field', item(at)];

  it.each<[string, (at: number) => Word[], (at: number) => Word[]]>([
    ['zadd', (at) => ['zadd', at, item(at)], (at) => ['zadd', 1_700_000_000_000.5 + at, item(at)]],
    ['zincrby', (at) => ['zadd', at, item(at)], (at) => ['zincrby', 1000.1, item(at)]],
    ['capped', entry, (at) => ['xadd', 'maxlen', size, '*', 'field', item(at)]],
  ])('takes overwrites by %s, however its stored form grows', async (name, added, overwritten) => {
    const key = `${name}-${size}:key`;
    const onKey = ([command, ...args]: Word[]): Word[] => [command, key, ...args];
    await redis.pipeline(times(size, added).map(onKey));
    await setQuota(key, { bytes: 1 });
    const replies: string[] = [];
    for (let at = 0; at < Math.min(size, 60); at += 1) replies.push(await redis.call(...onKey(overwritten(at))));
    expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
    expect(await redis.call(...onKey(added(1e13)))).toMatch(/^-OOM/);
  });
});

it('lets a smaller string replace a value in pages or chunks, far above a lowered limit', async () => {
  await redis.call('rpush', 'over:list', ...times(300, item));
  for (const name of ['a', 'b']) await redis.call('set', `over:${name}`, 'x'.repeat(3e6));
  await run('set over:short v');
  await setQuota('over:', { bytes: 1 });
  expect(await redis.call('set', 'over:list', 'y'.repeat(1000))).toBe('+OK\r\n');
  expect(await redis.call('set', 'over:a', 'y'.repeat(500_000), 'ex', 1000)).toBe('+OK\r\n');
  expect(await run('set over:short vv')).toBe('-OOM');
  expect(await redis.call('set', 'over:new', '')).toMatch(/^-OOM/);
});

it('serves the requests that begin with a removal, and refuses the others in the same pipeline', async () => {
  await run('rpush take:wait a b c d e, xadd take:stream 1 a b, xgroup create take:stream g 0');
  await setQuota('take:', { bytes: 1, keys: 1 });
  const call = (line: string): string => `redis.call('${line.replaceAll(' ', "','")}')`;
  const script = (lines: string): Word[] => ['eval', `${lines.split(', ').map(call).join(' ')} return 1`, 0];
  const replies = await redis.pipeline([
    ['lmove', 'take:wait', 'take:active', 'left', 'right'],
    ['rpush', 'take:wait', 'new'],
    script('zpopmin take:absent, lpop take:wait, set take:1 v'),
    script('del take:absent, set take:2 v'),
    script('set take:lock v px 99999, zrem take:absent a, set take:3 v'),
    script('set take:4 v, lpop take:wait'),
    script('set take:5 v px 99999'),
    script('ltrim take:active -100 -1, rpush take:active new'),
  ]);
  expect(kindsOf(replies)).toBe('$1 -OOM :1 -OOM :1 -OOM -OOM -OOM');
  expect(await run('xreadgroup group g worker streams take:stream >')).toBe('*1');
  expect(await run('multi, xack take:stream g 1, xadd take:done * a b, exec')).toBe('+OK +QUEUED +QUEUED *2');
});

it('gives the slack to a transaction in parts', async () => {
  await run('rpush parts:wait a');
  await setQuota('parts:', { bytes: 1 });
  const script = "redis.call('lpop', KEYS[1]) for at = 1, 17000 do redis.call('set', 'parts:' .. at, 'v') end return 1";
  expect(await redis.call('eval', script, 1, 'parts:wait')).toBe(':1\r\n');
}, 120_000);

it('refuses consumers once they have used half of the slack', async () => {
  await setQuota('bound:', { bytes: 1000 });
  await redis.call('rpush', 'bound:wait', ...times(100, () => 'a'));
  const script = "redis.call('lpop', KEYS[1]) return redis.call('set', KEYS[2], ARGV[1])";
  const replies: string[] = [];
  for (let at = 0; at < 10; at += 1)
    replies.push(await redis.call('eval', script, 2, 'bound:wait', `bound:${at}`, 'x'.repeat(500_000)));
  expect(kindsOf(replies)).toBe(`${'+OK '.repeat(8)}-OOM -OOM`);
  expect((await useOf('bound:'))?.bytes).toBeLessThanOrEqual(1000 + HALF_SLACK_BYTES);
});

it.each([
  ['kept', { bytes: 20_000 }, false],
  ['{kept}', { keys: 40 }, false],
  ['removed', { keys: 40 }, true],
  ['{removed}', { bytes: 20_000 }, true],
])(
  'lets BullMQ drain the queue %s, with a stalled job and retries',
  async (name, limits, removeOnComplete) => {
    await setQuota(`bull:${name}:`, limits);
    const app = new BullMq(testBench(), name);
    const queue = app.queue(gateway.port);
    const add = (at: number) => queue.add('job', item(at), { removeOnComplete, attempts: 2, priority: at % 2 });
    let added = 0;
    const fill = async (): Promise<void> => {
      for (; added < 1000; added += 1) await add(added);
    };
    await expect(fill()).rejects.toThrow(/^OOM quota exceeded/);
    await app.worker(gateway.port, null, { lockDuration: 100 }).getNextJob('lost');
    await expect(add(0)).rejects.toThrow(/^OOM quota exceeded/);

    let completed = 0;
    const failsOnce = async ({ id, attemptsMade }) => {
      if (id % 5 === 0 && attemptsMade === 0) throw new Error('once');
    };
    app
      .worker(gateway.port, failsOnce, { concurrency: 5, stalledInterval: 200 })
      .on('completed', () => (completed += 1));
    await expect.poll(() => completed, { timeout: WAIT_MS_MAX }).toBe(added);
    expect(app.errors).toEqual([]);
  },
  2 * WAIT_MS_MAX,
);
