/** Reads the environment, starts the service, and stops it at a signal. */
import { open } from 'kvorum/local';
import type { User } from './service.js';
import { startService } from './service.js';

const SHUTDOWN_MS_MAX = 20_000;
const { KVORUM_URL = './data', PORT = '3000' } = process.env;

const db = await open(KVORUM_URL);
const sendMail = (user: User) => console.log(`welcome mail to ${user.email}`);
const service = await startService({ db, sendMail, port: Number(PORT) });
// The listeners stay, because Ctrl-C can arrive twice: from the terminal and from npm.
const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
console.log(`listening on ${service.url}`);

await stopped;
// BullMQ would wait for an unreachable cluster without limit.
setTimeout(() => process.exit(1), SHUTDOWN_MS_MAX).unref();
await service.close();
await db.close();
