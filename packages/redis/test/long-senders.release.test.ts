/** Clients that send long values to one gateway at the same time. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { frame } from '@kvorum/test-support/redis/resp-client';

const OK = '+OK\r\n';
const VALUE = 'x'.repeat(8 * 1024 * 1024);
const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster);
afterAll(async () => {
  for (const each of [gateway, cluster]) await each[Symbol.asyncDispose]();
});

async function callAlone(words: Word[]): Promise<string> {
  using redis = await gateway.open();
  return await redis.call(...words);
}

it("stores a long value while another client pauses mid-command, and that client's value when it resumes", async () => {
  using paused = await gateway.open();
  await new Promise((sent) => paused.socket.write(frame(['set', 'paused', VALUE]).slice(0, -2), sent));
  expect(await callAlone(['set', 'prompt', VALUE])).toBe(OK);
  paused.write('\r\n');
  expect(await paused.next()).toBe(OK);
});

it.each([
  { senders: 40, values: 1 },
  { senders: 10, values: 2 },
])('disconnects none of $senders simultaneous senders of $values long values', async ({ senders, values }) => {
  await callAlone(['set', 'taken', 1]);
  const words = ['msetnx', ...Array.from({ length: values }, () => ['taken', VALUE]).flat()];
  const replies = await Promise.all(Array.from({ length: senders }, () => callAlone(words)));
  expect(new Set(replies)).toEqual(new Set([':0\r\n']));
});
