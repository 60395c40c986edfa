/** Reads the environment, starts the service, and stops it at a signal. */
import { readFileSync } from 'node:fs';
import { open } from 'kvorum/local';
import type { User } from './service.js';
import { startService } from './service.js';

const SHUTDOWN_MS_MAX = 20_000;
const { KVORUM_URL = './data', REDIS_URL, PORT = '3000' } = process.env;

const db = await open(KVORUM_URL, { redis: true });
const url = REDIS_URL ?? db.redisUrl;
if (url === undefined) throw new Error("KVORUM_URL names a cluster, so set REDIS_URL to that cluster's Redis port");

// The Redis port has the cluster's certificate, so the Redis client needs the CA that KVORUM_URL names.
const caFile = new URLSearchParams(KVORUM_URL.trim().split('?')[1]).get('ca');
const redis = caFile === null ? { url } : { url, tls: { ca: readFileSync(caFile) } };

const sendMail = (user: User) => console.log(`welcome mail to ${user.email}`);
const service = await startService({ db, redis, sendMail, port: Number(PORT) });
// The listeners stay, because Ctrl-C can arrive twice: from the terminal and from npm.
const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
console.log(`listening on ${service.url}`);

await stopped;
// BullMQ would wait for an unreachable cluster without limit.
setTimeout(() => process.exit(1), SHUTDOWN_MS_MAX).unref();
await service.close();
await db.close();
