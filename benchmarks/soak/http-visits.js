/** The visits of the HTTP API. Each request has a connection of its own. */
import { once } from 'node:events';
import http from 'node:http';
import { json } from 'node:stream/consumers';

export const httpVisits = [request, hangUp];

/** Writes a key with a TTL and an idempotency key, lists and counts it, and takes and releases a lock. */
async function request({ address }, name) {
  await call(address, 'PUT', `kv/${name}?ttl=2s`, { 'idempotency-key': name });
  await call(address, 'GET', `kv?prefix=${name}`);
  await call(address, 'GET', `count?prefix=${name}`);
  const { lease } = await call(address, 'POST', `locks/${name}?ttl=10s`);
  await call(address, 'DELETE', `leases/${lease}`);
}

/** Resets the connections of an event stream, of a wait for a lock, and of an unfinished upload. */
async function hangUp({ address }, name) {
  await call(address, 'POST', `locks/${name}?ttl=2s`);
  const waiting = open(address, 'POST', `locks/${name}?ttl=2s&wait=30s`).end();
  const upload = open(address, 'PUT', `kv/${name}`, { 'content-length': 1000 });
  upload.write('the beginning');
  const stream = open(address, 'GET', `watch?prefix=${name}`).end();
  const abandoned = [waiting, upload, stream];
  for (const each of abandoned) each.on('error', () => undefined);
  const [events] = await once(stream, 'response');
  await once(events, 'data');
  for (const { socket } of abandoned) socket.resetAndDestroy();
}

function open(address, method, route, headers) {
  return http.request(`http://${address}/v1/${route}`, { method, headers, agent: false });
}

async function call(address, method, route, headers) {
  const [response] = await once(open(address, method, route, headers).end(), 'response');
  const body = await json(response);
  if (response.statusCode >= 300) throw Object.assign(new Error(body.error), { code: body.code });
  return body;
}
