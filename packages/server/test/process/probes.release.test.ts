/** What a real server says of itself to those who stop, start and scrape it. */
import { describe, expect, it } from 'vitest';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { preload } from '@kvorum/test-support/servers/planted';
import { isPosix } from '@kvorum/test-support/servers/platform';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { parseMetrics } from '../adapters/prometheus-text.ts';
import { TestAuthority } from '../support/certificates.ts';

async function probe(server: ServerProcess, path: string): Promise<{ status: number; body: unknown }> {
  const response = await server.http(path);
  return { status: response.status, body: await response.json() };
}

it('a node that waits for others is alive, and not ready', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 3);
  const server = cluster.start(0);
  await server.logged(/1 of 3/);
  expect(await probe(server, '/livez')).toEqual({ status: 200, body: { live: true } });
  expect(await probe(server, '/readyz')).toEqual({
    status: 503,
    body: { ready: false, reason: 'the cluster is still waiting for nodes to join' },
  });
});

it('without a quorum, the last node fails /healthz and /servingz but passes /livez and /readyz', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, { partitions: 2 });
  for (const server of cluster.servers) {
    for (const path of ['/livez', '/readyz', '/servingz', '/healthz'])
      expect((await probe(server, path)).status).toBe(200);
  }
  const last = cluster.server(2);
  for (const place of [0, 1]) await cluster.server(place).end('SIGKILL');
  await until('loss of every leader', WAIT_MS_MAX, async () => !(await last.healthy()));
  expect(await probe(last, '/healthz')).toMatchObject({
    body: { healthy: false, reason: expect.stringMatching(/^no leader in group/) as string },
  });
  await until('loss of the quorum', WAIT_MS_MAX, async () => (await probe(last, '/servingz')).status === 503);
  // Once a dial has failed, the reason names its cause too.
  expect((await probe(last, '/servingz')).body).toEqual({
    serving: false,
    reason: expect.stringMatching(/^the node reaches no quorum(?:$|; cannot reach )/) as string,
  });
  expect(await probe(last, '/livez?verbose')).toEqual({
    status: 200,
    body: {
      live: true,
      checks: [
        { name: 'loop', ok: true },
        { name: 'storage', ok: true },
      ],
    },
  });
  expect(await probe(last, '/readyz?verbose')).toEqual({
    status: 200,
    body: {
      ready: true,
      checks: [
        { name: 'log', ok: true },
        { name: 'member', ok: true },
        { name: 'serving', ok: true },
      ],
    },
  });
});

it.runIf(isPosix)('an expired certificate fails /healthz and /servingz, and neither /livez nor /readyz', async () => {
  const bench = testBench();
  const { directory } = await (await TestAuthority.create(bench.directory('.'))).host();
  const ageOnSignal = `process.on('SIGUSR2', () => { const { now } = Date; Date.now = () => now() + 1e12; })`;
  const server = bench.startWith(
    { nodeOptions: preload(ageOnSignal) },
    ...['-p', '0', '--data-dir', bench.directory('node'), '--cluster-size', '1', '--partitions', '1'],
    ...['--security-dir', directory, '--security-transition'],
  );
  await until('a healthy node', WAIT_MS_MAX, () => server.healthy());
  server.signal('SIGUSR2');
  await until('expiry', WAIT_MS_MAX, async () => !(await server.healthy()));
  for (const path of ['/healthz', '/servingz'])
    expect(await probe(server, path)).toMatchObject({
      body: { reason: expect.stringMatching(/expired at/) as string },
    });
  for (const path of ['/livez', '/readyz']) expect((await probe(server, path)).status).toBe(200);
});

describe('/metrics of a server', () => {
  const bench = sharedBench();

  it('reports process, peer link, WAL and disk metrics', async () => {
    const cluster = await Cluster.form(bench, 2, { partitions: 1, flags: ['--replication', '2'] });
    const client = cluster.client();
    await client.put('key', 'value');
    const server = cluster.server(0);
    const text = await (await server.http('/metrics')).text();
    expect(parseMetrics(text).length).toBeGreaterThan(10);
    const { clusterId } = await server.status();
    const value = (series: string): number => {
      const line = text.split('\n').find((each) => each.startsWith(`${series} `));
      if (line === undefined) throw new Error(`no ${series} in:\n${text}`);
      return Number(line.slice(series.length));
    };
    expect(text).toMatch(new RegExp(`^kvorum_build_info{version="[^"]+",node="n1",cluster="${clusterId}"} 1$`, 'm'));
    expect(value('kvorum_node_state{state="member"}')).toBe(1);
    expect(value('kvorum_node_state{state="forming"}')).toBe(0);
    expect(value('kvorum_client_connections')).toBeGreaterThanOrEqual(1);
    expect(value('kvorum_peer_backlog_bytes{peer="n2"}')).toBeGreaterThanOrEqual(0);
    expect(value('kvorum_peer_frames_dropped_total{peer="n2"}')).toBe(0);
    expect(value('kvorum_log_sync_duration_seconds_count')).toBeGreaterThan(2);
    expect(value('kvorum_log_commit_bytes_sum')).toBeGreaterThan(100);
    expect(value('kvorum_log_segments')).toBe(1);
    expect(value('kvorum_log_retained_bytes')).toBeGreaterThan(0);
    expect(value('kvorum_disk_free_bytes')).toBeGreaterThan(0);
    expect(value('kvorum_resident_memory_bytes')).toBeGreaterThan(1e7);
    expect(value('kvorum_cpu_seconds_total')).toBeGreaterThan(0);
    expect(value('kvorum_node_start_time_seconds')).toBeGreaterThan(1e9);
  });
});
