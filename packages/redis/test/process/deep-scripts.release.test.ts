/** Scripts that nest deeply get the reply of a real Redis, and leave the engine intact for the next script. */
import { Noise, startTestCluster } from '@kvorum/testing';
import { beforeAll, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient } from '@kvorum/test-support/redis/resp-client';
import { completeOr, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { DEEP_SCRIPTS } from '../support/deep-scripts.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

/** It uses the engine's static data: the tables of the parser, of number formats and of cjson. */
const PLAIN = `return ('%5.2f'):format(cjson.decode('{"price":1.5}').price * 2)`;

describe.runIf(process.env['CI'] !== undefined || hasRedisServer())('a deep script', () => {
  let redis: RespClient;
  let gateway: RespClient;

  beforeAll(async () => {
    const [real, cluster] = await Promise.all([startRedisServer(), startTestCluster({ nodes: 1, partitions: 1 })]);
    const served = await serveRedis(cluster);
    [redis, gateway] = await Promise.all([real.open(), served.open()]);
    return async () => {
      for (const each of [real, served, cluster]) await each[Symbol.asyncDispose]();
    };
  });

  const expectIntact = async (name: string): Promise<void> =>
    expect(await gateway.call('eval', `${PLAIN} -- ${name}`, 0), name).toBe('$5\r\n 3.00\r\n');

  it.each(sampleOf(DEEP_SCRIPTS, 4))('of $name gets the same reply as in redis-server', async ({ name, script }) => {
    const noise = new Noise(1);
    const seeded = seedsUpTo(completeOr(20, 4)).flatMap(() => [1 + noise.below(200), 200 + noise.below(9000)]);
    for (const depth of [
      32,
      33,
      60,
      61,
      99,
      100,
      196,
      197,
      198,
      199,
      200,
      201,
      1000,
      1001,
      3999,
      7990,
      7998,
      7999,
      8000,
      ...seeded,
    ]) {
      const replyOf = (client: RespClient): Promise<string> => client.call('eval', script, 1, 'written', depth);
      expect(await replyOf(gateway), `depth ${depth}`).toBe(await replyOf(redis));
      await expectIntact(`${name} ${depth}`);
    }
  });

  it('that exhausts the stack of the thread writes nothing', async () => {
    const { script } = DEEP_SCRIPTS.find(({ name }) => name === 'patterns');
    expect(await gateway.call('eval', script, 1, 'unwritten', 1_000_000)).toMatch(/^-ERR .* wrote nothing/);
    expect(await gateway.call('exists', 'unwritten')).toBe(':0\r\n');
    await expectIntact('after the exhausted stack');
  });
});
