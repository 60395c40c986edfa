/**
 * Data directories that are in use, left behind, of another cluster or none at all.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { freePort, sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isLinux } from '@kvorum/test-support/servers/platform';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { SMALL, stoppedCluster, valueOf } from '@kvorum/test-support/servers/stopped-cluster';

let template: Cluster;
const templateBench = sharedBench();

beforeAll(async () => {
  template = await stoppedCluster(templateBench, 'SIGKILL');
}, WAIT_MS_MAX);

describe('the lock', () => {
  it('keeps a second process out and names the first', async () => {
    const bench = testBench();
    const cluster = await Cluster.form(bench, 1, SMALL);
    const { directory } = cluster.node(0);
    const second = bench.start('-p', '0', '--data-dir', directory, '--cluster-size', '1');
    expect(await second.exit()).toEqual({ code: 1, signal: null });
    expect(second.output).toContain(
      `the data directory ${directory} is in use by process ${cluster.server(0).pid}; stop that one first, or choose another --data-dir`,
    );
    // The loser must not take the winner's lock with it.
    expect(JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8'))).toMatchObject({
      pid: cluster.server(0).pid,
    });
    await expectServing(cluster, cluster.client());
  });

  it('admits exactly one of four servers that start at the same time', async () => {
    const bench = testBench();
    const directory = bench.directory('contended');
    const servers = Array.from({ length: 4 }, () =>
      bench.start('-p', '0', '--data-dir', directory, '--cluster-size', '1'),
    );
    const losers = await firstEnds(servers, 3);
    for (const { server, code } of losers) {
      expect(code).toBe(1);
      expect(server.output).toMatch(/is in use by process|is being claimed by another process/);
    }
    const winner = servers.find((server) => server.alive);
    await winner?.logged(/is formed/);
    expect(winner?.alive).toBe(true);
  });

  it.for([
    ['of a process that was killed', undefined],
    ['of a process id that another program has now', JSON.stringify({ pid: process.pid, startedAt: '1' })],
    ['that is empty', ''],
    ['that is no JSON', 'pid 1'],
    ['that is JSON without an owner', 'null'],
    ['that is JSON of something else', '{"pid":"many"}'],
  ])('%s is taken over', async ([, content], { skip }) => {
    skip(!isLinux && content?.includes('startedAt') === true, 'only /proc tells when a process started');
    const bench = testBench();
    const cluster = template.copyTo(bench);
    const lock = path.join(cluster.node(0).directory, 'LOCK');
    expect(existsSync(lock)).toBe(true);
    if (content !== undefined) writeFileSync(lock, content);
    cluster.start(0);
    await cluster.healthy();
    expect((await cluster.client().get('key-0'))?.value).toBe(valueOf(0));
  });
});

/** Waits for the end of so many of them. */
async function firstEnds(
  servers: readonly ServerProcess[],
  count: number,
): Promise<{ server: ServerProcess; code: number | null }[]> {
  const ended: { server: ServerProcess; code: number | null }[] = [];
  await new Promise<void>((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${ended.length} of ${count} have ended`)), WAIT_MS_MAX);
    for (const server of servers) {
      void server.exited.then(({ code }) => {
        ended.push({ server, code });
        if (ended.length < count) return;
        clearTimeout(timer);
        resolve();
      });
    }
  });
  return ended.slice(0, count);
}

describe('-s with the address of another cluster', () => {
  it('stops the node with an error that names both clusters', async () => {
    const bench = testBench();
    const own = await Cluster.form(bench, 1, SMALL);
    const other = await Cluster.form(bench, 1, SMALL);
    const [ownStatus] = await own.statuses();
    const [otherStatus] = await other.statuses();
    await own.server(0).end('SIGTERM');
    const lost = own.start(0, { flags: ['-s', other.node(0).endpoint] });
    const { code } = await lost.exit();
    expect(code).toBe(1);
    expect(lost.output).toContain(`this is cluster ${otherStatus?.clusterId}`);
    expect(lost.output).toContain(`belongs to cluster ${ownStatus?.clusterId}`);
    expect(lost.output).toMatch(/start it with an empty --data-dir .* or point -s at a node of its own cluster/);
    await expectServing(other, other.client());
    own.start(0);
    await expectServing(own, own.client());
  });

  it('is reported by a node that had begun to bootstrap its own cluster', async () => {
    const bench = testBench();
    const other = await Cluster.form(bench, 1, SMALL);
    const forming = await Cluster.plan(bench, 3, SMALL);
    forming.start(0);
    await forming.server(0).logged(/1 of 3/);
    await forming.server(0).end('SIGTERM');
    const again = forming.start(0, { flags: ['-s', other.node(0).endpoint] });
    await again.address();
    const line = await until('word on it', WAIT_MS_MAX, () => again.lines.find(({ level }) => level !== 'info'));
    expect(line.message).toMatch(/-s|belongs to cluster|--data-dir/);
  });
});

describe('an unusable data directory', () => {
  it
    .runIf(isLinux)
    .each([
      '/proc/kvorum',
      '/proc/kvorum/below',
      '/proc',
      '/sys/kvorum',
      '/dev/kvorum',
      '/dev/null',
      '/dev/null/below',
    ])('at %s is refused with the cause and a remedy', async (directory) => {
    const server = testBench().start('-p', '0', '--data-dir', directory);
    const { code } = await server.exit();
    expect(code).toBe(1);
    expect(server.output).toMatch(
      new RegExp(`^the data directory ${directory} cannot be used: .+; choose another --data-dir$`),
    );
  });

  it('below a regular file is refused with a message and no stack trace', async () => {
    const bench = testBench();
    const file = bench.directory('a-file');
    bench.directory('.');
    writeFileSync(file, '');
    const server = bench.start('-p', `${await freePort()}`, '--data-dir', path.join(file, 'below'));
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toContain('a-file');
    expect(server.output).toContain('--data-dir');
    expect(server.output).not.toMatch(/\n\s+at /);
  });
});
