/**
 * Given an invalid or unusual command line, the server either works or exits with a message that gives the remedy.
 */
import { existsSync } from 'node:fs';
import { get } from 'node:http';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { mockServerDns } from '@kvorum/test-support/servers/host-names';
import { packageVersion } from '../../src/config/flags.ts';

describe('exits with status 1 and an explanation for', () => {
  it('an unknown flag', async () => {
    const bench = testBench();
    const server = bench.start('--no-such-flag', '--data-dir', bench.directory('data'));
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toMatch(/unknown option '--no-such-flag'/);
  });

  it('a port that is in use', async () => {
    const bench = testBench();
    const other = createServer();
    bench.atEnd(() => void other.close());
    const port = await new Promise<number>((resolve) =>
      other.listen(0, '127.0.0.1', () => resolve((other.address() as AddressInfo).port)),
    );
    const directory = path.join(bench.directory('data'), 'new');
    const server = bench.start('-p', `${port}`, '--data-dir', directory);
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toContain(`127.0.0.1:${port} is in use by another program; choose another port with -p`);
    expect(existsSync(directory)).toBe(false);
  });

  it('a host beyond loopback without certificates', async () => {
    const bench = testBench();
    const directory = path.join(bench.directory('data'), 'new');
    // This address is in TEST-NET-1 (RFC 5737), so no machine has it.
    const server = bench.start('-p', '0', '--host', '192.0.2.1', '--data-dir', directory);
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toContain('--host 192.0.2.1 without certificates');
    expect(existsSync(directory)).toBe(false);
  });

  it('a host name that does not exist, without a stack trace', async () => {
    const bench = testBench();
    const server = bench.startWith(
      { nodeOptions: mockServerDns() },
      '-p',
      '0',
      '--host',
      'no-such-host.invalid',
      '--insecure',
      '--data-dir',
      bench.directory('data'),
    );
    expect(await server.exit()).toEqual({ code: 1, signal: null });
    expect(server.output).toMatch(/no-such-host\.invalid.*--host/);
    expect(server.output).not.toMatch(/\n\s+at /);
  });
});

it('--help explains the flags and ends with status 0', async () => {
  const server = testBench().start('--help');
  expect(await server.exit()).toEqual({ code: 0, signal: null });
  for (const flag of ['--port', '--server', '--host', '--data-dir', '--cluster-size', '--replication']) {
    expect(server.output).toContain(flag);
  }
  for (const flag of ['--allowed-host', '--heartbeat-round', '--election-timeout', '--log-format', '--version']) {
    expect(server.output).toContain(flag);
  }
  expect(server.output).toContain('kvorum server -p 45679 -s 127.0.0.1:45678');
});

it('--version prints the version and ends with status 0', async () => {
  const server = testBench().start('--version');
  expect(await server.exit()).toEqual({ code: 0, signal: null });
  expect(server.output).toBe(packageVersion());
});

describe('a server with several names', () => {
  it('accepts only the allowed host names', async () => {
    const bench = testBench();
    const server = bench.start(
      ...['-p', '0', '--data-dir', bench.directory('data')],
      ...['--advertise', 'node.example', '--allowed-host', 'one.example', '--allowed-host', 'two.example'],
    );
    const { port } = await server.address();
    expect(
      await Promise.all(['node', 'one', 'two', 'three'].map((name) => statusFor(`${name}.example`, port))),
    ).toEqual([200, 200, 200, 421]);
  });

  /** Returns the HTTP status code of /status for a request with this Host header. */
  function statusFor(host: string, port: number): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      get({ host: 'localhost', port, path: '/status', headers: { host } }, (response) => {
        response.resume();
        resolve(response.statusCode);
      }).on('error', reject);
    });
  }
});

it('an even replication degree is warned of and works', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 2, { partitions: 2, flags: ['--replication', '2'] });
  expect(cluster.server(0).output).toContain(
    'warning: --replication 2 survives no more failures than 1 would, and needs one more node for each write',
  );
  await expectServing(cluster, cluster.client());
});

it('a cluster of one serves alone', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 1);
  expect(cluster.server(0).output).not.toContain('warning');
  await expectServing(cluster, cluster.client());
});

it('a node logs that its bootstrap node is down, and retries until it can join', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 2, { partitions: 2 });
  const joiner = cluster.start(1);
  const where = cluster.node(0).endpoint;
  const { level } = await joiner.logged(/cannot join through/);
  expect(level).toBe('warn');
  expect(joiner.output).toContain(`cannot join through ${where}: connection refused, nothing listens there; retrying`);
  expect((await joiner.status()).state).toBe('forming');
  cluster.start(0);
  await cluster.healthy();
  await expectServing(cluster, cluster.client());
});

it('a bootstrap address where something else listens is named in the log', async () => {
  const bench = testBench();
  const other = createServer((socket) => socket.on('error', () => undefined).end('SSH-2.0-OpenSSH_9.2\r\n'));
  const port = await freePort();
  bench.atEnd(() => void other.close());
  await new Promise<void>((resolve) => other.listen(port, '127.0.0.1', resolve));
  const joiner = bench.start('-p', '0', '-s', `127.0.0.1:${port}`, '--data-dir', bench.directory('data'));
  await joiner.logged(new RegExp(`cannot join through 127.0.0.1:${port}: .+; retrying`));
  expect(joiner.alive).toBe(true);
  expect(await joiner.end('SIGTERM')).toEqual({ code: 0, signal: null });
});

it('two nodes that name each other with -s say that neither forms the cluster', async () => {
  const bench = testBench();
  const [a, b] = [await freePort(), await freePort()];
  const first = bench.start('-p', `${a}`, '-s', `127.0.0.1:${b}`, '--data-dir', bench.directory('a'));
  const second = bench.start('-p', `${b}`, '-s', `127.0.0.1:${a}`, '--data-dir', bench.directory('b'));
  await Promise.all([first.address(), second.address()]);
  // Expect the warning that the other node is waiting too. Skip those about a start that is still under way.
  const line = await until('warning', WAIT_MS_MAX, () =>
    [...first.lines, ...second.lines].find(
      ({ level, message }) => level !== 'info' && !/nothing listens there|^the start has taken/.test(message),
    ),
  );
  expect(line.message).toMatch(/without -s|bootstrap/);
});
