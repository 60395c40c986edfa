/** Large replies wait for room in the gateway's buffers. */
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from '@kvorum/common';
import { KvorumError, settingsWith } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { runBatch } from '../src/execution/run-batch.ts';
import { createPageCache } from '../src/execution/threads/page-cache.ts';
import { ReadBudget } from '../src/execution/transaction/read-budget.ts';
import { ordinaryLimits } from '../src/limits.ts';
import { Outbox } from '../src/outbox.ts';
import { ReplyRoom } from '../src/reply-room.ts';

const MIB = 1024 * 1024;
const SHOP = unlistedAccount(['shop']);

afterEach(() => void vi.useRealTimers());

/** A room of 6 MiB, of which one client has not read 5. */
function crowdedRoom() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const clock: Clock = {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    setTimer: (delayMs, callback) => {
      const timer = setTimeout(callback, delayMs);
      return () => clearTimeout(timer);
    },
    defer: setImmediate,
  };
  const room = new ReplyRoom(clock, settingsWith({ limits: { redisBufferedBytesMax: 8 * MIB } }));
  const client = { progressMs: performance.now(), evict: vi.fn(() => room.record(client, 0)) };
  room.record(client, 5 * MIB);
  const budget = new ReadBudget(4 * MIB, room);
  const built: number[] = [];
  const reply = (bytes: number, waitMs = 10_000) =>
    budget.run(SHOP, performance.now() + waitMs, async (hold) => {
      hold(bytes);
      built.push(bytes);
    });
  const pass = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    await nextTurn();
  };
  return { room, client, budget, built, reply, pass };
}

it('delays a large reply until a slow client has read, and lets only small ones pass', async () => {
  const { room, client, budget, built, reply, pass } = crowdedRoom();
  const large = reply(2 * MIB);
  for (let round = 0; round < 5; round += 1) {
    await pass(600);
    client.progressMs = performance.now();
  }
  await reply(1000);
  expect([built, budget.takeReply(1000), budget.takeReply(MIB / 2)]).toEqual([[1000], true, false]);
  room.record(client, 3 * MIB);
  await large;
  expect(client.evict).not.toHaveBeenCalled();
});

it('closes a client that reads nothing, but only when a reply needs its room', async () => {
  const { client, reply, pass } = crowdedRoom();
  await pass(5000);
  await reply(MIB);
  expect(client.evict).not.toHaveBeenCalled();
  await reply(2 * MIB);
  expect(client.evict).toHaveBeenCalledWith('stalled');
});

it('holds back a client with unread replies only while others have some too', () => {
  const { room, client } = crowdedRoom();
  expect(room.mustReadFirst(client)).toBe(false);
  room.record({ ...client }, MIB);
  expect(room.mustReadFirst(client)).toBe(true);
});

it('stops building the replies of a batch as soon as they find no room', () => {
  const busy = new KvorumError('busy', 'no room');
  const batch = { ...ordinaryLimits(4 * MIB), steps: Array.from({ length: 10 }, () => '+OK\r\n'), reads: new Map() };
  const holdReplies = vi.fn((bytes: number) => {
    if (bytes > 10) throw busy;
  });
  const runner = { pageCache: createPageCache(MIB), hasTime: () => true, holdReplies };
  expect(() => runBatch(batch as never, runner)).toThrow(busy);
  expect(holdReplies.mock.calls).toEqual([[5], [10], [15]]);
});

it('refuses a reply that finds no room by its deadline', async () => {
  const { built, reply, pass } = crowdedRoom();
  const failure = reply(2 * MIB, 500).catch((error: unknown) => error);
  await pass(500);
  expect([await failure, built]).toMatchObject([{ code: 'busy', outcome: 'not-applied' }, []]);
});

it('serves a later reply without waiting for a whole earlier burst', async () => {
  const { room, client, built, reply, pass } = crowdedRoom();
  client.progressMs = Infinity;
  const burst = Array.from({ length: 10 }, () => reply(2 * MIB));
  await pass(2000);
  const later = reply(3 * MIB);
  await pass(0);
  room.record(client, 0);
  await Promise.all([...burst, later]);
  expect(built.indexOf(3 * MIB)).toBe(1);
});

it('counts a partly sent reply as a whole, with the copy in its socket', () => {
  const socket = {
    writableCorked: 0,
    writableLength: 0,
    writableNeedDrain: false,
    write: (piece: string) => Object.assign(socket, { writableLength: piece.length, writableNeedDrain: true }),
  };
  const outbox = new Outbox(socket as never);
  outbox.add('x'.repeat(MIB));
  expect([outbox.bytes, outbox.heldBytes]).toEqual([0.75 * MIB, 1.25 * MIB]);
});

it('sends a reply that is larger than the buffers', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster, { redisBufferedBytesMax: MIB });
  using redis = await gateway.open();
  await cluster.client.put('part', 'x'.repeat(500_000));
  expect(await redis.call('mget', 'part', 'part', 'part', 'part')).toHaveLength(2_000_048);
});

it('keeps the reader of a long reply when the buffers shrink', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster, { redisBufferedBytesMax: 2 * MIB });
  using reader = await gateway.open();
  using other = await gateway.open();
  await cluster.client.put('part', 'x'.repeat(500_000));
  // The reply exceeds what the system buffers for a socket.
  const reply = reader.call('mget', ...Array.from({ length: 16 }, () => 'part'));
  await once(reader.socket, 'data');
  reader.socket.pause();
  Object.assign(gateway.limits, { redisBufferedBytesMax: MIB });
  await other.call('ping');
  reader.socket.resume();
  expect(await reply).toHaveLength(8_000_181);
});

const LARGE_READS = [
  ['get', 'page'],
  ['eval', "return string.rep('x', 900000)", 0],
];

it.each(sampleOf(LARGE_READS, 2))(
  'a burst of %s from clients that read nothing stays within the buffers',
  async (...words) => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
    await using gateway = await serveRedis(cluster, { redisBufferedBytesMax: 8 * MIB, redisResultBytesMax: 2 * MIB });
    using reader = await gateway.open();
    await reader.call('set', 'page', 'x'.repeat(900_000));
    expect((await reader.call(...words)).slice(0, 200)).toMatch(/^\$900000/);
    const stalled = await Promise.all(Array.from({ length: 6 }, () => gateway.open()));
    onTestFinished(() => stalled.forEach(({ socket }) => socket.destroy()));
    for (const { socket } of stalled) socket.pause().write(frame(words).repeat(20));
    const closed = (reason: string) => gateway.metrics.value('redis_connections_closed_total', { reason }) ?? 0;
    await expect.poll(() => closed('stalled') + closed('memory'), { timeout: 20_000 }).toBeGreaterThan(0);
    expect(await reader.call(...words)).toHaveLength(900_011);
    expect(closed('memory')).toBe(0);
  },
);
