/** Many deep pipelines take a bounded part of a gateway's memory and of its event loop. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { seedsUpTo } from '@kvorum/test-support/sample';
import { RandomStream } from '../../../simulations/src/world/random-stream.ts';
import { COMMAND_TURNS, LoopTurns } from '../src/execution/threads/loop-turns.ts';
import { Inbox } from '../src/inbox.ts';
import { DEPTH_MAX, PipelineDepths } from '../src/pipeline-depths.ts';
import { toBytes } from '../src/resp/reply.ts';

const MIB = 1024 * 1024;

it.each(seedsUpTo(20))('parses no more commands than are asked for, and loses none (seed %i)', (seed) => {
  const random = new RandomStream(seed, 'pipeline');
  const sent = Array.from({ length: 100 }, (_, at) => ['echo', String(at).repeat(random.int(1, 30))]);
  const input = sent.map((words, at) => (at % 3 === 0 ? `${words.join(' ')}\r\n` : frame(words))).join('');
  const inbox = new Inbox(MIB);
  const received = [];
  for (let at = 0; at < input.length || inbox.bytes > 0;) {
    const end = at + random.int(1, 400);
    if (at < input.length) inbox.add(toBytes(input.slice(at, end)));
    at = end;
    const count = random.int(0, 4);
    expect(inbox.parse(count)).toBeUndefined();
    expect(inbox.commands.length).toBeLessThanOrEqual(count);
    received.push(...inbox.commands);
    inbox.remove(count);
  }
  expect([received, inbox.bytes, inbox.parser.bufferedBytes]).toEqual([sent, 0, 0]);
});

it('divides the commands among busy connections, and gives a lone one the full depth', () => {
  const depths = new PipelineDepths(4 * MIB);
  const connections = Array.from({ length: 50 }, () => ({}));
  const takeShare = (connection: object): number => {
    const depth = depths.allowedFor(connection);
    depths.record(connection, depth);
    return depth;
  };
  let allowed: number[] = [];
  for (let round = 0; round < 50; round += 1) allowed = connections.map(takeShare);
  expect(Math.max(...allowed)).toBeLessThan(2 * Math.min(...allowed));
  expect(allowed.reduce((sum, depth) => sum + depth)).toBeLessThan(4096);
  for (const connection of connections) depths.remove(connection);
  expect(depths.allowedFor({})).toBe(DEPTH_MAX);
});

it('starts no batch in a turn whose time is used up', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const turns = new LoopTurns(COMMAND_TURNS);
  const order: string[] = [];
  const batches = [...'abc'].map((name) =>
    turns.run(() => {
      order.push(name);
      vi.advanceTimersByTime(15);
    }),
  );
  expect(order).toEqual(['a', 'b']);
  await nextTurn();
  await Promise.all(batches);
  expect(order).toEqual(['a', 'b', 'c']);
});

it('answers pipelines that would exceed the buffers if they were parsed at once', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster, { redisBufferedBytesMax: MIB / 2 });
  const clients = await Promise.all(Array.from({ length: 4 }, () => gateway.open()));
  onTestFinished(() => clients.forEach(({ socket }) => socket.destroy()));
  for (const redis of clients) redis.write('get k\r\n'.repeat(3000));
  for (const redis of clients) {
    const replies = new Set<unknown>();
    for (let count = 0; count < 3000; count += 1) replies.add(await redis.next());
    expect([...replies]).toEqual(['$-1\r\n']);
  }
});
