/**
 * The procedures of docs/operations/security.md on real servers, under load and with no failed operation.
 */
import { expect, it } from 'vitest';
import { freePort, testBench } from './support/bench.ts';
import { CheckedLoad } from './support/checked-load.ts';
import { until } from './support/deadline.ts';
import { WAIT_MS_MAX } from './support/elastic-cluster.ts';
import { secureLiveCluster } from './support/secure-live-cluster.ts';
import { HOST, SecuredCluster } from './support/secured-cluster.ts';

const TEST_MS_MAX = 5 * WAIT_MS_MAX;

it('grows a secured cluster, and rotates its certificates and its CA', { timeout: TEST_MS_MAX }, async () => {
  const cluster = new SecuredCluster(testBench());
  await cluster.form(3, 'secured');
  const token = await cluster.createToken('app', 'writer');
  const load = new CheckedLoad(cluster.bench, [await cluster.connect(token), await cluster.connect(token)]);
  await load.progress();

  const spare = await freePort();
  cluster.start(spare, 'secured');
  await until('spare', WAIT_MS_MAX, async () => (await cluster.status(spare)).state === 'spare');
  await cluster.admin('cluster', 'add', `${HOST}:${spare}`, '--yes');
  cluster.ports.push(spare);
  await cluster.healthy();
  expect((await cluster.status(spare)).groups).not.toEqual([]);
  await load.progress();

  const retired = cluster.nodeCertificate;
  for (const [command = '', ...flags] of [['renew'], ['rotate-ca'], ['renew'], ['rotate-ca', '--finish']]) {
    await cluster.security(command, ...flags);
    await cluster.reload();
    await load.progress();
  }
  for (const port of cluster.ports)
    expect(await cluster.https(port, '/status', retired)).toMatchObject({ status: 401 });
  // A reload keeps the open connections, so only a restart shows that peers and clients can make new ones.
  await cluster.restart(spare, 'secured');
  await load.progress();
  await load.check(await cluster.connect(token));
});

it('secures a live cluster, whose nodes then refuse to start open', { timeout: TEST_MS_MAX }, async () => {
  const cluster = new SecuredCluster(testBench());
  await cluster.form(3, 'open');
  const token = await secureLiveCluster(cluster, await cluster.connectPlain());
  await expect(cluster.connectPlain()).rejects.toThrow('TLS');

  const [, port = 0] = cluster.ports;
  await cluster.server(port).end('SIGKILL');
  const open = cluster.start(port, 'open');
  expect(await open.exit(WAIT_MS_MAX)).toMatchObject({ code: 1 });
  expect(open.output).toContain('--security-dir');
  expect(open.output).not.toContain('listens on');

  // The transition flag cannot reopen the node either.
  cluster.start(port, 'transitional');
  await cluster.healthy();
  expect((await fetch(`http://${HOST}:${port}/status`)).status).toBe(403);
  expect(await (await cluster.connect(token)).count()).toBeGreaterThan(0);
});
