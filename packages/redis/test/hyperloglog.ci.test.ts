/**
 * What the comparison with Redis cannot show about HyperLogLogs: their writes, and the cases that Redis leaves open.
 */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { RandomStream } from '../../../simulations/src/world/random-stream.ts';
import { requestOf } from '../src/commands/request.ts';
import { emptyRegisters, RANK_MAX, REGISTERS } from '../src/data/hyperloglog/registers.ts';
import { Sketch } from '../src/data/hyperloglog/sketch.ts';
import { createServerClock } from '../src/data/server-clock.ts';
import { runBatch } from '../src/execution/run-batch.ts';
import { ordinaryLimits, RESULT_BYTES_MAX } from '../src/limits.ts';
import { error, replyOf } from '../src/resp/reply.ts';
import { CORRUPT, damaged, NO_SKETCH } from './support/damaged-sketch.ts';
import { LAYOUT, MemoryStore } from './support/memory-store.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster);
afterAll(() => gateway[Symbol.asyncDispose]().finally(() => cluster.close()));

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

it.each([10, 3000])('a counter of %i elements is written only when a register changes', async (count) => {
  using redis = await gateway.open();
  const key = `visits${count}`;
  const version = async () => (await gateway.client.get(key))!.version;
  await redis.call('pfadd', key, ...numbers(count));
  await redis.call('pfadd', 'subset', 1, 2);
  const before = await version();

  expect(await redis.call('pfadd', key, 3, 4)).toBe(':0\r\n');
  expect(await redis.call('pfmerge', key, 'subset', 'absent')).toBe('+OK\r\n');
  const counted = await redis.call('pfcount', key);
  expect(Number(counted.slice(1)) / count).toBeCloseTo(1, 1);
  expect(await redis.call('eval_ro', "return redis.call('pfcount', KEYS[1])", 1, key)).toBe(counted);
  expect(await version()).toBe(before);

  expect(await redis.call('pfadd', key, 'new', 'newer')).toBe(':1\r\n');
  expect(await version()).toBeGreaterThan(before);
});

it.each([
  ['pfadd', 10_000],
  ['pfcount', 365],
  ['pfmerge', 365],
])('%s with %i arguments exceeds its time budget on the event loop', (name, count) => {
  const reads = new Map(numbers(count).map((key) => [key, undefined]));
  const steps = [requestOf([[name, ...numbers(count)]], { protocol: 2, database: 0 })];
  const batch = { steps, reads, nowMs: 0, clock: createServerClock(), layout: LAYOUT };
  const runner = { pageCache: new Map(), hasTime: () => true };
  expect(runBatch({ ...batch, ...ordinaryLimits(RESULT_BYTES_MAX) }, runner)).toEqual({ type: 'out-of-time' });
});

it('random registers are the same after encoding and decoding, sparse or dense', () => {
  const random = new RandomStream(1, 'registers');
  const encodings = new Set<number>();
  for (let round = 0; round < 60; round += 1) {
    const registers = emptyRegisters();
    const rankMax = random.pick([2, 32, 33, RANK_MAX]);
    for (let runs = random.pick([1, 200, 2000]); runs > 0; runs -= 1) {
      const start = random.int(0, REGISTERS - 1);
      registers.fill(random.int(1, rankMax), start, start + random.int(1, 9));
    }
    const { value } = Sketch.of(registers);
    encodings.add(value.charCodeAt(4));
    expect(Buffer.compare(new Sketch(value).registers(), registers), `round ${round}`).toBe(0);
  }
  expect(encodings).toEqual(new Set([0, 1]));
});

it('a counter whose registers are all saturated counts the largest integer', () => {
  expect(Sketch.of(emptyRegisters().fill(RANK_MAX)).count()).toBe(2n ** 63n - 1n);
});

it('PFADD and PFMERGE refuse every damaged value that PFCOUNT cannot read, and leave it unchanged', () => {
  const random = new RandomStream(1, 'damage');
  const store = new MemoryStore();
  store.call('pfadd', 'intact', ...numbers(50));
  const errors = new Set<string>();
  for (let round = 0; round < 200; round += 1) {
    const value = damaged(store.keys.get('intact')!, random);
    store.keys.set('damaged', value);
    const counted = replyOf(() => store.call('pfcount', 'damaged', 'absent'));
    if (typeof counted === 'bigint') continue;
    errors.add(JSON.stringify(counted));
    expect(replyOf(() => store.call('pfadd', 'damaged', 'new'))).toEqual(counted);
    expect(replyOf(() => store.call('pfmerge', 'damaged', 'intact'))).toEqual(counted);
    expect(replyOf(() => store.call('pfmerge', 'absent', 'damaged'))).toEqual(counted);
    expect(store.call('mget', 'damaged', 'absent')).toEqual([value, null]);
  }
  expect(errors).toEqual(new Set([NO_SKETCH, CORRUPT].map((text) => JSON.stringify(error(text)))));
});
