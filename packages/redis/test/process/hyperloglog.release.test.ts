/** The gateway and a real Redis count the same elements, exchange their counters, and read the same damaged ones. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient, Word } from '@kvorum/test-support/redis/resp-client';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { RandomStream } from '../../../../simulations/src/world/random-stream.ts';
import { emptyRegisters, RANK_MAX } from '../../src/data/hyperloglog/registers.ts';
import { Sketch } from '../../src/data/hyperloglog/sketch.ts';
import { CORRUPT, damaged, HEADER_BYTES, NO_SKETCH } from '../support/damaged-sketch.ts';
import { startImportSource } from '../support/import-source.ts';
import { isEnabled } from './support/installed-clients.ts';

const SEEDS = seedsUpTo(completeOr(8, 2));
const DENSE_LENGTH = 12_304;

function elements(random: RandomStream, count: number): string[] {
  const bytes = (): number[] => Array.from({ length: random.int(0, 26) }, () => random.int(0, 255));
  return Array.from({ length: count }, () => String.fromCharCode(...bytes()));
}

async function valueAt(client: RespClient, key: string): Promise<string> {
  const reply = await client.call('get', key);
  return reply.slice(reply.indexOf('\n') + 1, -2);
}

describe.runIf(isEnabled('redis-server', '--version'))('HyperLogLogs in the gateway and in redis-server', () => {
  let redis: RespClient;
  let kvorum: RespClient;
  let importAll: () => Promise<unknown>;

  beforeAll(async () => {
    const source = await startImportSource();
    const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
    const gateway = await serveRedis(cluster);
    redis = source.redis;
    kvorum = await gateway.open();
    importAll = () => source.importInto(cluster.client).done;
    return async () => {
      await source[Symbol.asyncDispose]();
      await gateway[Symbol.asyncDispose]().finally(() => cluster.close());
    };
  }, 60_000);

  beforeEach(() => expectSame(['flushall']));

  async function expectSame(...commands: Word[][]): Promise<string[]> {
    const [actual, expected] = await Promise.all([kvorum.pipeline(commands), redis.pipeline(commands)]);
    expect(actual).toEqual(expected);
    return actual;
  }

  it.for(SEEDS)('give equal counts as they grow, merge and are swapped, seed %i', async (seed) => {
    const random = new RandomStream(seed, 'counters');
    const anyKey = (): string => random.pick(['a', 'b', 'c']);
    const movedForms = new Set<string>();
    for (let size = 1; size < 10_000; size = Math.ceil(size * 1.2)) {
      const key = anyKey();
      await expectSame(
        ['pfadd', key, ...elements(random, size)],
        ...elements(random, 10).map((element) => ['pfadd', key, element]),
        ['pfcount', key],
        ['pfcount', anyKey(), anyKey(), 'absent'],
        ['pfmerge', random.pick([key, 'union', 'union']), anyKey(), anyKey()],
        ['pfcount', 'union'],
      );
      if (random.chance(0.5)) continue;
      const [ours, theirs] = await Promise.all([valueAt(kvorum, key), valueAt(redis, key)]);
      await Promise.all([kvorum.call('set', key, theirs), redis.call('set', key, ours)]);
      await expectSame(['pfcount', key]);
      movedForms.add(ours.length === DENSE_LENGTH ? 'dense' : 'sparse');
    }
    expect([...movedForms]).toEqual(['sparse', 'dense']);
  });

  it('hold the same bytes from the empty counter to one of a million elements, and keep their TTL', async () => {
    await expectSame(['pfadd', 'a'], ['get', 'a'], ['expire', 'a', 1000]);
    for (let at = 0; at < 2000; at += 10)
      await expectSame(['pfadd', 'a', ...seedsUpTo(10).map((n) => at + n)], ['get', 'a']);
    for (let at = 0; at < 1_000_000; at += 20_000)
      await expectSame(['pfadd', 'a', ...seedsUpTo(20_000).map((n) => at + n)], ['get', 'a']);
    await expectSame(['pfadd', 'b', '\xfe'.repeat(1_000_003)], ['get', 'b'], ['pfmerge', 'a', 'b'], ['pfcount', 'a']);
    expect(await kvorum.call('persist', 'a')).toBe(':1\r\n');
  });

  it('give equal estimates for low and high register values', async () => {
    const random = new RandomStream(1, 'heights');
    for (let lowest = 0; lowest < 49; lowest += 1) {
      const registers = emptyRegisters().map(() => Math.min(RANK_MAX, lowest + Math.clz32(random.nextUint32())));
      await expectSame(['set', 'a', Sketch.of(registers).value], ['pfcount', 'a']);
    }
  });

  it.for([100, 5000])('go on counting after an import of %i elements', async (count) => {
    const random = new RandomStream(count, 'import');
    await redis.call('pfadd', 'a', ...elements(random, count));
    await redis.call('pfcount', 'a');
    await importAll();
    await expectSame(['pfcount', 'a'], ['pfadd', 'a', ...elements(random, count)], ['pfcount', 'a']);
    expect((await valueAt(kvorum, 'a')).slice(HEADER_BYTES)).toBe((await valueAt(redis, 'a')).slice(HEADER_BYTES));
  });

  it.for([0, 5, 1000, 5000])('reply alike to damaged counters of %i elements', async (count) => {
    const random = new RandomStream(count, 'damage');
    await redis.call('pfadd', 'intact', ...elements(random, count));
    const intact = await valueAt(redis, 'intact');
    const errors = new Set<string>();
    for (let round = 0; round < 500; round += 1) {
      const value = damaged(intact, random);
      const replies = await expectSame(
        ['set', 'a', value],
        ['pfadd', 'a'],
        ['pfcount', 'a'],
        ['pfcount', 'absent', 'a'],
        ['pfmerge', 'union', 'a'],
        ['pfcount', 'union'],
        ['del', 'union'],
      );
      for (const reply of replies) if (reply.startsWith('-')) errors.add(reply.slice(1, -2));
      // Redis's PFADD reads only the runs before its register, and so misses most damage.
      if (!replies.includes(`-${CORRUPT}\r\n`)) await expectSame(['pfadd', 'a', round], ['pfcount', 'a']);
    }
    expect(errors).toEqual(new Set(intact.length === DENSE_LENGTH ? [NO_SKETCH] : [NO_SKETCH, CORRUPT]));
  });
});
