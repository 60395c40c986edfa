/**
 * Usage: counter.js DIRECTORY. Opens the directory. For each line of input, it counts once with each client, and prints
 * the count and its `redisUrl`. It keeps one Redis client throughout.
 */
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import { open } from 'kvorum/local';

const db = await open(process.argv[2], { redis: true, timeoutMs: 60_000 });
const redis = new Redis(new URL('/0', db.redisUrl).href, { maxRetriesPerRequest: null }).on('error', () => undefined);
const lines = createInterface(process.stdin)[Symbol.asyncIterator]();
while (!(await lines.next()).done) {
  await db.add('count', 1);
  process.stdout.write(`${await redis.incr('count')} ${db.redisUrl}\n`);
}
redis.disconnect();
await db.close();
