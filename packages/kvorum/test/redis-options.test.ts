/** What `redisOptions` refuses, and how its options follow a login. process/redis-options.release.test.ts uses them. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Client } from '@kvorum/client';
import { redisOptions } from '../src/local.ts';
import { ioredisOptions } from '../src/redis/ioredis-options.ts';
import type { TestCluster } from '../src/testing.ts';
import { startTestCluster } from '../src/testing.ts';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  client = await cluster.connect();
});
afterAll(() => cluster.close());

const refusal = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

it('names the flag that a cluster without a Redis port lacks', async () => {
  await expect(redisOptions(client)).rejects.toMatchObject(refusal('unsupported', '--redis-port'));
});

it.each([undefined, 'bull', 'shop'])('refuses a namespace with the prefix %s', async (prefix) => {
  const options = redisOptions(client.namespace('shop/'), { prefix });
  await expect(options).rejects.toMatchObject(refusal('bad-request', '{ prefix: "shop/bull" }'));
});

it.each([undefined, null, '', {}, 7, 'redis://:secret@db-1:6379'])('refuses the source %j', async (source) => {
  const error = await redisOptions(source as never).catch((error: Error) => error);
  expect(error).toMatchObject({ code: 'bad-request', message: expect.not.stringContaining('secret') });
});

it.each([{ prefix: 1 }, { worker: 'yes' }, { keyPrefix: 'a' }, { ioredis: {} }, { ioredis: null }])(
  'refuses the options %j',
  async (options) => {
    const [name = ''] = Object.keys(options);
    await expect(redisOptions(client, options as never)).rejects.toMatchObject(refusal('bad-request', name));
  },
);

it('reconnects with the current login, unless the application has set a password', () => {
  let login = { port: 1, password: 'first' };
  const options = ioredisOptions({ type: 'directory', login: () => login }, false);
  const [copy, own] = [{ ...options }, { ...options, password: 'own' }];
  for (const password of ['second', 'third']) {
    login = { port: 2, password };
    for (const each of [copy, own]) each.retryStrategy(1);
    expect([copy, own]).toMatchObject([login, { port: 1, password: 'own' }]);
  }
});

it("lets only a worker's commands wait without a limit, as BullMQ requires of a client that it is given", () => {
  const endpoint = { type: 'directory', login: () => ({ port: 1, password: 'first' }) } as const;
  expect(ioredisOptions(endpoint, true)).toHaveProperty('maxRetriesPerRequest', null);
  expect(ioredisOptions(endpoint, false)).not.toHaveProperty('maxRetriesPerRequest');
});
