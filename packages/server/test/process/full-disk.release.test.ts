/**
 * A disk without room: a server writes nothing, lets others lead, and goes on by itself once there is room. Where files
 * may not grow, which no room would change, the process stops and says why. Nothing is acknowledged that is not on
 * disk.
 */
import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { smallDisk } from '@kvorum/test-support/servers/disks';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import { missing } from '@kvorum/test-support/servers/test-client';

/** The largest that a file of the server may become. */
const FILE_KIB_MAX = 8 * 1024;
const VALUE = 'v'.repeat(256 * 1024);

it.runIf(isPosix)(
  'a server at the file size limit exits with status 1, and has every acknowledged write after a restart',
  async () => {
    const bench = testBench();
    const cluster = await Cluster.plan(bench, 1, { partitions: 2 });
    const server = cluster.start(0, { fileKibMax: FILE_KIB_MAX });
    await cluster.healthy();
    const client = cluster.client();
    const acked = new Map<string, string>();
    // Only tables that are merged make so large a file, which takes some hundred values.
    for (let n = 0; server.alive && n < 1000; n += 1) {
      const written = await client.put(`full-${n}`, VALUE, 2000).catch(() => undefined);
      if (written !== undefined) acked.set(`full-${n}`, VALUE);
    }
    const exit = await server.exit();
    expect(exit, server.output).toEqual({ code: 1, signal: null });
    expect(server.output).toMatch(
      /files in \S+ have reached the file size limit; raise the limit \(ulimit -f\) and start again/,
    );

    cluster.start(0);
    await cluster.healthy();
    expect(acked.size).toBeGreaterThan(0);
    expect(await missing(cluster.client(), acked)).toEqual([]);
    print(`${acked.size} writes of 256 KiB were acknowledged until the disk was full; all there`);
    expect(server.output).not.toMatch(/^ +at /m);
  },
);

it.runIf(isPosix)('if one of three servers exits at the file size limit, writes go on and it catches up', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 3, { partitions: 2 });
  cluster.start(0);
  cluster.start(1);
  const full = cluster.start(2, { fileKibMax: FILE_KIB_MAX });
  await cluster.healthy();
  const client = cluster.client();
  const acked = new Map<string, string>();
  for (let n = 0; n < 60 || full.alive; n += 1) {
    await client.put(`one-full-${n % 60}`, VALUE);
    acked.set(`one-full-${n % 60}`, VALUE);
  }
  expect(await full.exit()).toEqual({ code: 1, signal: null });
  expect(full.output).toContain('raise the limit');

  cluster.start(2);
  await cluster.healthy();
  await cluster.caughtUp();
  expect(await missing(client, acked)).toEqual([]);
});

it('a server with a full disk stays up without leading, and writes again once space is freed', async ({ skip }) => {
  const bench = testBench();
  const disk = smallDisk(bench, 'small-disk', 64);
  if (disk === undefined) return skip('only root may mount a small disk');
  const cluster = await Cluster.plan(bench, 3, { partitions: 2 });
  cluster.start(0);
  cluster.start(1);
  const full = cluster.start(2, { flags: ['--data-dir', path.join(disk, 'data')] });
  await cluster.healthy();

  const filler = path.join(disk, 'filler');
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(filler, Buffer.alloc(bavail * bsize - 1024 * 1024));
  const client = cluster.client();
  const acked = new Map<string, string>();
  await until('a full disk', WAIT_MS_MAX, async () => {
    const key = `full-${acked.size}`;
    await client.put(key, VALUE);
    acked.set(key, VALUE);
    return full.lines.some(({ message }) => message.includes('no disk space left'));
  });
  await until('others to lead', WAIT_MS_MAX, async () => {
    const { groups, diskStalled } = await full.status();
    return diskStalled === true && groups.every(({ leading }) => leading !== true);
  });
  await client.put('meanwhile', 'written');
  acked.set('meanwhile', 'written');
  expect((await cluster.client().get('full-0'))?.value).toBe(VALUE);

  rmSync(filler);
  await full.logged(/disk space is available in .* again/);
  await cluster.healthy();
  await cluster.caughtUp();
  await until('word that it writes', WAIT_MS_MAX, async () => !(await full.status()).diskStalled);
  expect(full.alive).toBe(true);
  expect(await missing(cluster.client(), acked)).toEqual([]);
});
