/** Clients that only wait, at a gateway that cannot reach the cluster. */
import { defaultTimings } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { BlockedClients } from '../src/services/blocked-clients.ts';
import { MessageHub } from '../src/services/pubsub/message-hub.ts';
const skipping = skippableTime();

/** Lets the ticks see a time beyond the limit, until the returned function is called. */
function skipAhead(): () => void {
  const spies = [MessageHub, BlockedClients].map(({ prototype }) => {
    const { tick } = prototype;
    return vi.spyOn(prototype, 'tick').mockImplementation(function (this: unknown, nowMs) {
      tick.call(this, nowMs + defaultTimings.redisWaitMs);
    });
  });
  const restore = (): void => spies.forEach((spy) => spy.mockRestore());
  onTestFinished(restore);
  return restore;
}

it('a partitioned gateway disconnects subscribers and blocked clients, but keeps idle connections', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster);
  const watch = vi.spyOn(gateway.own, 'watch');
  using early = await gateway.open();
  using late = await gateway.open();
  using subscriber = await gateway.open();
  using idle = await gateway.open();
  const popped = early.call('blpop', 'watched', 0);
  await expect.poll(() => watch.mock.results.length).toBe(1);
  await watch.mock.results[0]?.value.ready;
  await subscriber.call('subscribe', 'news');

  cluster.partition([gateway.own]);
  const restore = skipAhead();
  const replies = [popped, late.call('blpop', 'never watched', 0), subscriber.next()];
  expect(await skipping(Promise.all(replies))).toEqual(['closed', 'closed', 'closed']);

  restore();
  cluster.heal();
  expect(await idle.call('subscribe', 'news')).toMatch(/^\*3/);
  using publisher = await gateway.open();
  await publisher.call('publish', 'news', 'again');
  expect(await idle.next()).toBe(frame(['message', 'news', 'again']));
});
