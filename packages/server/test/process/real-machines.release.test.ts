/**
 * Real servers under a quota, on a volume with an unusual block size, on a stopped terminal, and with a wrong clock.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isLinux } from '@kvorum/test-support/servers/platform';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { UNBUNDLED } from '@kvorum/test-support/servers/server-process';

const MIB = 2 ** 20;
const POLL = { timeout: WAIT_MS_MAX };
const KVORUM = fileURLToPath(new URL('../../../kvorum/bin/kvorum.js', import.meta.url));
const has = (program: string): boolean => isLinux && spawnSync(program, ['--version']).status === 0;

async function metricOf(server: ServerProcess, series: string): Promise<number> {
  const lines = (await (await server.http('/metrics')).text()).split('\n');
  return Number(lines.find((line) => line.startsWith(`kvorum_${series} `))?.split(' ')[1]);
}

async function pidOf(cluster: Cluster): Promise<number> {
  const status = await fetch(`http://${cluster.endpoints.join()}/status`);
  return ((await status.json()) as { pid: number }).pid;
}

function statusOf(cluster: Cluster): string {
  return execFileSync(process.execPath, [KVORUM, 'cluster', 'status', '-s', cluster.endpoints.join()], {
    encoding: 'utf8',
  });
}

describe.runIf(has('cc'))('a volume', () => {
  async function startOnOddVolume(bench: Bench, ...variables: string[]) {
    const library = bench.directory('odd-volume.so');
    const source = fileURLToPath(new URL('../../../../test-support/servers/odd-volume.c', import.meta.url));
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, source, '-ldl']);
    const cluster = await Cluster.plan(bench, 1, { partitions: 1 });
    const server = cluster.start(0, { wrapper: ['env', `LD_PRELOAD=${library}`, ...variables] });
    await cluster.healthy();
    return { cluster, server };
  }

  it('at its quota keeps a single node serving reads, and writes resume when the quota is raised', async () => {
    const bench = testBench();
    const quota = bench.directory('quota');
    const { cluster, server } = await startOnOddVolume(bench, `QUOTA_SWITCH=${quota}`);
    const client = cluster.client();
    await client.put('before', 'kept');
    writeFileSync(quota, '');
    await until('a write that waits for space', WAIT_MS_MAX, async () => {
      await client.put('large', 'v'.repeat(MIB / 2), 500).catch(() => undefined);
      return (await server.status()).diskStalled;
    });
    await server.logged(/^low disk space/);
    // The message depends on whether a flush or the WAL has met the quota.
    await expect(client.put('refused', 'v', 3000)).rejects.toThrow(/not enough disk space|serves only reads/);
    expect((await client.get('before'))?.value).toBe('kept');
    rmSync(quota);
    await server.logged(/writes resume$/);
    await client.put('after', 'written');
  });

  it('with an unusual block size reports its true free space, and warns before writes are refused', async () => {
    const { cluster, server } = await startOnOddVolume(testBench(), 'FREE_MIB=150');
    await expect.poll(() => metricOf(server, 'disk_free_bytes'), POLL).toBe(150 * MIB);
    await server.logged(/^only 1\d\d\.\d MiB is free/);
    expect(statusOf(cluster)).toMatch(/warning +n1: only 1\d\d\.\d MiB is free/);
    await cluster.client().put('key', 'still accepted');
  });

  it('with an unusual block size and no df logs a warning if its free space is inexact', async () => {
    const { server } = await startOnOddVolume(testBench(), 'FREE_MIB=150', 'PATH=/nowhere');
    // Later versions of Node.js report the unit themselves.
    const isExact = (await metricOf(server, 'disk_free_bytes')) === 150 * MIB;
    expect(server.output.includes('may be overstated')).toBe(!isExact);
  });
});

it.runIf(has('script'))('a server starts, serves and stops while its terminal takes no output', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 1);
  const flags = `-p ${cluster.address(0).port} --cluster-size 1 --data-dir "${bench.directory('data')}"`;
  // The Redis option without a Redis port causes a warning before the logger exists.
  const command = `read _; KVORUM_REDIS_FAILOVER=1 exec "${process.execPath}" "${UNBUNDLED.join()}" ${flags}`;
  const terminal = spawn('script', ['-qec', command, '/dev/null'], { stdio: ['pipe', 'ignore', 'ignore'] });
  bench.atEnd(() => void terminal.kill('SIGTERM'));
  const ended = once(terminal, 'exit');
  // Ctrl-S, then the line that the shell waits for.
  terminal.stdin.write('\u0013\n');
  await cluster.client().put('key', 'value');
  process.kill(await pidOf(cluster), 'SIGTERM');
  expect(await ended).toEqual([0, null]);
});

it.runIf(has('script'))('a server outlives its terminal, and still exits with status 0', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 1);
  const exit = bench.directory('exit');
  const flags = `-p ${cluster.address(0).port} --cluster-size 1 --data-dir "${bench.directory('data')}"`;
  const command = `trap '' HUP; "${process.execPath}" "${UNBUNDLED.join()}" ${flags}; echo $? >"${exit}"`;
  const terminal = spawn('script', ['-qec', command, '/dev/null'], { stdio: ['pipe', 'ignore', 'ignore'] });
  await cluster.client().put('before', 'value');
  const pid = await pidOf(cluster);
  try {
    terminal.kill('SIGKILL');
    await once(terminal, 'exit');
    // The server logs this signal.
    process.kill(pid, 'SIGHUP');
    await cluster.client().put('after', 'value');
  } finally {
    process.kill(pid, 'SIGTERM');
  }
  await expect.poll(() => readFileSync(exit, 'utf8'), POLL).toBe('0\n');
});

it('a clock that is ahead shows in the log, the metrics and the status', async () => {
  const cluster = await Cluster.plan(testBench(), 3, { partitions: 1 });
  const ahead = 'data:text/javascript,const { now } = Date; Date.now = () => now() + 600_000;';
  const [first] = [cluster.start(0), cluster.start(1), cluster.start(2, { nodeOptions: ['--import', ahead] })];
  await cluster.healthy();
  const name = `n${(await cluster.server(2).status()).node}`;
  await first.logged(new RegExp(`^the clock of ${name} is \\S+ s ahead of this node's`));
  expect(await metricOf(first, `peer_clock_offset_seconds{peer="${name}"}`)).toBeGreaterThan(500);
  await expect
    .poll(() => statusOf(cluster), POLL)
    .toMatch(new RegExp(`warning +the clock of ${name} is \\S+ s ahead of other nodes;`));
});
