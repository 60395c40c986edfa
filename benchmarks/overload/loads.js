/**
 * The loads of the overload benchmark. Each takes the options of `connect` and a duration, and returns its outcome. A
 * load runs in a process of its own, so that its CPU time and its sockets are not the bystander's.
 */
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { WebSocket } from 'ws';
import { connect } from '@kvorum/client';
import {
  CLIENT_PATH,
  CLIENT_SUBPROTOCOL,
  decodeReplies,
  defaultLimits,
  encodeRequests,
  encodeUtf8,
  FRAME_BYTES_MAX,
  groupOfKey,
  REQUESTS_PER_FRAME_MAX,
} from '@kvorum/common';

export const LARGE_VALUE_BYTES = 1024 * 1024;
export const LARGE_KEYS = Array.from({ length: 48 }, (_, n) => `large-${n}`);
const GETS = 2000;
/** 2 GiB may take longer than the default timeout. */
const GETS_TIMEOUT_MS = 60_000;
const CLIENTS = 100;
const BURST_PUTS = 10_000;
const STATUS_FRAMES = 10;
/** So few that a busy machine finishes their handshakes before the deadline. */
const OPENED_AT_ONCE = 20;

export const loads = { gets, burst, unread, idle, unfinished, status };

if (process.argv[1] === import.meta.filename) {
  process.once('disconnect', () => process.exit());
  process.once('message', async ({ name, access, seconds }) => {
    process.send(await loads[name](access, seconds), () => process.exit());
  });
}

/** One client starts 2,000 gets of 1 MiB at once. */
async function gets(access) {
  const client = await connect({ ...access, timeoutMs: GETS_TIMEOUT_MS });
  return atOnce(GETS, 'gets', (n) => client.get(LARGE_KEYS[n % LARGE_KEYS.length]));
}

/** One client starts 10,000 small puts at once, with the default timeout. */
async function burst(access) {
  const client = await connect(access);
  return atOnce(BURST_PUTS, 'puts', (n) => client.put(`burst-${n}`, 'value'));
}

async function atOnce(count, what, call) {
  const startMs = performance.now();
  const attempt = (_, n) => call(n).then(Boolean, () => false);
  const done = (await Promise.all(Array.from({ length: count }, attempt))).filter(Boolean).length;
  const seconds = (performance.now() - startMs) / 1000;
  return { text: `${done} of ${count} ${what} in ${seconds.toFixed(1)} s`, failed: done < count };
}

/** One client sends ten full frames of status requests, whose replies are a thousand times as large. */
async function status(access, seconds) {
  const socket = await openWebSocket(access.servers[0], access);
  let id = 0;
  const request = () => ({ id: (id += 1), body: { type: 'status' } });
  for (let frame = 0; frame < STATUS_FRAMES; frame += 1)
    socket.send(encodeRequests(Array.from({ length: REQUESTS_PER_FRAME_MAX }, request)));
  await delay(seconds * 1000);
  return { text: `${id} status requests` };
}

/** 100 clients of one server ask for 2,000 values of 1 MiB each, two thirds of them forwarded, and never read. */
export async function unread(access, seconds, clients = CLIENTS) {
  const [server] = access.servers;
  const first = await openWebSocket(server, access);
  first.send(encodeRequests([{ id: 1, body: { type: 'layout' } }]));
  const [{ body }] = decodeReplies((await once(first, 'message'))[0]);
  const requests = Array.from({ length: GETS }, (_, n) => {
    const key = encodeUtf8(LARGE_KEYS[n % LARGE_KEYS.length]);
    const request = { type: 'read', group: groupOfKey(body.layout, key), query: { type: 'get', key } };
    return { id: n + 1, body: { type: 'group', forward: true, request } };
  });
  const frame = encodeRequests(requests);
  for (const socket of await openMany(clients, () => openWebSocket(server, access))) {
    socket.pause();
    socket.send(frame);
  }
  await delay(seconds * 1000);
  return { text: `${clients} clients never read` };
}

/** Fills the connection table of every server with connections that present no token and send no request. */
async function idle(access, seconds) {
  const count = defaultLimits.clientConnectionsMax + CLIENTS;
  const tls = access.tls && { secureContext: createSecureContext(access.tls) };
  const openOne = (server, n) => {
    // Only an open server lets them become WebSockets.
    if (tls === undefined) return openWebSocket(server, access).catch(() => undefined);
    return openSocket(server, n % 8 === 0 ? tls : undefined);
  };
  const endMs = performance.now() + seconds * 1000;
  const opened = [];
  for (const server of access.servers) opened.push(await openMany(count, (n) => openOne(server, n)));
  await delay(Math.max(1000, endMs - performance.now()));
  return { text: `${count} idle connections per server` };
}

/** 100 clients of one server send all but the end of a message of the largest size. */
async function unfinished(access, seconds) {
  const fragment = new Uint8Array(FRAME_BYTES_MAX - 1);
  for (const socket of await openMany(CLIENTS, () => openWebSocket(access.servers[0], access)))
    socket.send(fragment, { fin: false, mask: true });
  await delay(seconds * 1000);
  return { text: `${CLIENTS} unfinished frames of 8 MiB` };
}

async function openMany(count, open) {
  const opened = [];
  while (opened.length < count) {
    const length = Math.min(OPENED_AT_ONCE, count - opened.length);
    opened.push(...(await Promise.all(Array.from({ length }, (_, n) => open(opened.length + n)))));
  }
  return opened;
}

async function openWebSocket(server, { tls, token }) {
  const socket = new WebSocket(`${tls === undefined ? 'ws' : 'wss'}://${server}${CLIENT_PATH}`, CLIENT_SUBPROTOCOL, {
    ...tls,
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    perMessageDeflate: false,
    generateMask: (mask) => mask.fill(0),
  });
  socket.on('error', () => undefined);
  await once(socket, 'open');
  return socket;
}

/** With `tls`, it completes the TLS handshake and sends the beginning of an HTTP request. */
function openSocket(server, tls) {
  const [host, port] = server.split(':');
  return new Promise((resolve) => {
    const socket =
      tls === undefined ? connectTcp({ host, port }, resolve) : connectTls({ host, port, ...tls }, resolve);
    socket.on('error', resolve).resume();
    if (tls !== undefined) socket.write('GET /client HTTP/1.1\r\n');
  });
}
