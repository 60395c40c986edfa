/** A read does not overtake a subscription that another connection has sent to the same node. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { PendingSubscriptions } from '../src/services/pubsub/pending-subscriptions.ts';
import { SubscriptionOrder } from '../src/session/subscription-order.ts';

const NIL = '$-1\r\n';
const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const [near, far] = [await serveRedis(cluster), await serveRedis(cluster)];
afterAll(async () => {
  for (const each of [near, far, cluster]) await each[Symbol.asyncDispose]();
});

/** Resolves when the node has received a SUBSCRIBE that waits behind many commits. */
async function subscribeLate(channel: string) {
  const subscriber = await near.openAs('shop');
  onTestFinished(() => void subscriber.socket.destroy());
  const earlier = frame(['subscribe', 'earlier']) + frame(['unsubscribe', 'earlier']);
  subscriber.write(earlier.repeat(50) + frame(['SUBSCRIBE', channel]));
  await subscriber.next();
  return subscriber;
}

it.each([
  ['GET', 'result-1'],
  ['mget', 'other', 'result-2'],
])('%s waits for the subscription to its key, which the next message then reaches', async (...read) => {
  const name = read.at(-1) as string;
  using reader = await near.openAs('shop');
  using publisher = await far.open();
  await subscribeLate(name);
  expect(await reader.call(...read)).toContain(NIL);
  expect(await publisher.call('publish', name, 'done')).toBe(':1\r\n');
});

it('a read waits neither for another name nor for another token', async () => {
  using own = await near.openAs('shop');
  using foreign = await near.openAs('mail');
  await subscribeLate('result-3');
  expect(await Promise.all([own.call('get', 'other'), foreign.call('get', 'result-3')])).toEqual([NIL, NIL]);
  expect(await own.call('publish', 'result-3', 'done')).toBe(':0\r\n');
});

it('a read goes on when the subscriber leaves', async () => {
  using reader = await near.openAs('shop');
  const subscriber = await subscribeLate('result-4');
  const reply = reader.call('get', 'result-4');
  await subscriber.next();
  subscriber.socket.resetAndDestroy();
  expect(await reply).toBe(NIL);
});

it('a read does not wait for a subscription behind a blocked command, or for a refused one', async () => {
  using subscriber = await near.open();
  using reader = await near.open();
  await subscriber.call('multi');
  const commands = [['subscribe', 'result-5'], ['discard'], ['blpop', 'empty', 0], ['subscribe', 'result-5']];
  subscriber.write(commands.map(frame).join(''));
  expect([await subscriber.next(), await subscriber.next()]).toEqual([expect.stringMatching(/^-/), '+OK\r\n']);
  expect(await reader.call('get', 'result-5')).toBe(NIL);
});

it('a read waits only once, and an ended subscription holds no memory', async () => {
  const pending = new PendingSubscriptions();
  const [reader, first, second] = [1, 2, 3].map(() => new SubscriptionOrder({ callerId: 'shop' }, pending));
  const read = ['get', 'a'];
  first.update([['subscribe', 'a', 'a']], false);
  expect(first.heldBytes).toBeGreaterThan(0);
  const wait = reader.prepare(read);
  second.update([['subscribe', 'a']], false);
  first.onAccepted(1, true);
  expect(first.heldBytes).toBe(0);
  first.update([], false);
  expect([await wait?.(), reader.prepare(read)]).toEqual(['', undefined]);
  second.clear();
  expect([pending.isEmpty, first.heldBytes, second.heldBytes]).toEqual([true, 0, 0]);
});
