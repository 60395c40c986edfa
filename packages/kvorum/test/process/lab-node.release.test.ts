/** Real nodes of a cluster file. */
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { expect, it } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { TestClient } from '@kvorum/test-support/servers/test-client';
import { readClusterFile } from '../../src/cluster-file.ts';
import { serverFlags } from '../../src/lab.ts';

const DELAY_MS = 50;

/** `reachedAt`: the ports at which others reach the nodes. */
function startNode(
  bench: Bench,
  id: number,
  ports: readonly number[],
  top: string,
  reachedAt: readonly number[] = ports,
): ServerProcess {
  const file = bench.directory(`${id}.toml`);
  const nodes = ports.map(
    (port, place) =>
      `[nodes.${place + 1}]\nsource = "127.0.0.1:${port}"\ndestination = "127.0.0.1:${reachedAt[place]}"\n`,
  );
  writeFileSync(file, `${top}\n${nodes.join('')}`);
  const flags = serverFlags(readClusterFile(file), `${id}`, file);
  return bench.start(...flags, '--data-dir', bench.directory(`${id}`));
}

async function allHealthy(servers: readonly ServerProcess[]): Promise<void> {
  await until('a healthy cluster', WAIT_MS_MAX, async () => {
    const healthy = await Promise.all(servers.map((server) => server.healthy()));
    return healthy.every(Boolean);
  });
}

function clientOf(bench: Bench, ports: readonly number[]): TestClient {
  return new TestClient(
    bench,
    ports.map((port) => ({ host: '127.0.0.1', port })),
  );
}

it('an ABD register on two nodes takes at least four link delays to write, and two to read', async () => {
  const bench = testBench();
  const ports = [await freePort(), await freePort()];
  const servers = [1, 2].map((id) => startNode(bench, id, ports, `protocol = "abd"\ndelay = ${DELAY_MS}`));
  await allHealthy(servers);
  const client = clientOf(bench, ports);
  await client.put('key', 'first');
  const tookMs = async (operation: () => Promise<unknown>): Promise<number> => {
    const startMs = performance.now();
    await operation();
    return performance.now() - startMs;
  };
  // Timers may end a little early; how late they are on a busy machine is not bounded.
  const delays = async (operation: () => Promise<unknown>): Promise<number> => (await tookMs(operation)) / DELAY_MS;
  expect(await delays(() => client.put('key', 'second'))).toBeGreaterThan(3.8);
  expect(await delays(() => client.get('key'))).toBeGreaterThan(1.9);
});

it('nodes form a cluster through mapped ports, and advertise those ports', async () => {
  const bench = testBench();
  const ports = [await freePort(), await freePort()];
  const mapped = await Promise.all(ports.map((port) => mapPort(bench, port)));
  const servers = [1, 2].map((id) => startNode(bench, id, ports, 'protocol = "abd"', mapped));
  await allHealthy(servers);
  const client = clientOf(bench, mapped.slice(1));
  await client.put('key', 'value');
  const status = await servers[0]?.status();
  expect(status?.nodes?.map(({ address }) => address)).toEqual(mapped.map((port) => `127.0.0.1:${port}`));
});

/** A port that leads to that one. */
async function mapPort(bench: Bench, port: number): Promise<number> {
  const reachedAt = await freePort();
  const proxy = createServer((socket) => {
    const server = connect(port, '127.0.0.1');
    socket.on('error', () => server.destroy()).pipe(server);
    server.on('error', () => socket.destroy()).pipe(socket);
  });
  await new Promise<void>((resolve) => proxy.listen(reachedAt, '127.0.0.1', resolve));
  bench.atEnd(() => void proxy.close());
  return reachedAt;
}

it('a node exits with an error if its file names a different protocol than its cluster uses', async () => {
  const bench = testBench();
  const ports = [await freePort(), await freePort()];
  startNode(bench, 1, ports, 'protocol = "abd"');
  const other = startNode(bench, 2, ports, 'protocol = "raft"');
  expect(await other.exit()).toEqual({ code: 1, signal: null });
  expect(other.output).toContain('this cluster was formed with the protocol abd, not raft');
});
