/** The gate of an embedded server where its directory cannot have a socket, so that every user can connect to it. */
import { once } from 'node:events';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import { createConnection, createServer } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { directoryIdOf, LOOPBACK, sendLine } from '@kvorum/common/internal';
import { Gate } from '@kvorum/server/internal';
import { testBench } from '@kvorum/test-support/servers/bench';
import { isPosix } from '@kvorum/test-support/servers/platform';
import type { Endpoint } from '../../client/src/embedded/endpoint.ts';
import { ask, findEndpoint } from '../../client/src/embedded/endpoint.ts';

const REQUEST = { type: 'redis', password: 'swordfish' } as const;

/** `socket` is what the run folder claims to listen at. */
async function setUp(socket?: string) {
  const bench = testBench();
  const directory = bench.directory('data');
  const runFolder = path.join(directory, '.run-abcdef');
  mkdirSync(runFolder, { recursive: true });
  writeFileSync(path.join(directory, 'LOCK'), JSON.stringify({ runFolder: '.run-abcdef' }));
  const requests: unknown[] = [];
  const gate = new Gate(directoryIdOf(statSync(directory, { bigint: true })), (accepted, request) => {
    requests.push(request);
    sendLine(accepted, { isServed: true });
    accepted.end();
  });
  await gate.open({ path: runFolder, listen: () => socket && path.join(runFolder, socket) });
  const endpoint = findEndpoint(directory) as Endpoint;
  const connect = (): Socket => createConnection({ ...(endpoint.fallback as { port: number }), host: LOOPBACK });
  return { bench, endpoint, requests, connect };
}

test.each([
  ['cannot listen', undefined],
  ['listens, but cannot be reached', 'absent'],
])('an opener with the secret reaches the fallback of a socket that %s', async (_, socket) => {
  const { endpoint, requests } = await setUp(socket);
  expect(endpoint.fallback).toBeDefined();
  expect((await ask(endpoint, REQUEST))?.answer).toEqual({ isServed: true });
  expect(requests).toMatchObject([REQUEST]);
});

test.runIf(isPosix)('only the owner can read the secret', async () => {
  const { endpoint } = await setUp();
  expect(statSync(path.join(endpoint.runFolder, 'access')).mode & 0o777).toBe(0o600);
});

test.each([
  ['another secret', { secret: 'guess' }],
  ['the files of a copy', { directoryId: '1:2' }],
])('an opener with %s is not served', async (_, change) => {
  const { endpoint, requests } = await setUp();
  expect(await ask({ ...endpoint, ...change }, REQUEST)).toBeUndefined();
  expect(requests).toEqual([]);
});

test.each(['PING\r\n', 'null\n', '{"redis":true}\n', 'x'.repeat(2000)])('%.20j gets no answer', async (sent) => {
  const { connect } = await setUp();
  const socket = connect();
  socket.write(sent);
  expect(await text(socket)).toBe('');
});

test.each([
  ['no proof', () => undefined],
  ["the server's own proof", (proof: string) => proof],
])('a request with %s is not served', async (_, proofFrom) => {
  const { connect, requests } = await setUp();
  const socket = connect();
  sendLine(socket, { challenge: 'mine' });
  const { proof } = JSON.parse(String(await once(socket, 'data'))) as { proof: string };
  sendLine(socket, { ...REQUEST, proof: proofFrom(proof) });
  await once(socket, 'close');
  expect(requests).toEqual([]);
});

test("a program at a dead server's port gets neither a proof nor the request", async () => {
  const { bench, endpoint } = await setUp();
  const impostor = createServer();
  bench.atEnd(() => void impostor.close());
  await once(impostor.listen(0, LOOPBACK), 'listening');
  const asked = ask({ ...endpoint, fallback: { port: (impostor.address() as AddressInfo).port } }, REQUEST);
  const [socket] = (await once(impostor, 'connection')) as [Socket];
  sendLine(socket, { challenge: 'mine', proof: '0'.repeat(64) });
  expect(Object.keys(JSON.parse(await text(socket)) as object)).toEqual(['challenge']);
  expect(await asked).toBeUndefined();
});
