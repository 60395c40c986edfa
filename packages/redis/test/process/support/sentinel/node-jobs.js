/** Usage: node-jobs.js bullmq|node-redis. See sentinel.release.test.ts for the variables and the output. */
import console from 'node:console';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { createSentinel, ErrorReply } from 'redis';

/** One failover can reject two attempts: when the connection closes, and when the client changes to the new primary. */
const SUBSCRIBE_ATTEMPTS = 3;

const { PORTS, CA_FILE, TOKEN: password } = process.env;
const sentinels = PORTS.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const tls = CA_FILE && { ca: readFileSync(CA_FILE) };
const report = (error) => console.log(String(error));

function startBullMq() {
  const connection = {
    name: 'kvorum',
    sentinels,
    failoverDetector: true,
    connectTimeout: 2000,
    sentinelCommandTimeout: 1000,
    disconnectTimeout: 200,
    retryStrategy: (attempt) => Math.min(50 * attempt, 2000),
    sentinelReconnectStrategy: () => 1000,
    ...(tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true, password, sentinelPassword: password }),
  };
  const options = { connection, prefix: 'app' };
  new Worker('{jobs}', async ({ data }) => console.log(`ran ${data.number}`), options).on('error', report);
  const queue = new Queue('{jobs}', options).on('error', report);
  return (number) => queue.add('job', { number });
}

/** node-redis restores confirmed subscriptions after a failover, but rejects a SUBSCRIBE that was in flight. */
async function subscribe(redis, channel, listener) {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await redis.subscribe(channel, listener);
    } catch (error) {
      if (error instanceof ErrorReply || attempt === SUBSCRIBE_ATTEMPTS) throw error;
      report(error);
    }
  }
}

async function startNodeRedis() {
  const socket = { connectTimeout: 2000, ...(tls && { tls: true, ...tls }) };
  const redis = createSentinel({
    name: 'kvorum',
    sentinelRootNodes: sentinels,
    RESP: tls ? 3 : 2,
    nodeClientOptions: { password, socket },
    sentinelClientOptions: { password, pingInterval: 1000, socket: { ...socket, socketTimeout: 3000 } },
  });
  await redis.on('error', report).connect();
  await subscribe(redis, 'app:news', (number) => console.log(`ran ${number}`));
  return (number) => redis.publish('app:news', String(number));
}

const add = process.argv[2] === 'bullmq' ? startBullMq() : await startNodeRedis();
for (let number = 1; ; number += 1) {
  await add(number).then(() => console.log(`added ${number}`), report);
  await delay(100);
}
