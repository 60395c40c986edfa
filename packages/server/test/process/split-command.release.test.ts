/** `kvorum cluster set partitions` on real servers: its refusals, its own death, healing and a disk that fills. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { fill, smallDisk } from '@kvorum/test-support/servers/disks';
import { Release } from '@kvorum/test-support/servers/release';

const KEYS = Array.from({ length: 400 }, (_, at) => `key-${at}`);
const valueOf = (key: string): string => key.padEnd(3000, '.');
/** At this rate, the preparation outlasts whatever a test does meanwhile. */
const SLOW = ['--transfer-rate', '64KiB'];

const split = (cluster: Cluster, count: string) =>
  cluster.node(0).kvorum('cluster', 'set', 'partitions', count, '--yes');
const refusal = (pattern: RegExp) => ({ status: 1, output: expect.stringMatching(pattern) });

async function write(cluster: Cluster): Promise<Client> {
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  await Promise.all(KEYS.map((key) => client.put(key, valueOf(key))));
  // Each node flushes for a verification, which gives the split something to copy.
  await client.verify();
  return client;
}

async function expectWhole(client: Client, partitions: number): Promise<void> {
  expect((await client.getMany(KEYS)).map((found) => found?.text)).toEqual(KEYS.map(valueOf));
  expect(await client.verify()).toMatchObject({ keys: KEYS.length, differing: 0 });
  expect(client.layout?.groups).toHaveLength(1 + partitions);
}

function untilCopying(cluster: Cluster, place: number): Promise<unknown> {
  return until('shadows', WAIT_MS_MAX, async () => (await cluster.server(place).status()).shadows?.copiedBytes > 0);
}

async function restartAtFullRate(cluster: Cluster): Promise<void> {
  await cluster.endAll('SIGTERM');
  cluster.startAll();
  await cluster.healthy();
}

it('refuses bad input with the remedy, and changes nothing', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 4 });
  const { epoch } = await cluster.node(0).layout();
  expect(await split(cluster, '10')).toMatchObject(refusal(/by a whole number; choose 8 or 12/));
  expect(await split(cluster, '2')).toMatchObject(refusal(/never merge; .*restore a backup/));
  expect(await split(cluster, '68')).toMatchObject(refusal(/at most 16; choose up to 64/));
  expect(await split(cluster, '2048')).toMatchObject(refusal(/1024/));
  for (const count of ['0', '2.5', 'many']) expect(await split(cluster, count)).toMatchObject(refusal(/number/));

  const client = await write(cluster);
  const chunks = await Readable.from(client.backup()).toArray();
  await client.deletePrefix('key-');
  const stop = new AbortController();
  const options = { signal: stop.signal, onKind: () => undefined, onProgress: () => stop.abort() };
  await expect(client.restore(() => Readable.from(chunks), options)).rejects.toThrow(/run the restore again/);
  expect(await split(cluster, '8')).toMatchObject(refusal(/a restore is unfinished; finish or abandon it/));
  expect(await cluster.node(0).layout()).toMatchObject({ epoch });
});

it('goes on without the command, and refuses another split meanwhile', async () => {
  const cluster = await Cluster.plan(testBench(), 3, { partitions: 1 });
  cluster.startAll({ flags: SLOW });
  await cluster.healthy();
  const client = await write(cluster);
  const [program = ''] = Release.current.server;
  const words = ['cluster', 'set', 'partitions', '4', '--yes', '-s', cluster.node(0).endpoint];
  const command = execFile(process.execPath, [program, ...words]);
  cluster.bench.atEnd(() => void command.kill('SIGKILL'));
  await untilCopying(cluster, 0);
  command.kill('SIGKILL');
  await once(command, 'exit');
  expect(await split(cluster, '2')).toMatchObject(
    refusal(/a split into 4 partitions is in progress; .*cluster cancel/),
  );

  await restartAtFullRate(cluster);
  await cluster.node(0).settledOn(cluster.nodes);
  await expectWhole(client, 4);
});

it('says that healing has cancelled the split', async () => {
  const cluster = await Cluster.plan(testBench(), 3, { partitions: 1, flags: [...SLOW, '--dead-after', '5s'] });
  cluster.startAll();
  await cluster.healthy();
  await cluster.spare(cluster.node(0));
  const client = await write(cluster);
  const splitting = split(cluster, '4');
  await untilCopying(cluster, 2);
  await cluster.server(2).end('SIGKILL');
  expect(await splitting).toMatchObject({
    status: 3,
    output: expect.stringMatching(/split was cancelled.*rebuild the replicas of n\d; nothing was lost/),
  });
  expect((await client.getMany(KEYS)).map((found) => found?.text)).toEqual(KEYS.map(valueOf));
});

it('ends without loss when a disk fills, is refused until there is space, and then succeeds', async ({ skip }) => {
  const bench = testBench();
  const disk = smallDisk(bench, 'small-disk', 256);
  if (disk === undefined) return skip('only root may mount a small disk');
  const cluster = await Cluster.plan(bench, 3, { partitions: 1 });
  const onSmallDisk = ['--data-dir', path.join(disk, 'data')];
  for (const place of [0, 1]) cluster.start(place);
  cluster.start(2, { flags: [...onSmallDisk, ...SLOW] });
  await cluster.healthy();
  const client = await write(cluster);
  const splitting = split(cluster, '4');
  await untilCopying(cluster, 2);
  const free = fill(disk);
  expect(await splitting).toMatchObject({
    status: 3,
    output: expect.stringMatching(/cancelled without loss: the disk of n\d/),
  });
  expect(await split(cluster, '4')).toMatchObject(refusal(/disk.*free some space/));

  free();
  await cluster.server(2).logged(/enough disk space in .* again/);
  await cluster.restart(2, { flags: onSmallDisk });
  await expectWhole(client, 1);
  expect(await split(cluster, '4')).toMatchObject({ status: 0 });
  await expectWhole(client, 4);
});
