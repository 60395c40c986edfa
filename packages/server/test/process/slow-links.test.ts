/**
 * Real servers and clients behind proxies with little bandwidth or a long round trip.
 */
import { randomBytes } from 'node:crypto';
import { connect } from '@kvorum/client';
import { expect, it } from 'vitest';
import { freePort, testBench } from './support/bench.ts';
import { HOST, SecuredCluster } from './support/secured-cluster.ts';
import type { LinkQuality } from './support/throttling-proxy.ts';
import { ThrottlingProxy } from './support/throttling-proxy.ts';

const TIMEOUT_MS = 60_000;

/** Two nodes by default, so that every write needs the link between them. */
async function launch(mode: 'open' | 'secured', quality: Partial<LinkQuality> = {}, size = 2, ...flags: string[]) {
  const bench = testBench();
  const cluster = new SecuredCluster(bench);
  if (mode === 'secured') await cluster.security('init', '--hosts', HOST);
  const nodes = [];
  while (nodes.length < size) {
    const [port, proxyPort, proxy] = [await freePort(), await freePort(), new ThrottlingProxy()];
    Object.assign(proxy.quality, quality);
    await proxy.listen(proxyPort, port);
    bench.atEnd(() => proxy.close());
    nodes.push({ port, proxy, address: `${HOST}:${proxyPort}` });
  }
  const addresses = nodes.map(({ address }) => address);
  const servers = nodes.map(({ port, address }) =>
    bench.start(
      ...['-p', `${port}`, '--data-dir', bench.directory(`node-${port}`), '--advertise', address],
      ...['--seeds', addresses.join(), '--partitions', '1', ...flags],
      ...(mode === 'secured' ? ['--security-dir', cluster.file(HOST)] : []),
    ),
  );
  for (const server of servers) await server.logged(/is formed/, TIMEOUT_MS);
  const credentials = mode === 'secured' && { tls: { caFile: cluster.file('ca.crt') }, token: cluster.adminToken };
  const client = await connect({ servers: addresses, timeoutMs: TIMEOUT_MS, ...credentials });
  bench.atEnd(() => client.close());
  return { client, servers, proxies: nodes.map(({ proxy }) => proxy) };
}

it('writes and reads a value that takes longer than any silence may, over the same connections', async () => {
  const { client, servers, proxies } = await launch('open');
  await client.put('key', 'small');
  for (const { quality } of proxies) quality.bytesPerSecond = 250_000;
  const value = randomBytes(1_000_000);
  await client.put('key', value);
  expect(value.equals((await client.get('key'))?.value ?? new Uint8Array())).toBe(true);
  for (const server of servers) expect(server.output).not.toContain('was lost');
}, 120_000);

it('suspects no peer while a TLS record takes two election timeouts', async () => {
  const { client, servers, proxies } = await launch('secured', {}, 2, '--election-timeout', '1000');
  await client.put('key', 'small');
  for (const { quality } of proxies) quality.bytesPerSecond = 8000;
  const logged = servers.map(({ output }) => output.length);
  await client.put('key', randomBytes(17_000));
  for (const [place, { output }] of servers.entries()) expect(output.slice(logged[place])).not.toContain('suspected');
}, 120_000);

it('keeps a client connection on which a TLS record takes two attempt timeouts', async () => {
  const { client, proxies } = await launch('secured', {}, 1);
  await client.put('key', 'small');
  for (const { quality } of proxies) quality.bytesPerSecond = 8000;
  const value = randomBytes(17_000);
  await client.put('key', value);
  expect(value.equals((await client.get('key'))?.value ?? new Uint8Array())).toBe(true);
}, 120_000);

it('bootstraps, serves and finalizes over TLS at a round trip of 600 ms', async () => {
  const { client } = await launch('secured', { roundTripMs: 600 });
  await client.put('key', 'far');
  expect(await client.get('key')).toMatchObject({ text: 'far' });
  expect(await client.cluster.finalize()).toMatchObject({ changed: false });
}, 120_000);

it('revokes a lease in every partition when a distant client closes', async () => {
  const bench = testBench();
  const [port, proxyPort, proxy] = [await freePort(), await freePort(), new ThrottlingProxy()];
  await proxy.listen(proxyPort, port);
  bench.atEnd(() => proxy.close());
  const address = `${HOST}:${proxyPort}`;
  const place = ['-p', `${port}`, '--data-dir', bench.directory('node'), '--advertise', address];
  await bench.start(...place, '--cluster-size', '1', '--partitions', '2').logged(/is formed/, TIMEOUT_MS);
  proxy.quality.roundTripMs = 600;
  const far = await connect({ servers: [address], timeoutMs: TIMEOUT_MS });
  const lease = await far.lease({ ttlMs: 600_000 });
  await Promise.all([...'abcdefgh'].map((key) => far.put(key, 'leased', { lease })));
  // The second step of the revocation then begins after more than a second.
  proxy.quality.roundTripMs = 1200;
  await far.close();
  proxy.quality.roundTripMs = 0;
  const near = await connect({ servers: [address], timeoutMs: TIMEOUT_MS });
  bench.atEnd(() => near.close());
  expect(await near.count()).toBe(0);
}, 120_000);
