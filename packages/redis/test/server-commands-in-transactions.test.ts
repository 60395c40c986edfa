/** INFO, CONFIG and PUBSUB in a MULTI and in scripts. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { Store } from '../src/execution/transaction/store.ts';
import { SubscriberCounts } from '../src/services/pubsub/subscriber-counts.ts';
import { DeferredCommands } from '../src/session/deferred-commands.ts';
import { Shared } from '../src/shared.ts';

const SETTING = 'notify-keyspace-events';
const CLUSTER_INFO = '# Cluster\r\ncluster_enabled:0\r\n';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
afterAll(() => gateway[Symbol.asyncDispose]().finally(() => cluster.close()));
beforeEach(() => redis.call('config', 'set', SETTING, ''));
afterEach(() => vi.restoreAllMocks());

/** Returns the reply to the last command. */
async function send(commands: string): Promise<string | undefined> {
  return (await redis.pipeline(commands.split('; ').map((command) => command.split(' ')))).at(-1);
}

it('EXEC returns the reply of INFO at its place', async () => {
  expect(await send('multi; echo a; info cluster; echo b; exec')).toBe(frame(['a', CLUSTER_INFO, 'b']));
});

it('a script gets INFO as a string, and the counts of PUBSUB', async () => {
  using subscriber = await gateway.open();
  await subscriber.call('ssubscribe', 'news');
  const script = "return {redis.call('info', 'cluster'), redis.call('pubsub', 'shardnumsub', 'news')[2] .. ''}";
  expect(await redis.call('eval_ro', script, 0)).toBe(frame([CLUSTER_INFO, '1']));
});

it.each([
  ['a changed watched key', 'watch a; set a 1; multi', 'exec', '*-1'],
  ['a refused command', 'multi', 'config get; exec', '-EXECABORT'],
  ['DISCARD', 'multi', 'discard', '+OK'],
])('a queued CONFIG SET has no effect after %s', async (_, before, after, reply) => {
  expect(await send(`${before}; config set ${SETTING} Ex; ${after}`)).toContain(reply);
  expect(await send(`multi; config get ${SETTING}; exec`)).toBe(`*1\r\n${frame([SETTING, ''])}`);
});

it('a queued CONFIG SET has no effect from an attempt that conflicts', async () => {
  vi.spyOn(Store.prototype, 'commit').mockImplementationOnce(async function (this: Store, ...args) {
    await gateway.own.put('count', '10');
    return this.commit(...args);
  });
  expect(
    await send(`multi; config get ${SETTING}; config set ${SETTING} K; incr count; config get notify*; exec`),
  ).toBe(`*4\r\n${frame([SETTING, ''])}+OK\r\n:11\r\n${frame([SETTING, 'K'])}`);
});

it('the data replies of EXEC count among the buffers while a queued command waits', async () => {
  await redis.call('set', 'wide', 'x'.repeat(100_000));
  const hold = vi.spyOn(Shared.prototype, 'hold');
  let heldBytes: number | undefined;
  vi.spyOn(SubscriberCounts.prototype, 'subscribersOf').mockImplementationOnce(() => {
    heldBytes = hold.mock.lastCall?.[0].bufferedBytes;
    return Promise.resolve(0);
  });
  await send('multi; get wide; pubsub numsub news; exec');
  expect(heldBytes).toBeGreaterThan(100_000);
});

it('queued commands do not run once the earlier replies exceed the limit', async () => {
  const deferred = new DeferredCommands();
  const reply = frame([1, 2, 3].map(() => deferred.add(['info'])[1] as string));
  const run = vi.fn(() => Promise.resolve('+OK\r\n'));
  expect(await deferred.complete(reply, 8, run)).toMatch(/^\*3\r\n\+OK\r\n\+OK\r\n-ERR the command did not run/);
  expect(run).toHaveBeenCalledTimes(2);
});
