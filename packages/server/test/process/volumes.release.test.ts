/** Parts of a data directory on disks of their own: as mount points, and behind symbolic links. */
import { spawnSync } from 'node:child_process';
import { chownSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { smallDisk } from '@kvorum/test-support/servers/disks';
import { Release } from '@kvorum/test-support/servers/release';
import { SMALL, stoppedCluster, valueOf } from '@kvorum/test-support/servers/stopped-cluster';

const PARTS = ['records', 'log', 'state'];
/** A user that every system has. */
const NOBODY = 65534;

it('a member whose volume is not mounted is refused, writes nothing there, and starts once it is', async () => {
  const cluster = await stoppedCluster(testBench(), 'SIGTERM');
  const unmounted = cluster.bench.directory('unmounted');
  for (const part of PARTS.map((name) => path.join(cluster.node(0).directory, name))) {
    renameSync(part, unmounted);
    mkdirSync(part);
    const server = cluster.start(0);
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toContain(`${part} is empty: if a volume belongs there, mount it and start again`);
    expect(readdirSync(part)).toEqual([]);
    rmSync(part, { recursive: true });
    renameSync(unmounted, part);
  }
  cluster.start(0);
  await cluster.healthy();
  expect((await cluster.client().get('key-0'))?.value).toBe(valueOf(0));
});

it.for(['links', 'mount points'])(
  'a node starts on empty %s, and a repair keeps it on them',
  async (kind, { skip }) => {
    const bench = testBench();
    const cluster = await Cluster.plan(bench, 3, SMALL);
    const { directory } = cluster.node(0);
    mkdirSync(directory);
    const volumes = PARTS.map((part) => {
      if (kind === 'mount points')
        return smallDisk(bench, path.join(path.basename(directory), part), 64) ?? skip('only root may mount a disk');
      mkdirSync(bench.directory(part));
      symlinkSync(bench.directory(part), path.join(directory, part), 'junction');
      return bench.directory(part);
    });
    for (const volume of volumes) mkdirSync(path.join(volume, 'lost+found'));
    const [, log = '', state = ''] = volumes;
    cluster.startAll();
    await cluster.healthy();
    await cluster.client().put('key', 'value');
    await cluster.server(0).end('SIGTERM');

    const segment = 'segment-000000000001';
    writeFileSync(path.join(log, segment), 'garbage');
    if (process.getuid?.() === 0) chownSync(directory, NOBODY, NOBODY);
    const { stdout, stderr } = spawnSync(process.execPath, [...Release.current.server, 'repair', directory], {
      encoding: 'utf8',
    });
    const aside = ['log', 'state'].map((part) => path.join(directory, part, 'damaged-1'));
    expect(stdout, stderr).toContain(`are in ${aside.join(' and ')} now`);
    expect(readdirSync(directory).sort()).toEqual(['FORMAT', 'log', 'records', 'state']);
    expect(readdirSync(log).sort()).toEqual(['damaged-1', 'lost+found', segment]);
    // Only a volume with little free space has a ballast file.
    const inState = readdirSync(state).filter((name) => name !== '.reserve');
    expect(inState.sort()).toEqual(['damaged-1', 'lost+found']);
    expect(readdirSync(path.join(log, 'damaged-1'))).toEqual([segment]);
    expect(statSync(path.join(log, segment)).uid).toBe(statSync(directory).uid);
    expect(statSync(path.join(log, 'lost+found')).uid).toBe(process.getuid?.() ?? 0);

    await cluster.start(0).logged(/voting resumed in all groups/);
    await cluster.server(1).end('SIGKILL');
    expect((await cluster.client().get('key'))?.value).toBe('value');
  },
);
