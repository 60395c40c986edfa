import dns from 'node:dns';
import { createServer, setDefaultAutoSelectFamily } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import type { Address, Connection } from '@kvorum/common';
import { decodeReplies, encodeRequests, CLIENT_SUBPROTOCOL } from '@kvorum/common';
import type { FakeServerOptions } from '@kvorum/test-support/fake-server';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { until } from '@kvorum/test-support/until';
import { explainDialError } from '../src/adapters/dial-trouble.ts';
import { defaultClientTimings } from '../src/core/index.ts';
import { WsDialer } from '../src/index.ts';

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function start(options: FakeServerOptions = {}): Promise<FakeServer> {
  const server = await FakeServer.start(options);
  cleanups.push(() => server.stop());
  return server;
}

interface Dialed {
  readonly connection: Connection;
  readonly events: string[];
  readonly frames: Uint8Array[];
}

function dial(dialer: WsDialer, address: Address): Dialed {
  const events: string[] = [];
  const frames: Uint8Array[] = [];
  const connection = dialer.dial(address, {
    onOpen: () => events.push('open'),
    onFrame: (frame) => frames.push(frame),
    onClose: (reason) => events.push(`close: ${reason}`),
  });
  cleanups.push(() => connection.close('the test is over'));
  return { connection, events, frames };
}

test('an open connection sends a request and receives its reply', async () => {
  const server = await start();
  const { connection, events, frames } = dial(new WsDialer(defaultClientTimings), server.address);
  expect(events).toEqual([]);
  await until(() => events.includes('open'));
  connection.send(encodeRequests([{ id: 7, body: { type: 'status' } }]));
  await until(() => frames.length === 1);
  expect(decodeReplies(frames[0] as Uint8Array)).toMatchObject([{ id: 7, body: { type: 'status' } }]);
});

test.each([
  { host: 'db.test', isMasked: true },
  { host: '127.0.0.1', isMasked: false },
])('each plaintext frame to $host has a fresh mask: $isMasked', async ({ host, isMasked }) => {
  const server = await start();
  const { lookup } = dns;
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((_host, ...rest) => lookup('127.0.0.1', ...rest));
  cleanups.push(() => spy.mockRestore());
  const { connection, events, frames } = dial(new WsDialer(defaultClientTimings), { ...server.address, host });
  await until(() => events.includes('open'));
  const chunks: Buffer[] = [];
  for (const socket of server.sockets)
    (socket as unknown as { _socket: Socket })._socket.prependListener('data', (chunk) =>
      chunks.push(Buffer.from(chunk)),
    );
  for (const id of [1, 2]) {
    connection.send(encodeRequests([{ id, body: { type: 'status' } }]));
    await until(() => frames.length === id);
  }
  const bytes = Buffer.concat(chunks);
  expect(bytes.readUInt32BE(2) !== bytes.readUInt32BE(bytes.length / 2 + 2)).toBe(isMasked);
});

test('a name with several addresses is explained by their errors', () => {
  const errorOf = (code: string): Error => Object.assign(new Error(`connect ${code}`), { code });
  const errors = ['EADDRNOTAVAIL', 'ECONNREFUSED', 'ECONNREFUSED'].map(errorOf);
  const error = Object.assign(new AggregateError(errors), { code: 'EADDRNOTAVAIL' });
  const trouble = { reason: 'connect EADDRNOTAVAIL, connection refused', refused: true, symptom: 'no-server' };
  expect(explainDialError(error, undefined)).toEqual(trouble);
});

test('every address of a name is tried, even if the application has turned that default off', async () => {
  const { address } = await start();
  const addresses = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  const lookup = vi
    .spyOn(dns, 'lookup')
    .mockImplementation((_host, _options, done) => setImmediate(done, null, addresses));
  setDefaultAutoSelectFamily(false);
  cleanups.push(() => {
    lookup.mockRestore();
    setDefaultAutoSelectFamily(true);
  });
  const { events } = dial(new WsDialer(defaultClientTimings), { ...address, host: 'both.test' });
  await until(() => events.length > 0);
  expect(events).toEqual(['open']);
});

test('closing twice reports the first reason once, and disconnects from the server', async () => {
  const server = await start();
  const dialer = new WsDialer(defaultClientTimings);
  const { connection, events } = dial(dialer, server.address);
  await until(() => events.includes('open'));
  connection.close('enough');
  connection.close('again');
  await dialer.closed();
  expect(events).toEqual(['open', 'close: enough']);
  await until(() => server.sockets.size === 0);
});

test('the reason the server gives is passed on', async () => {
  const server = await start();
  const { events } = dial(new WsDialer(defaultClientTimings), server.address);
  await until(() => events.includes('open'));
  for (const socket of server.sockets) socket.close(1008, 'too many requests in flight');
  await until(() => events.length === 2);
  expect(events[1]).toBe('close: too many requests in flight');
});

test('a text frame ends the connection', async () => {
  const server = await start();
  const { events, frames } = dial(new WsDialer(defaultClientTimings), server.address);
  await until(() => events.includes('open'));
  for (const socket of server.sockets) socket.send('hello');
  await until(() => events.length === 2);
  expect(events[1]).toBe('close: protocol error: the server sent a text frame');
  expect(frames).toEqual([]);
});

test('a terminated socket closes with "connection lost"', async () => {
  const server = await start();
  const { events } = dial(new WsDialer(defaultClientTimings), server.address);
  await until(() => events.includes('open'));
  for (const socket of server.sockets) socket.terminate();
  await until(() => events.length === 2);
  expect(events[1]).toBe('close: connection lost');
});

async function troubleWith(address: Address, dialer = new WsDialer(defaultClientTimings)): Promise<string> {
  const { events } = dial(dialer, address);
  await until(() => events.length > 0);
  expect(events).toHaveLength(1);
  expect(events[0]).toBe(`close: ${dialer.trouble(address)?.reason}`);
  return dialer.trouble(address)?.reason ?? '';
}

test('a port without a listener is reported as "connection refused"', async () => {
  const server = await FakeServer.start();
  await server.stop();
  const dialer = new WsDialer(defaultClientTimings);
  expect(await troubleWith(server.address, dialer)).toBe('connection refused');
  expect(dialer.trouble(server.address)?.refused).toBe(true);
});

test('a server of another protocol version is reported as incompatible', async () => {
  const chosen = await start({ subprotocol: 'kvorum.client.99' });
  expect(await troubleWith(chosen.address)).toMatch(`the server does not support ${CLIENT_SUBPROTOCOL}`);
  const refused = await start({ httpStatus: '426 Upgrade Required' });
  expect(await troubleWith(refused.address)).toBe(`the server does not support ${CLIENT_SUBPROTOCOL}: because!`);
  const older = await start({
    httpStatus: '426 Upgrade Required',
    refusal: 'this server speaks client protocol 10 to 15, you offered 17, 16; upgrade this server',
  });
  const dialer = new WsDialer(defaultClientTimings);
  expect(await troubleWith(older.address, dialer)).toBe(
    'the server runs release 0.6, which is too old for a client of release 0.9; upgrade the server to 0.8 or later',
  );
  expect(dialer.trouble(older.address)).toMatchObject({ refused: true, otherVersion: true });
});

test("HTTP 421 is reported as a rejected host name, with the server's remedy", async () => {
  const server = await start({
    httpStatus: '421 Misdirected Request',
    refusal: 'this server does not go by the name db; if it should, start it with --allowed-host db',
  });
  expect(await troubleWith(server.address)).toBe(
    'the server rejected the host name: this server does not go by the name db; if it should, start it with --allowed-host db',
  );
});

test('a plain WebSocket, HTTP or SSH server is reported as "not a Kvorum server"', async () => {
  const plain = await start({ subprotocol: false });
  expect(await troubleWith(plain.address)).toBe('not a Kvorum server');
  const web = await start({ httpStatus: '404 Not Found' });
  expect(await troubleWith(web.address)).toBe('not a Kvorum server (HTTP status 404)');
  const other = await tcpServer((socket) => socket.end('SSH-2.0-OpenSSH\r\n'));
  expect(await troubleWith(other)).toBe('not a Kvorum server');
});

test("HTTP 503, 401 and 403 are reported with the server's reason", async () => {
  const full = await start({ httpStatus: '503 Service Unavailable' });
  expect(await troubleWith(full.address)).toBe('the server is not accepting connections: because!');
  for (const httpStatus of ['401 Unauthorized', '403 Forbidden']) {
    const closed = await start({ httpStatus });
    expect(await troubleWith(closed.address)).toBe('access denied: because!');
  }
});

test('a server that never answers the handshake is reported as "timed out"', async () => {
  const silent = await tcpServer(() => undefined);
  expect(await troubleWith(silent, new WsDialer({ ...defaultClientTimings, handshakeTimeoutMs: 50 }))).toBe(
    'timed out',
  );
});

test('a malformed host is reported as "invalid address"', async () => {
  expect(await troubleWith({ host: 'a b', port: 1 })).toMatch('invalid address');
});

test('the local port is used, and named when it is taken', async () => {
  const server = await start();
  const free = await tcpServer(() => undefined);
  const localPort = free.port;
  const taken = await troubleWith(server.address, new WsDialer({ ...defaultClientTimings, localPort }));
  expect(taken).toBe(`the local port ${localPort} is in use; choose another one or none`);
  await cleanups.pop()?.();
  await cleanups.pop()?.();
  const { events } = dial(new WsDialer({ ...defaultClientTimings, localPort }), server.address);
  await until(() => events.includes('open'));
  expect(server.remotePorts).toEqual([localPort]);
});

async function tcpServer(onConnection: (socket: Socket) => void): Promise<Address> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    onConnection(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(async () => {
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}
