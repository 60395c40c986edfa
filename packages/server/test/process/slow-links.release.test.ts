/**
 * Real servers and clients behind proxies with little bandwidth or a long round trip.
 */
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import type { ClusterOptions } from '@kvorum/test-support/servers/cluster';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import type { LinkQuality } from '@kvorum/test-support/servers/throttling-proxy';
import { ThrottlingProxy } from '@kvorum/test-support/servers/throttling-proxy';
import { Workers } from '@kvorum/test-support/servers/workers';

/** Two nodes by default, so that every write needs the link between them. */
async function launch(options: ClusterOptions, quality: Partial<LinkQuality> = {}, size = 2) {
  const bench = testBench();
  const proxyPorts = await Promise.all(Array.from({ length: size }, freePort));
  const endpoints = proxyPorts.map((port) => `${HOST}:${port}`);
  const advertise = (_port: number, place: number): string => endpoints[place] ?? '';
  const cluster = await Cluster.plan(bench, size, { partitions: 1, seeds: true, advertise, ...options });
  const { security } = cluster;
  const isSecured = options.mode === 'secured';
  if (isSecured) await security.init();
  const proxies = [];
  for (const [place, port] of proxyPorts.entries()) {
    const proxy = new ThrottlingProxy();
    Object.assign(proxy.quality, quality);
    await proxy.listen(port, cluster.address(place).port);
    bench.atEnd(() => proxy.close());
    proxies.push(proxy);
  }
  cluster.startAll();
  for (const server of cluster.servers) await server.logged(/is formed/);
  const credentials = isSecured && { tls: { caFile: security.file('ca.crt') }, token: security.adminToken };
  const connect = () => cluster.connect({ servers: endpoints, timeoutMs: WAIT_MS_MAX, ...credentials });
  return { client: await connect(), connect, servers: cluster.servers, proxies };
}

it('writes and reads a 1 MB value at 250 kB/s without losing a peer connection', async () => {
  const { client, servers, proxies } = await launch({});
  await client.put('key', 'small');
  for (const { quality } of proxies) quality.bytesPerSecond = 250_000;
  const value = randomBytes(1_000_000);
  await client.put('key', value);
  expect(value.equals((await client.get('key'))?.value ?? new Uint8Array())).toBe(true);
  for (const server of servers) expect(server.output).not.toContain('was lost');
});

it('suspects no peer while a TLS record takes two election timeouts', async () => {
  const { client, servers, proxies } = await launch({ mode: 'secured', flags: ['--election-timeout', '1000'] });
  await client.put('key', 'small');
  for (const { quality } of proxies) quality.bytesPerSecond = 8000;
  const logged = servers.map(({ output }) => output.length);
  await client.put('key', randomBytes(17_000));
  for (const [place, { output }] of servers.entries()) expect(output.slice(logged[place])).not.toContain('suspected');
});

it('keeps a client connection on which a TLS record takes two attempt timeouts', async () => {
  const { client, proxies } = await launch({ mode: 'secured' }, {}, 1);
  await client.put('key', 'small');
  for (const { quality } of proxies) quality.bytesPerSecond = 8000;
  const value = randomBytes(17_000);
  await client.put('key', value);
  expect(value.equals((await client.get('key'))?.value ?? new Uint8Array())).toBe(true);
});

it('bootstraps, serves and finalizes over TLS at a round trip of 600 ms', async () => {
  const { client } = await launch({ mode: 'secured' }, { roundTripMs: 600 });
  await client.put('key', 'far');
  expect(await client.get('key')).toMatchObject({ text: 'far' });
  expect(await client.cluster.finalize()).toMatchObject({ changed: false });
});

it('takes a snapshot for a backup although the leaders are far apart', async () => {
  const { client, proxies } = await launch({ partitions: 4, formation: ['--replication', '1'] });
  // Without writes, a pause that ends too early does no harm.
  const writers = new Workers(testBench());
  for (let writer = 0; writer < 32; writer += 1)
    writers.repeat(`writer ${writer}`, writer, (n) => client.put(`${writer}/${n}`, ''));
  await writers.progress();
  for (const { quality } of proxies) quality.roundTripMs = 120;
  const onKind = vi.fn();
  await buffer(client.backup({ onKind }));
  expect(onKind.mock.calls).toEqual([['snapshot']]);
  await writers.stop();
});

it('revokes a lease in every partition when a distant client closes', async () => {
  const { client, connect, proxies } = await launch({ partitions: 2 }, {}, 1);
  await client.close();
  const [proxy] = proxies as [ThrottlingProxy];
  proxy.quality.roundTripMs = 600;
  const far = await connect();
  const lease = await far.lease({ ttlMs: 600_000 });
  await Promise.all([...'abcdefgh'].map((key) => far.put(key, 'leased', { lease })));
  // The second step of the revocation then begins after more than a second.
  proxy.quality.roundTripMs = 1200;
  await far.close();
  proxy.quality.roundTripMs = 0;
  const near = await connect();
  expect(await near.count()).toBe(0);
});
