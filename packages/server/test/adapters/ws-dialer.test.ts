/** A node that checks in: why the other end did not take it, in the words of the other end. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ErrorCode } from '@kvorum/common';
import { expect, it, onTestFinished } from 'vitest';
import { createWsDialer } from '../../src/adapters/websocket/ws-dialer.ts';

/** What a node hears that dials somebody who answers like this. */
async function refusalBy(status: string, body: string): Promise<[reason: string, code: ErrorCode | undefined]> {
  const server = createServer();
  server.on('upgrade', (_request, socket) => {
    socket.on('error', () => undefined);
    socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  return new Promise((resolve, reject) => {
    createWsDialer(undefined).dial(address, {
      onOpen: () => reject(new Error('it was taken')),
      onFrame: () => undefined,
      onClose: (reason, code) => resolve([reason, code]),
    });
  });
}

it.each<[string, string, ErrorCode?]>([
  ['426 Upgrade Required', 'this server runs release 1.0\n', 'unsupported-version'],
  [
    '421 Misdirected Request',
    'this server does not accept the host name db; to allow it, start the server with --allowed-host db\n',
  ],
  ['503 Service Unavailable\r\nX-Kvorum-Error: busy', 'no connection is free\n', 'busy'],
  ['503 Service Unavailable', 'no healthy upstream\n'],
])("a refusal with %s passes on the server's reason", async (status, body, code) => {
  expect(await refusalBy(status, body)).toEqual([body.trim(), code]);
});

it('a refusal by an old server names both releases', async () => {
  expect(await refusalBy('426 Upgrade Required', 'this server speaks client protocol 10 to 15\n')).toEqual([
    'the server runs release 0.6, which is too old for a client of release 0.9; upgrade the server to 0.8 or later',
    'unsupported-version',
  ]);
});

it.each([
  ['404 Not Found', '<html>not here</html>'],
  ['200 OK', ''],
  ['426 Upgrade Required', '<html>use another protocol</html>'],
  ['400 Bad Request', `\u0007${'x'.repeat(10_000)}`],
])('a foreign response with %s is reported as "not a Kvorum server"', async (status, body) => {
  expect(await refusalBy(status, body)).toEqual([`not a Kvorum server (http status ${status.slice(0, 3)})`, undefined]);
});
