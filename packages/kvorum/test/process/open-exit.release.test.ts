/** A program that does not close the client of `open` ends once that client has no work. */
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { formatAddress } from '@kvorum/common';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST, isLinux } from '@kvorum/test-support/servers/platform';
import { eventually, openIn, ownerOf, runUnclosed, serversIn } from './support/openers.ts';

test.runIf(isLinux)('with a server of its own, which ends too', async () => {
  const directory = testBench().directory('data');
  expect(await runUnclosed(directory)).toBe('outage');
  await eventually('end of the server', () => serversIn(directory).length === 0);
});

test('with a call that waits for a restart of the server', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const db = await openIn(bench, directory);
  expect(await runUnclosed(directory, ownerOf(directory))).toBe('outage');
  expect((await db.get('city'))?.text).toBe('Ystad');
});

test('with a URL whose server goes down', async () => {
  const server = testBench().start('-p', '0', '--cluster-size', '1');
  expect(await runUnclosed(`kvorum://${formatAddress(await server.address())}`, server.pid)).toBe('outage');
});

/** Returns the port of a listener whose backlog is full, so that Linux drops further handshakes. */
async function droppingPort(bench: Bench): Promise<number> {
  const program = `
    const server = require('node:net').createServer().listen({ host: '${HOST}', port: 0, backlog: 1 }, () => {
      require('node:worker_threads').parentPort.postMessage(server.address().port);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`;
  const thread = new Worker(program, { eval: true });
  const [port] = (await once(thread, 'message')) as [number];
  const sockets = [createConnection(port, HOST), createConnection(port, HOST)];
  bench.atEnd(async () => {
    for (const socket of sockets) socket.destroy();
    await thread.terminate();
  });
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  return port;
}

test.runIf(isLinux)('with a URL of which one host drops packets', async () => {
  const bench = testBench();
  const server = bench.start('-p', '0', '--cluster-size', '1');
  const url = `kvorum://${HOST}:${await droppingPort(bench)},${formatAddress(await server.address())}`;
  expect(await runUnclosed(url)).toBe('outage');
});
