/** The visits of the Redis port. */
import { once } from 'node:events';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { HOST } from '../lib/processes.js';

/** Enough for a collection to be stored in pages, and for a scan to need a cursor. */
const MEMBERS = 500;
const JOBS = 3;
const TTL_MS = 2000;

export const redisVisits = [converse, disappear, runQueue, collect];

/** A new connection gets a message, runs a new script and a MULTI, and quits. */
async function converse({ redisPort, redis }, name) {
  const visitor = new Redis(redisPort, HOST, { connectionName: name });
  try {
    await visitor.subscribe(name);
    await Promise.all([once(visitor, 'message'), redis.publish(name, 'hello')]);
    await visitor.unsubscribe(name);
    await visitor.eval(`return redis.call('SET', KEYS[1], '${name}', 'PX', ${TTL_MS})`, 1, name);
    await visitor.watch(name);
    await visitor.multi().xadd(`${name}:log`, '*', 'by', name).pexpire(`${name}:log`, TTL_MS).exec();
  } finally {
    await visitor.quit();
  }
}

/** Resets a connection that is subscribed, and one that watches a key and is blocked. */
async function disappear({ redisPort }, name) {
  const connect = () => new Redis(redisPort, HOST, { retryStrategy: null }).on('error', () => undefined);
  const [subscriber, blocked] = [connect(), connect()];
  await blocked.watch(name);
  const popping = blocked.blpop(name, 0).catch(() => undefined);
  await subscriber.psubscribe(`${name}:*`);
  for (const { stream } of [subscriber, blocked]) stream.resetAndDestroy();
  await popping;
}

/** A new BullMQ queue runs a few jobs, and is removed. */
async function runQueue({ redisPort, redis }, name) {
  const queue = new Queue(name, { connection: redis });
  const worker = new Worker(name, async () => undefined, { connection: { host: HOST, port: redisPort } });
  try {
    for (let job = 0; job < JOBS; job += 1) await Promise.all([once(worker, 'completed'), queue.add('job', {})]);
  } finally {
    await worker.close();
    await queue.obliterate({ force: true });
    await queue.close();
  }
}

/** Creates a large hash that is deleted and a large sorted set that expires, and abandons a scan. */
async function collect({ redis }, name) {
  const members = Array.from({ length: MEMBERS }, (_, number) => [number, `${name}-member-${number}`]).flat();
  await redis.hset(`${name}:hash`, members);
  await redis.hscan(`${name}:hash`, 0);
  await redis.del(`${name}:hash`);
  await redis.zadd(`${name}:ranks`, members);
  await redis.pexpire(`${name}:ranks`, TTL_MS);
}
