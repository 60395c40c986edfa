/** The programs of 0.3 on that release, and backups that cross releases. */
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { fixturePath } from '@kvorum/test-support/fixture';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { describePrograms } from './programs-of-0.3.ts';

describe('on 0.3', () => describePrograms(() => Release.of('0.3')));

async function serve(release: Release) {
  const [cluster, port] = [await Cluster.plan(testBench(), 1, { partitions: 3 }), await freePort()];
  cluster.start(0, { program: release.server, flags: ['--redis-port', `${port}`] });
  await cluster.healthy();
  return { cluster, redis: await RespClient.open(port), at: ['client', '-s', cluster.node(0).endpoint] };
}

/** Backs up a large list, a database and a small key from 0.4 with the client of 0.3, and restores them here. */
async function backUpAndRestore() {
  const old = await Release.of('0.3');
  const [source, target] = [await serve(await Release.of('0.4')), await serve(Release.current)];
  const items = Array.from({ length: 1500 }, (_, at) => `${at}`.padEnd(1000));
  await source.redis.pipeline([
    ['rpush', 'orders', ...items],
    ['set', 'small', 1],
    ['select', 2],
    ['set', 'other', 2],
  ]);
  const scanned = await Readable.from((await source.cluster.connect({}, old)).scan({ snapshot: true })).toArray();
  expect(scanned).toMatchObject([{ keyText: 'orders' }, { keyText: 'small' }]);
  const file = source.cluster.bench.directory('nightly');
  await outputOf(old.kvorum(...source.at, 'backup', file));
  const verified = await Release.current.kvorum('client', 'verify', file);
  const restored = await Release.current.kvorum(...target.at, 'restore', file);
  const replies = await target.redis.pipeline([
    ['llen', 'orders'],
    ['exists', 'small'],
    ['select', 2],
    ['exists', 'other'],
  ]);
  return { verified, restored, replies: replies.map((reply) => reply.trim()) };
}

it('verify and restore name the collection that a 0.3 client omitted from a backup of 0.4', async () => {
  const named = { status: 3, output: expect.stringContaining('large Redis collection "orders"') };
  const incomplete = { verified: named, restored: named, replies: [':0', ':1', '+OK', ':0'] };
  expect(await backUpAndRestore()).toMatchObject(incomplete);
});

it('a client of 0.8 restores a backup with settings', async () => {
  const { cluster, at } = await serve(Release.current);
  expect(await outputOf((await Release.of('0.8')).kvorum(...at, 'restore', fixturePath('settings.backup')))).toContain(
    '2 keys',
  );
  const keys = await Readable.from((await cluster.connect()).keys()).toArray();
  expect(keys).toMatchObject([{ keyText: 'public' }, { keyText: 'secrets/a' }]);
});
