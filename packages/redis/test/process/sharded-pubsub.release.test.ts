/** Sharded pub/sub on real servers, with Socket.IO's sharded adapter. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createShardedAdapter } from '@socket.io/redis-adapter';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';
import { expect, it } from 'vitest';
import { ioredisAt, nodeRedisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST } from '@kvorum/test-support/servers/platform';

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
