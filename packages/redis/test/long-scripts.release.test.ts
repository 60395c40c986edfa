/** The Lua engine's memory holds the scripts of a job queue whose jobs have 8 MiB of data and of result. */
import { startTestCluster } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { brief, MIB, textOf } from './support/long-values.ts';

const FETCH = "return redis.call('hgetall', KEYS[1])";
const FINISH = `redis.call('hset', 'done', 'result', ARGV[1]) redis.call('xadd', 'events', '*', 'result', ARGV[1]) ${FETCH}`;

it.each([32, 13])('runs scripts on job hashes with 8 MiB fields under a result limit of %d MiB', async (limit) => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster, { redisResultBytesMax: limit * MIB });
  using redis = await gateway.open();
  const [data, other, result] = [1, 2, 3].map((seed) => textOf(seed, 8 * MIB));
  await redis.call('hset', 'job', 'data', data);
  await redis.call('hset', 'done', 'data', other);
  const expectFields = async (fields: string[], script: string, ...args: string[]) =>
    expect.soft(brief(await redis.call('eval', script, 1, ...args))).toBe(brief(frame(fields)));
  for (let round = 0; round < 2; round += 1) {
    await expectFields(['data', data], FETCH, 'job');
    await expectFields(['data', other], FETCH, 'done');
  }
  await expectFields(['data', data], FINISH, 'job', result);
  await expectFields(['data', other, 'result', result], FETCH, 'done');
  const repeats = "local all, text = {}, string.rep('x', 2e6) for at = 1, 1e4 do all[at] = text end return all";
  expect(await redis.call('eval', repeats, 0)).toMatch(/^-ERR the request reads or returns more than/);
});

it('names --memory and writes nothing if a small budget cannot hold the data or result of a job', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster, { redisResultBytesMax: 4 * MIB });
  using redis = await gateway.open();
  const refusal = /^-ERR .* \d+ bytes; .*, or raise --memory/;
  for (const mebibytes of [3, 5, 8])
    expect(await redis.call('eval', FINISH, 1, 'job', textOf(1, mebibytes * MIB))).toMatch(refusal);
  expect(await redis.call('exists', 'done', 'events')).toBe(':0\r\n');
  await redis.call('hset', 'job', 'data', textOf(2, 8 * MIB));
  expect(await redis.call('eval', FETCH, 1, 'job')).toMatch(refusal);
});
