/** A subscription gets the messages from the arrival of its command on, after its confirmation. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient } from '@kvorum/test-support/redis/resp-client';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { SubscriberCounts } from '../src/services/pubsub/subscriber-counts.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const [near, far] = [await serveRedis(cluster), await serveRedis(cluster)];
afterAll(async () => {
  for (const each of [near, far, cluster]) await each[Symbol.asyncDispose]();
});

const confirmation = (verb: string, name: string, count: number) => `*3${frame([verb, name]).slice(2)}:${count}\r\n`;
const read = (redis: RespClient, count: number) => Promise.all(Array.from({ length: count }, () => redis.next()));

/** Sends the commands, and holds their commit until the returned function is called. */
async function sendUncommitted(subscriber: RespClient, ...commands: string[][]): Promise<() => void> {
  const { write } = SubscriberCounts.prototype;
  const spy = vi.spyOn(SubscriberCounts.prototype, 'write');
  onTestFinished(() => spy.mockRestore());
  let commit: () => void;
  const committed = new Promise<void>((resolve) => (commit = resolve));
  spy.mockImplementation(function (this: SubscriberCounts, event) {
    return committed.then(() => write.call(this, event));
  });
  subscriber.write(commands.map(frame).join(''));
  await expect.poll(() => spy.mock.calls.length).toBeGreaterThan(0);
  return commit!;
}

it.each([
  ['subscribe', 'publish', ['message']],
  ['psubscribe', 'publish', ['pmessage', 'result']],
  ['ssubscribe', 'spublish', ['smessage']],
])('%s gets a message that another node commits before the subscription', async (verb, publish, head) => {
  using subscriber = await near.open();
  using publisher = await far.open();
  const commit = await sendUncommitted(subscriber, [verb, 'result']);
  await publisher.call(publish, 'result', 'done');
  commit();
  expect(await read(subscriber, 2)).toEqual([confirmation(verb, 'result', 1), frame([...head, 'result', 'done'])]);
  await subscriber.call('reset');
});

it('keeps messages in order for subscriptions that wait behind other changes', async () => {
  using subscriber = await near.open();
  using publisher = await far.open();
  await subscriber.pipeline(['stays', 'ends', 'returns'].map((name) => ['subscribe', name]));
  const changes = [
    ['unsubscribe', 'ends', 'returns'],
    ['subscribe', 'begins', 'returns'],
  ];
  const commit = await sendUncommitted(subscriber, ...changes, ['ping']);
  for (const name of ['begins', 'ends', 'returns', 'stays']) await publisher.call('publish', name, 'text');
  commit();
  expect(await read(subscriber, 8)).toEqual([
    confirmation('unsubscribe', 'ends', 2),
    confirmation('unsubscribe', 'returns', 1),
    confirmation('subscribe', 'begins', 2),
    confirmation('subscribe', 'returns', 3),
    ...['begins', 'returns', 'stays'].map((name) => frame(['message', name, 'text'])),
    frame(['pong', '']),
  ]);
});

it('forgets an unconfirmed subscription whose connection closes', async () => {
  await using gateway = await serveRedis(cluster);
  using subscriber = await gateway.open();
  using other = await gateway.open();
  const commit = await sendUncommitted(subscriber, ['subscribe', 'brief'], ['unsubscribe', 'brief']);
  subscriber.socket.destroy();
  await expect.poll(() => other.call('info', 'stats')).toContain('pubsub_channels:0');
  commit();
});

it('counts held messages against the buffers', async () => {
  await using gateway = await serveRedis(cluster, { redisBufferedBytesMax: 5 * 1024 * 1024 });
  using subscriber = await gateway.open();
  using publisher = await far.open();
  const commit = await sendUncommitted(subscriber, ['subscribe', 'flood']);
  for (let sent = 0; sent < 12; sent += 1) await publisher.call('publish', 'flood', 'x'.repeat(512 * 1024));
  expect(await subscriber.next()).toBe('closed');
  commit();
});

it('gets no message whose PUBLISH the same node has answered', async () => {
  using subscriber = await near.open();
  for (let round = 0; round < 10; round += 1) {
    const replies = await subscriber.pipeline([
      ['publish', 'past', round],
      ['subscribe', 'past'],
      ['unsubscribe', 'past'],
    ]);
    expect(replies).toEqual([':0\r\n', confirmation('subscribe', 'past', 1), confirmation('unsubscribe', 'past', 0)]);
  }
});
