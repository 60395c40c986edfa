/**
 * The loads of the memory benchmark, which run together in a process of their own. Each is called again when it has
 * ended, and calls `count` for what it has completed: calls, or MiB of scans and backups. Slow readers all use the
 * first server.
 */
import { connect as connectTcp } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { randomKey } from '../lib/load.js';
import { MIB } from '../lib/processes.js';
import { LARGE_KEYS, LARGE_VALUE_BYTES, unread } from '../overload/loads.js';

const SLOW_READERS = 12;
/** Slow readers are replaced after this time. */
const SLOW_MS = 10_000;
const WATCHES = 500;
const RETRY_MS = 100;

const largeValue = new Uint8Array(LARGE_VALUE_BYTES).fill(66);
const smallValue = new Uint8Array(100).fill(67);
const largeKey = () => LARGE_KEYS[Math.floor(Math.random() * LARGE_KEYS.length)];
const never = new Promise(() => undefined);

export const loads = {
  'large-puts': ({ client, count }) => repeat(4, () => client.put(largeKey(), largeValue).then(() => count())),
  'small-puts': ({ client, count }) => repeat(200, () => client.put(randomKey(1e6), smallValue).then(() => count())),
  scans: ({ client, count }) => repeat(1, () => drain(client.scan(), ({ value }) => count(value.length / MIB))),
  listings: ({ access, count }) =>
    repeat(2, async () => {
      const response = await fetch(`http://${access.servers[0]}/v1/kv?prefix=large-`);
      await response.arrayBuffer();
      if (response.ok) count();
    }),
  'slow-native': ({ access }) => unread(access, SLOW_MS / 1000, SLOW_READERS),
  'slow-http': ({ access }) => {
    const [server] = access.servers;
    const get = (route) => `GET /v1/${route} HTTP/1.1\r\nHost: ${server}\r\n\r\n`;
    const port = server.split(':')[1];
    const mget = `mget?${LARGE_KEYS.map((key) => `key=${key}`).join('&')}`;
    const requests = [get(`kv/${largeKey()}`).repeat(12), get('watch?prefix=large-'), get(mget)];
    return Promise.all(requests.map((text) => neverRead(port, text)));
  },
  'slow-redis': ({ redisPort }) => neverRead(redisPort, `GET ${largeKey()}\r\n`.repeat(60)),
  watches: ({ client, count }) => {
    const narrow = Array.from({ length: WATCHES }, (_, n) =>
      drain(client.watch({ prefix: `key-${n + WATCHES}` }), () => count()),
    );
    return Promise.allSettled([...narrow, drain(client.watch({ prefix: 'large-' }))]);
  },
  backups: ({ client, count }) => drain(client.backup(), ({ length }) => count(length / MIB)),
  move: async ({ client, spare, count }) => {
    await client.cluster.change({ type: 'add', addresses: [spare] });
    count();
    await never;
  },
};

if (process.argv[1] === import.meta.filename) {
  process.once('disconnect', () => process.exit());
  process.once('message', async ({ names, target, seconds }) => {
    const counts = {};
    const clients = await Promise.all(
      names.map((name) => connect({ ...target.access, name, timeoutMs: seconds * 1000 })),
    );
    for (const name of names) {
      const client = clients.shift();
      const count = (amount = 1) => void (counts[name] = (counts[name] ?? 0) + amount);
      void repeat(1, () => loads[name]({ ...target, client, count }));
    }
    await delay(seconds * 1000);
    const completed = Object.entries(counts).map(([name, count]) => `${name} ${Math.floor(count)}`);
    process.send(completed.sort(), () => process.exit());
  });
}

/** A greedy client may be refused or disconnected, and tries again. */
function repeat(outstanding, work) {
  const loop = async () => {
    for (;;) await work().catch(() => delay(RETRY_MS));
  };
  return Promise.all(Array.from({ length: outstanding }, loop));
}

async function drain(items, onItem) {
  for await (const item of items) onItem?.(item);
}

async function neverRead(port, requests) {
  const sockets = Array.from({ length: SLOW_READERS }, () => connectTcp(port, '127.0.0.1').pause());
  for (const socket of sockets) socket.on('error', () => undefined).write(requests);
  await delay(SLOW_MS);
  for (const socket of sockets) socket.destroy();
}
