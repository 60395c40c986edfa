/** The programs of one token share a client, and take turns at the commands that read many keys. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
afterAll(() => cluster[Symbol.asyncDispose]());

it.each([['dbsize'], ['keys', '*'], ['scan', '0']])(
  "serves a program's %s without waiting for all 40 calls of a busier program",
  async (...words) => {
    await using gateway = await serveRedis(cluster);
    const names = [...Array(40).fill('greedy'), 'modest'];
    const connections = await Promise.all(names.map((name) => gateway.openAs(`shop/${name}`)));
    const order: string[] = [];
    await Promise.all(connections.map((redis, place) => redis.call(...words).then(() => order.push(names[place]))));
    expect(order.slice(0, 20)).toContain('modest');
  },
);
