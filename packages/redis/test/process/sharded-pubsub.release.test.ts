/** Sharded pub/sub on real servers, with Socket.IO's sharded adapter and beside a node of 0.5. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createShardedAdapter } from '@socket.io/redis-adapter';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';
import { expect, it } from 'vitest';
import { ioredisAt, nodeRedisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster, planRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { frame, RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST } from '@kvorum/test-support/servers/platform';
import { Release } from '@kvorum/test-support/servers/release';

it("Socket.IO's sharded adapter broadcasts and serves rooms, with node-redis and ioredis", async () => {
  const bench = testBench();
  const { ports } = await formRedisCluster(bench, 3, { partitions: 4 });
  const startServer = async (port: number, place: number) => {
    const open = place === 2 ? ioredisAt : nodeRedisAt;
    const publisher = await open({ bench, port });
    const subscriber = await open({ bench, port });
    const http = createServer();
    const io = new Server(http, { adapter: createShardedAdapter(publisher, subscriber) });
    await once(http.listen(0, HOST), 'listening');
    const client = connect(`ws://${HOST}:${http.address().port}`, { transports: ['websocket'] });
    // The adapter does not await its commands.
    const settle = () => Promise.all([publisher.ping(), subscriber.ping()]);
    bench.atEnd(async () => {
      client.close();
      await io.close();
      await settle();
    });
    const received: string[] = [];
    client.on('news', (text) => received.push(text));
    const [socket] = await once(io, 'connection');
    if (place > 0) await socket.join('room');
    await settle();
    return { io, id: socket.id, received };
  };
  const servers = await Promise.all(ports.map(startServer));
  const [{ io }] = servers;
  expect((await io.fetchSockets()).map(({ id }) => id).sort()).toEqual(servers.map(({ id }) => id).sort());
  io.to('room').emit('news', 'inside');
  io.except('room').emit('news', 'outside');
  io.emit('news', 'all');
  await expect
    .poll(() => servers.map(({ received }) => received.join(' ')))
    .toEqual(['outside all', 'inside all', 'inside all']);
});

it('hides shard channels from a gateway of 0.5, and still exchanges other messages with it', async () => {
  const last = await Release.of('0.5');
  const { cluster, ports, start } = await planRedisCluster(testBench(), 3, { partitions: 4 });
  ports.forEach((port, place) => cluster.start(place, { program: last.server, flags: ['--redis-port', `${port}`] }));
  await cluster.healthy();
  await cluster.server(0).end('SIGTERM');
  start(0);
  await cluster.healthy();
  using publisher = await RespClient.open(ports[0]);
  using subscriber = await RespClient.open(ports[0]);
  using old = await RespClient.open(ports[1]);
  await subscriber.call('ssubscribe', 'news');
  expect(await old.call('pubsub', 'channels')).toBe('*0\r\n');
  for (const redis of [old, publisher])
    expect(await redis.call('config', 'set', 'notify-keyspace-events', 'Ex')).toMatch(/^-ERR/);
  for (const redis of [old, subscriber]) await redis.call('psubscribe', '*');
  expect(await publisher.call('spublish', 'news', 'sharded')).toBe(':1\r\n');
  expect(await publisher.call('publish', 'news', 'plain')).toBe(':2\r\n');
  expect(await subscriber.next()).toBe(frame(['smessage', 'news', 'sharded']));
  for (const redis of [old, subscriber]) expect(await redis.next()).toBe(frame(['pmessage', '*', 'news', 'plain']));
});
