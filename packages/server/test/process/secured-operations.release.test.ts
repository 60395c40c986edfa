/**
 * The procedures of docs/operations/security.md on real servers, under load and with no failed operation.
 */
import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load, loadClient } from '@kvorum/test-support/servers/load';
import { HOST } from '@kvorum/test-support/servers/platform';
import { secureLiveCluster } from '@kvorum/test-support/servers/secure-live-cluster';

const TEST_MS_MAX = 5 * WAIT_MS_MAX;

/** Sends SIGHUP to every server, and waits until each has reloaded and presents the certificate that is on disk. */
async function reload({ nodes, security }: Cluster): Promise<void> {
  const { fingerprint256 } = new X509Certificate(security.read(HOST, 'node.crt'));
  for (const { server, address } of nodes) {
    const reloads = (): number => server.lines.filter(({ message }) => /^reloaded/.test(message)).length;
    const before = reloads();
    server.signal('SIGHUP');
    await until(`reload on port ${address.port}`, WAIT_MS_MAX, () => reloads() > before);
    expect(await security.https(address.port, '/livez')).toMatchObject({ fingerprint: fingerprint256 });
  }
}

it('grows a secured cluster, and rotates its certificates and its CA', { timeout: TEST_MS_MAX }, async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 3, mode: 'secured' });
  const token = await cluster.node(0).createToken('app', 'writer');
  const load = Load.withCounters(cluster.bench, [await cluster.connectWith(token), await cluster.connectWith(token)]);
  await load.progressOfEach();

  const spare = await cluster.spare(cluster.node(0));
  await cluster.node(0).change('add', spare.endpoint);
  await cluster.healthy();
  expect((await spare.server.status()).groups).not.toEqual([]);
  await load.progressOfEach();

  const retired = cluster.security.nodeCertificate;
  for (const [command = '', ...flags] of [['renew'], ['rotate-ca'], ['renew'], ['rotate-ca', '--finish']]) {
    await cluster.security.run(command, ...flags);
    await reload(cluster);
    await load.progressOfEach();
  }
  for (const port of cluster.ports)
    expect(await cluster.security.https(port, '/status', retired)).toMatchObject({ status: 401 });
  // A reload keeps the open connections, so only a restart shows that peers and clients can make new ones.
  await cluster.restart(3);
  await load.progressOfEach();
  await load.check(loadClient(await cluster.connectWith(token)));
});

it('secures a live cluster, whose nodes then refuse to start open', { timeout: TEST_MS_MAX }, async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 3 });
  const token = await secureLiveCluster(cluster, await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 }));
  await expect(cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 })).rejects.toThrow('TLS');

  await cluster.node(1).kill();
  const open = cluster.start(1);
  expect(await open.exit()).toMatchObject({ code: 1 });
  expect(open.output).toContain('--security-dir');
  expect(open.output).not.toContain('listens on');

  // The transition flag cannot reopen the node either.
  cluster.start(1, { mode: 'transitional' });
  await cluster.healthy();
  expect((await fetch(`http://${cluster.node(1).endpoint}/status`)).status).toBe(403);
  expect(await (await cluster.connectWith(token)).count()).toBeGreaterThan(0);
});
