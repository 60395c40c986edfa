/** What the gateway holds besides the buffers of its connections. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { ExecutorHost } from '../src/execution/scheduling/executor.ts';
import { Executor } from '../src/execution/scheduling/executor.ts';
import { exposeGc } from '../../server/src/adapters/process/v8-flags.ts';
import { limitGarbage } from '../src/execution/threads/garbage.ts';
import { ReadBudget } from '../src/execution/transaction/read-budget.ts';
import type { Step } from '../src/commands/request.ts';

exposeGc();

const MIB = 1024 * 1024;

/** The second collection waits until the first has freed its buffers. */
function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc()');
}

it('refuses a KEYS beyond the budget, and returns those keys in several pages of SCAN', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  await using gateway = await serveRedis(cluster, { redisResultBytesMax: MIB });
  using redis = await gateway.open();
  const keys = Array.from({ length: 1200 }, (_, n) => `${n}`.padEnd(1000, 'k'));
  await Promise.all(keys.map((key) => cluster.client.put(key, '')));
  expect((await redis.call('keys', '*')).slice(0, 100)).toContain(`more than ${MIB} bytes`);

  const scan = async (cursor: string) => (await redis.call('scan', cursor, 'count', 10_000)).split('\r\n');
  const first = await scan('0');
  expect(first[2]).not.toBe('0');
  const second = await scan(first[2] as string);
  expect(second[2]).toBe('0');
  expect([...first, ...second].filter((line) => line.endsWith('k'))).toEqual(keys.sort());
});

it("refuses a script's LRANGE of 10,000 one-byte items, because each item counts against the budget", async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster, { redisResultBytesMax: MIB });
  using redis = await gateway.open();
  await redis.call('rpush', 'list', ...Array<string>(10_000).fill('x'));
  const count = (last: number) => redis.call('eval', "return #redis.call('lrange', 'list', 0, ARGV[1])", 0, last);
  expect(await count(999)).toBe(':1000\r\n');
  expect(await count(-1)).toContain('the reply is too large');
});

it('limitGarbage collects garbage once memory has grown beyond its limit', async () => {
  // Growth counts from the least size that `limitGarbage` has seen, so the garbage of earlier tests must not hide it.
  collectGarbage();
  limitGarbage(MIB);
  const left = new WeakRef(new ArrayBuffer(32 * MIB));
  // The target of a WeakRef lives until the turn ends.
  await nextTurn();
  limitGarbage(MIB);
  expect(left.deref()?.byteLength).toBeUndefined();
});

it('releases a delivered reply while the rest of its split batch still runs', async () => {
  const doneWith = (reply: string) => ({ replies: [reply, ''], filled: new Map(), groupReads: [] });
  const run = vi
    .fn()
    .mockResolvedValueOnce(doneWith('first'))
    .mockRejectedValueOnce(new KvorumError('too-large', 'split it'))
    .mockResolvedValueOnce(doneWith('second'))
    .mockImplementation(() => new Promise((resolve) => (finish = resolve)));
  let finish: ((done: object) => void) | undefined;
  const executor = new Executor({
    store: { budget: { run }, services: { blocked: { onGroupReads: vi.fn() } } },
    runners: { limits: {} },
  } as unknown as ExecutorHost);
  const execute = () => executor.execute([{ writes: true, keys: ['k'], bytes: 1 } as unknown as Step, '']);
  const [, second, third] = [execute(), execute().then((replies) => new WeakRef(replies)), execute()];
  const replies = await second;
  await nextTurn();
  collectGarbage();
  expect(replies.deref()).toBeUndefined();
  finish?.(doneWith('third'));
  expect(await third).toEqual(['third', '']);
});

it('has fewer reads in flight with a smaller budget, and beside many other transactions', () => {
  const keys = Array.from({ length: 1000 }, String);
  const firstRounds = (mib: number, transactions: number): number[] => {
    const budget = new ReadBudget(mib * MIB);
    const sizes: number[] = [];
    for (let count = 0; count < transactions; count += 1)
      void budget.readInRounds(keys, (round) => new Promise(() => sizes.push(round.length)));
    return sizes;
  };
  expect([firstRounds(4, 1), firstRounds(32, 1)]).toEqual([[64], [512]]);
  expect(firstRounds(4, 18).slice(-3)).toEqual([64, 2, 2]);
});
