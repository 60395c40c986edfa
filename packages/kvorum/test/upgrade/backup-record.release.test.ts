/** The backup record on real servers: who can set it, what it survives, and where it must not appear. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { recordBackup } from '@kvorum/client/internal';
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import type { ClusterNode } from '@kvorum/test-support/servers/cluster-node';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

const HOUR = 3_600_000;
const SMALL = { partitions: 2, formation: ['--replication', '1'] };
const PROGRAM = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const CLOCK_A_YEAR_AHEAD = '--import=data:text/javascript,const { now } = Date; Date.now = () => now() + 365 * 864e5';

const client = (node: ClusterNode, ...args: string[]) =>
  outputOf(Release.current.kvorum('client', '-s', node.endpoint, ...args));
const recordOn = async (node: ClusterNode) =>
  JSON.parse(await outputOf(node.kvorum('cluster', 'status', '--json'))).backup;

it("the backup record uses the server's clock, survives FLUSHALL and a crash, and counts as no key", async () => {
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, 1, SMALL);
  const node = cluster.node(0);
  const file = bench.directory('backup.kvorum');
  await node.change('set', 'backup-interval', '1h');
  await client(node, 'put', 'a', '1');
  const startedMs = Date.now();
  await promisify(execFile)(process.execPath, [
    CLOCK_A_YEAR_AHEAD,
    PROGRAM,
    'client',
    '-s',
    node.endpoint,
    'backup',
    file,
  ]);
  const { takenMs } = await recordOn(node);
  expect(takenMs).toBeGreaterThanOrEqual(startedMs);
  expect(takenMs).toBeLessThanOrEqual(Date.now());

  using redis = await RespClient.open(ports[0]);
  expect(await redis.call('FLUSHALL')).toBe('+OK\r\n');
  await node.kill();
  node.start();
  await cluster.healthy();
  expect(await client(node, 'count')).toMatch(/^0\b/);
  expect(await (await fetch(`http://${node.endpoint}/metrics`)).text()).toMatch(/^kvorum_backup_age_seconds \d/m);

  await node.change('set', 'backup-interval', 'off', '--dry-run');
  expect(await node.kvorum('cluster', 'set', 'backup-interval', '5')).toEqual({
    status: 1,
    output: expect.stringContaining('needs a unit'),
  });
  expect(await recordOn(node)).toMatchObject({ takenMs, everyMs: HOUR });
  await node.change('set', 'backup-interval', 'off');
  expect(await recordOn(node)).toMatchObject({ takenMs, everyMs: null });

  const released = await Release.of('0.8');
  expect(await outputOf(released.kvorum('client', '-s', node.endpoint, 'restore', file))).toMatch(/\b1 key\b/);
  expect(await recordOn(node)).toMatchObject({ takenMs: null });
});

it("refuses the record from a token with prefixes, and lets a reader's backup succeed without it", async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 1, { ...SMALL, mode: 'secured' });
  const { security } = cluster;
  const node = cluster.node(0);
  const admin = await cluster.connectWith(security.adminToken);
  const { token } = await admin.tokens.create({ name: 'shop', role: 'writer', prefixes: ['shop/'] });
  const shop = await cluster.connectWith(token);
  for (const update of [{ ageMs: 0 }, { everyMs: 0 }])
    expect(await recordBackup(shop, update)).toMatchObject({ code: 'forbidden' });

  const backUpAs = async (role: 'reader' | 'writer') => {
    await node.createToken(role, role);
    const flags = ['--ca-file', security.file('ca.crt'), '--token-file', security.file(`${role}.token`)];
    await client(node, ...flags, 'backup', bench.directory(`${role}.kvorum`), '--no-tokens', '--no-settings');
    return (await recordOn(node)).takenMs;
  };
  expect(await backUpAs('reader')).toBeNull();
  expect(await backUpAs('writer')).toBeGreaterThan(0);
});
