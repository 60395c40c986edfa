import { expect, it, onTestFinished } from 'vitest';
import type { ConnectOptions } from '@kvorum/client';
import { connect } from '@kvorum/client';
import { startTestCluster } from '@kvorum/testing';
import type { FakeServerOptions } from '@kvorum/test-support/fake-server';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { explainError } from '../src/explain-error.ts';

async function startServer(options?: FakeServerOptions): Promise<FakeServer> {
  const server = await FakeServer.start(options);
  onTestFinished(() => server.stop());
  return server;
}

/** The message is replaced, because a hint must not depend on its wording. */
async function hintOf(call: Promise<unknown>, server?: FakeServer): Promise<string | undefined> {
  const error = (await call.catch((thrown: unknown) => thrown)) as Error;
  expect(error).toMatchObject({ code: 'unavailable' });
  expect(Object.keys(error)).not.toContain('symptom');
  const reworded: unknown = Object.create(error, { detail: { value: 'reworded' } });
  return explainError(reworded, undefined, server === undefined ? [] : [server.address])?.hint;
}

function hintOfConnect(server: FakeServer, options?: ConnectOptions): Promise<string | undefined> {
  return hintOf(connect(server.name, { giveUpRefusedMs: 500, ...options }), server);
}

it('suggests starting a server where none listens', async () => {
  const server = await FakeServer.start();
  await server.stop();
  expect(await hintOfConnect(server)).toMatch(`Is a server running at ${server.name}?`);
});

it('suggests another address where another program answers', async () => {
  const server = await startServer({ httpStatus: '404 Not Found' });
  expect(await hintOfConnect(server)).toBe('Name a server with -s HOST:PORT.');
});

it('suggests a higher limit when a server has too many connections', { tags: 'release' }, async () => {
  const server = await startServer({
    httpStatus: '503 Busy\r\nX-Kvorum-Error: busy',
    refusal: 'this server has its limit of 2 connections',
  });
  expect(await hintOfConnect(server, { timeoutMs: 1000 })).toMatch('--connections-max');
});

it('does not blame the server for a local port that is in use', async () => {
  const server = await startServer();
  expect(await hintOfConnect(server, { localPort: server.address.port })).toBeUndefined();
});

it('points to the status when a deadline passes', async () => {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  onTestFinished(() => cluster.close());
  const client = await cluster.connect();
  cluster.partition([client]);
  expect(await hintOf(client.get('k', { timeoutMs: 20 }))).toMatch('"status" shows');
  expect(await hintOf(client.transaction((tx) => tx.get('k'), { timeoutMs: 20 }))).toMatch('"status" shows');
});
