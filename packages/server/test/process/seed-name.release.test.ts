/**
 * Servers whose only seed is one name with several addresses. Only Linux has more than one loopback address by default.
 */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from '@kvorum/client';
import { describe, expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { mockServerDns } from '@kvorum/test-support/servers/host-names';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { SecurityDirectory } from '@kvorum/test-support/servers/security-directory';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';

const ip = (last: number): string => `127.0.0.${last}`;

async function pods() {
  const bench = testBench();
  const port = await freePort();
  const records = bench.directory('records');
  const publish = (...lasts: number[]): void => {
    writeFileSync(`${records}.new`, lasts.map(ip).join('\n'));
    renameSync(`${records}.new`, records);
  };
  publish();
  const start = (volume: string, host: string, ...flags: string[]): ServerProcess =>
    bench.startWith(
      { nodeOptions: mockServerDns({ records }) },
      ...['-p', `${port}`, '--host', host, '--partitions', '1', '--data-dir', bench.directory(volume)],
      ...['--seeds', `peers.test:${port}`, ...flags],
    );
  return { bench, port, publish, start };
}

async function clustersOf(servers: readonly ServerProcess[]): Promise<Set<string>> {
  for (const server of servers) await until('a healthy server', WAIT_MS_MAX, () => server.healthy());
  return new Set(await Promise.all(servers.map(async (server) => (await server.status()).clusterId)));
}

describe.runIf(isLinux)('servers behind a seed name', () => {
  it('wait for the whole name, form one cluster, and keep it through new addresses and a lost volume', async () => {
    const { bench, port, publish, start } = await pods();
    const size = ['--cluster-size', '3'];
    const first = start('a', ip(11), ...size, '--advertise', 'peers.test');
    const servers = [first, start('b', ip(12), ...size, '--advertise', 'peers.test'), start('c', ip(13), ...size)];
    await first.logged(/peers.test cannot be resolved \(ENOTFOUND\)/);
    publish(12, 11);
    await first.logged(/gives 2 addresses .* needs exactly 3/);
    expect(await (await first.http('/readyz')).text()).toContain('needs exactly 3');
    publish(13, 11, 12);
    const clusters = await clustersOf(servers);
    expect(clusters.size).toBe(1);
    await using client = await connect({ servers: [`${ip(11)}:${port}`] });
    await client.put('kept', 'yes');

    await Promise.all(servers.map((server) => server.end('SIGKILL')));
    rmSync(bench.directory('c'), { recursive: true });
    publish(21, 22, 23);
    const wiped = start('c', ip(21), ...size);
    const moved = [start('a', ip(22), '--advertise', 'peers.test'), start('b', ip(23))];
    expect(await clustersOf(moved)).toEqual(clusters);
    await wiped.logged(/waits as a spare/);
    await using later = await connect({ servers: [`${ip(22)}:${port}`], timeoutMs: WAIT_MS_MAX });
    expect((await later.get('kept'))?.text).toBe('yes');
  });

  it('form a one-node cluster over TLS with a certificate that names no IP address', async () => {
    const { bench, publish, start } = await pods();
    const security = new SecurityDirectory(bench.directory('certs'));
    await security.run('init', '--hosts', 'a.peers.test');
    publish(11);
    const flags = [
      '--cluster-size',
      '1',
      '--advertise',
      'a.peers.test',
      '--security-dir',
      security.file('a.peers.test'),
    ];
    await start('a', ip(11), ...flags).logged(/is formed/);
  });
});
