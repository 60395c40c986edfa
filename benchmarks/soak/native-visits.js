/** The visits of the client library. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import { connect } from '@kvorum/client';

/** Large enough for the value files, and to fill the log tails and the change rings within minutes. */
const VALUE = 'v'.repeat(4000);
const TTL_MS = 2000;
const EXPIRING_KEYS = 20;

export const nativeVisits = [coordinate, vanish, expire];

/** The library hides its sockets, so they are collected as they are created. */
const openedSockets = new AsyncLocalStorage();
subscribe('net.client.socket', ({ socket }) => openedSockets.getStore()?.push(socket));

/** A new client registers under a lease, hands a lock over, commits a transaction and closes. */
async function coordinate({ address, resident }, name) {
  const visitor = await connect({ servers: [address], name });
  try {
    const lease = await visitor.lease({ ttlMs: 10_000 });
    await visitor.put(`workers/${name}`, VALUE, { lease });
    await untilEvent(resident.watch({ key: `workers/${name}`, start: 'state' }), 'synced');
    const held = await visitor.mutex(name).acquire();
    const [next] = await Promise.all([resident.mutex(name).acquire(), held.release(), lease.revoke()]);
    await next.release();
    await visitor.atomic().put(`${name}/a`, VALUE).put(`${name}/b`, VALUE).commit();
    await resident.getMany([`${name}/a`, `${name}/b`], { snapshot: true });
    await resident.deletePrefix(`${name}/`);
  } finally {
    await visitor.close();
  }
}

/** A new client holds a watch, a lease and a lock when its connections are reset. */
function vanish({ address }, name) {
  const sockets = [];
  return openedSockets.run(sockets, async () => {
    const visitor = await connect({ servers: [address], name });
    try {
      await visitor.watch({ prefix: `${name}/` }).ready;
      await visitor.put(`${name}/leased`, VALUE, { lease: await visitor.lease({ ttlMs: TTL_MS }) });
      await visitor.mutex(name, { ttlMs: TTL_MS }).acquire();
    } finally {
      for (const socket of sockets) if (!socket.destroyed) socket.resetAndDestroy();
      await visitor.close({ force: true });
    }
  });
}

/** The resident client writes and reads keys with a TTL, and watches them until the first expires. */
async function expire({ resident }, name) {
  const keys = Array.from({ length: EXPIRING_KEYS }, (_, number) => `${name}/${number}`);
  const watch = resident.watch({ prefix: `${name}/` });
  await watch.ready;
  await Promise.all(keys.map((key) => resident.put(key, VALUE, { ttlMs: TTL_MS })));
  await resident.getMany(keys);
  await untilEvent(watch, 'expired');
}

async function untilEvent(watch, wanted) {
  for await (const { type } of watch) if (type === wanted) return;
}
