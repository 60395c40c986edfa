/** A real server and its certificate files: at start, and when they change. */
import { once } from 'node:events';
import { cpSync, existsSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { TestAuthority } from '../support/certificates.ts';

it('a server with an expired certificate stops before it writes or listens', async () => {
  const bench = testBench();
  const host = await (await TestAuthority.create(bench.directory('.'))).expiredHost();
  const server = bench.start('-p', '0', '--data-dir', bench.directory('data'), '--security-dir', host.directory);
  expect((await server.exit()).code).toBe(1);
  expect(server.lines).toHaveLength(1);
  expect(server.output).toContain(`${host.certFile} expired`);
  expect(existsSync(bench.directory('data'))).toBe(false);
});

it('a server answers to the names in its current certificate', async () => {
  const bench = testBench();
  const ca = await TestAuthority.create(bench.directory('.'));
  const [host, renewed] = [await ca.host(), await ca.host({ names: ['127.0.0.1', 'localhost', '*.db.test'] })];
  const server = bench.start('-p', '0', '--data-dir', bench.directory('data'), '--security-dir', host.directory);
  const options = { ...(await server.address()), ca: host.ca, servername: 'localhost', agent: false, path: '/readyz' };
  const isMisdirected = async (name: string): Promise<boolean> => {
    const [response] = (await once(get({ ...options, headers: { host: name } }), 'response')) as [IncomingMessage];
    return response.resume().statusCode === 421;
  };
  expect(await isMisdirected('a.db.test')).toBe(true);
  cpSync(renewed.directory, host.directory, { recursive: true });
  await server.logged(/^reloaded the certificates/);
  expect(await isMisdirected('a.db.test')).toBe(false);
  expect(await isMisdirected('other.test')).toBe(true);
});
