/** How real ioredis and BullMQ connections retry with the result of `redisOptions`. */
import { Queue, QueueEvents, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePort } from '@kvorum/test-support/servers/bench';
import { HOST } from '@kvorum/test-support/servers/platform';
import { installedIoredis } from '../src/redis/installed-ioredis.ts';
import { ioredisOptions } from '../src/redis/ioredis-options.ts';

const ignore = (): void => undefined;
const port = await freePort();
const ENDPOINTS = {
  directory: { type: 'directory', login: () => ({ port, password: 'secret' }) },
  cluster: { type: 'cluster', sentinelName: 'kvorum', sentinels: [{ host: HOST, port }], credentials: undefined },
} as const;

function redisWith(options: object): Redis {
  const redis = new Redis(options).on('error', ignore);
  onTestFinished(() => redis.disconnect());
  return redis;
}

describe.each(['directory', 'cluster'] as const)('with the options for a %s', (type) => {
  const connection = ioredisOptions(ENDPOINTS[type], false, installedIoredis());

  it('a command gives up while no server listens, and the client keeps reconnecting', async () => {
    const redis = redisWith({ ...connection, maxRetriesPerRequest: 1 });
    await expect(redis.incr('visits')).rejects.toMatchObject({ name: 'MaxRetriesPerRequestError' });
    await new Promise((resolve) => redis.once('reconnecting', resolve));
  });

  it("a worker's command keeps waiting until the client disconnects", async () => {
    const redis = redisWith({ ...connection, maxRetriesPerRequest: null, retryStrategy: () => 0 });
    const reply = redis.incr('visits').catch(({ message }: Error) => message);
    for (let attempt = 0; attempt < 25; attempt += 1)
      await new Promise((resolve) => redis.once('reconnecting', resolve));
    redis.disconnect();
    expect(await reply).toBe('Connection is closed.');
  });

  it("only workers' connections resend", () => {
    const created: { autoResendUnfulfilledCommands: boolean }[] = [];
    const { Connector } = connection as never as { Connector: new (options: object) => object };
    class Recording extends Connector {
      constructor(options) {
        super(options);
        created.push(options);
      }
    }
    // Without a retry, every connection ends by itself.
    const recorded = { ...connection, Connector: Recording, retryStrategy: () => null };
    const shared = redisWith({ ...recorded, maxRetriesPerRequest: null });
    const users = [
      new Queue('mail', { connection: recorded }),
      new Worker('mail', async () => undefined, { connection: recorded, name: 'first', autorun: false }),
      new Queue('mail', { connection: recorded }),
      new QueueEvents('mail', { connection: recorded, autorun: false }),
      new Queue('mail', { connection: recorded }),
      new Worker('mail', async () => undefined, { connection: shared, autorun: false }),
    ];
    for (const user of users) user.on('error', ignore);
    redisWith(recorded);
    redisWith({ ...recorded, maxRetriesPerRequest: null, connectionName: 'shop:jobs' });
    const resending = created.flatMap(({ autoResendUnfulfilledCommands }, at) =>
      autoResendUnfulfilledCommands ? at : [],
    );
    expect([created.length, resending]).toEqual([10, [0, 2, 3, 5, 7, 9]]);
  });
});
