/** The gateway and a real Redis get the same commands on consumer groups, and must reply with the same bytes. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { beforeAll, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { completeOr, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { asStored } from '@kvorum/client/internal';
import { decodeLink } from '../../src/data/value.ts';
import { fromBytes } from '../../src/resp/reply.ts';
import { GroupCommands, STREAMS, withRoundedTimes } from '../support/group-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const PIPELINES_PER_SEED = 100;
const runs = sampleOf(seedsUpTo(completeOr(10, 2)), 10).flatMap((seed) =>
  [false, true].map((isPaged) => ({ seed, isPaged })),
);

describe.runIf(process.env['CI'] !== undefined || hasRedisServer())('consumer groups', () => {
  let redis: Awaited<ReturnType<typeof startRedisServer>>;
  let gateway: Awaited<ReturnType<typeof serveRedis>>;

  beforeAll(async () => {
    redis = await startRedisServer();
    return () => redis[Symbol.asyncDispose]();
  });

  beforeAll(async () => {
    const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
    gateway = await serveRedis(cluster);
    return () => gateway[Symbol.asyncDispose]().finally(() => cluster.close());
  }, 60_000);

  it.for(runs)('reply as in redis-server, with seed $seed and pages $isPaged', async ({ seed, isPaged }) => {
    using real = await redis.open();
    using own = await gateway.open();
    const generator = new GroupCommands(seed, isPaged);
    const opening = [['hello', 2 + ((seed + Number(isPaged)) % 2)], ...generator.opening()];
    await Promise.all([real.pipeline(opening), own.pipeline(opening)]);
    const stored = await gateway.client.get(STREAMS[0], asStored({}));
    expect(decodeLink(fromBytes(stored.value)) !== undefined).toBe(isPaged);
    for (let round = 0; round < PIPELINES_PER_SEED; round += 1) {
      const commands = generator.pipeline();
      const [expected, actual] = await Promise.all([real.pipeline(commands), own.pipeline(commands)]);
      for (const [at, reply] of actual.entries()) {
        const sent = JSON.stringify(commands.slice(0, at + 1).map((words) => words.join(' ').slice(0, 150)));
        expect(withRoundedTimes(reply), sent).toBe(withRoundedTimes(expected[at]));
      }
    }
  });
});
