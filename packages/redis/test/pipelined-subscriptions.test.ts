/** Pipelines of commands that change subscriptions. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { SubscriberCounts } from '../src/services/pubsub/subscriber-counts.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster);
afterAll(async () => {
  for (const each of [gateway, cluster]) await each[Symbol.asyncDispose]();
});

const confirmation = (verb: string, name: string, count: number) => `*3${frame([verb, name]).slice(2)}:${count}\r\n`;

it.each(['', 'p', 's'])('answers 100 pipelined %ssubscribe commands in order, with few commits', async (prefix) => {
  const write = vi.spyOn(SubscriberCounts.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  using redis = await gateway.open();
  const names = Array.from({ length: 100 }, (_, at) => `room ${at}`);
  const verbs = [`${prefix}subscribe`, `${prefix}unsubscribe`];
  expect(await redis.pipeline(verbs.flatMap((verb) => names.map((name) => [verb, name])))).toEqual([
    ...names.map((name, at) => confirmation(verbs[0], name, at + 1)),
    ...names.map((name, at) => confirmation(verbs[1], name, 99 - at)),
  ]);
  expect(write).toHaveBeenCalled();
  expect(write.mock.calls.length).toBeLessThan(10);
});

it('refuses only the invalid command of a pipeline, and keeps the meaning of a bare unsubscribe', async () => {
  using redis = await gateway.open();
  const commands = ['a', 'x'.repeat(2000), 'b'].map((name) => ['ssubscribe', name]);
  expect(await redis.pipeline([...commands, ['sunsubscribe', 'a'], ['sunsubscribe']])).toEqual([
    confirmation('ssubscribe', 'a', 1),
    expect.stringMatching(/^-ERR a channel has at most/),
    confirmation('ssubscribe', 'b', 2),
    confirmation('sunsubscribe', 'a', 1),
    confirmation('sunsubscribe', 'b', 0),
  ]);
});
