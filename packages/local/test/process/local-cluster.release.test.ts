import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { afterEach, expect, test } from 'vitest';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { asPlatform, isLinux, isPosix } from '@kvorum/test-support/servers/platform';
import { until } from '@kvorum/test-support/until';
import { LocalCluster } from '../../src/local-cluster.ts';
import type { ServerProcess } from '../../src/server-process.ts';

const kvorum = fileURLToPath(new URL('../../../kvorum/bin/kvorum.js', import.meta.url));

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function newDirectory(): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-local-'));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function start(directory: string): Promise<LocalCluster> {
  const cluster = await LocalCluster.start(directory, { firstPort: 0 });
  cleanups.push(() => cluster.stop());
  return cluster;
}

/** What it tells from now on. */
function follow(cluster: LocalCluster): string[] {
  const lines: string[] = [];
  const news = cluster.news.subscribe([]);
  void (async () => {
    for await (const line of news) lines.push(line);
  })();
  return lines;
}

async function nodesOf(cluster: LocalCluster): Promise<unknown[]> {
  return Promise.all(
    cluster.servers.map(async (server) => [path.basename(server.dataDir), (await server.status())?.node]),
  );
}

async function kill(server: ServerProcess): Promise<void> {
  const { pid } = server;
  await until(() => server.running);
  process.kill(server.pid ?? 0, 'SIGKILL');
  await until(() => server.pid !== pid || !server.running);
}

const mode = (file: string): string => (statSync(file).mode & 0o777).toString(8);

test.runIf(isPosix)('folder n1 holds node n1 and so on, and only the owner can read them', async () => {
  const directory = path.join(newDirectory(), 'kvorum', 'local');
  const cluster = await start(directory);
  await cluster.ready();
  expect(readdirSync(directory).sort()).toEqual(['n1', 'n2', 'n3']);
  expect(await nodesOf(cluster)).toEqual([
    ['n1', 1],
    ['n2', 2],
    ['n3', 3],
  ]);
  expect(cluster.servers.map((server) => server.name)).toEqual(['n1', 'n2', 'n3']);
  for (const folder of ['..', '.', 'n1', 'n2', 'n3']) expect(mode(path.join(directory, folder))).toBe('700');
  for (const server of cluster.servers) expect(mode(server.logFile)).toBe('600');
});

test.runIf(isPosix)('a server that dies is reported and restarted, at most five times in a minute', async () => {
  const cluster = await start(newDirectory());
  await cluster.ready();
  const news = follow(cluster);
  const server = cluster.servers[1] as ServerProcess;
  await kill(server);
  await until(() => news.length === 1);
  expect(news[0]).toMatch(
    new RegExp(`^n2 at ${server.address} was killed by SIGKILL; last output: .+; restarting it$`),
  );
  await expect.poll(() => server.isHealthy()).toBe(true);
  for (let times = 2; times <= 6; times += 1) {
    await kill(server);
    await until(() => news.length === times);
  }
  expect(news[4]).toContain('restarting it');
  expect(news[5]).toContain('it was restarted 5 times within a minute and will not be restarted again');
  expect(news[5]).toContain(server.logFile);
  expect(server.running).toBe(false);
});

test('a server whose data directory was deleted is reported as impossible to restart', async () => {
  const cluster = await start(newDirectory());
  await cluster.ready();
  const news = follow(cluster);
  const server = cluster.servers[2] as ServerProcess;
  rmSync(server.dataDir, { recursive: true });
  await kill(server);
  await until(() => news.length === 2);
  expect(news[1]).toMatch(/^n3 at \S+ cannot be restarted: ENOENT/);
});

test.runIf(isLinux)('the start fails and names the other kvorum local that uses the data directory', async () => {
  const directory = newDirectory();
  const other = spawn(process.execPath, [kvorum, 'local', '-p', '0'], {
    cwd: directory,
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  const ended = new Promise((resolve) => other.once('close', resolve));
  cleanups.push(async () => {
    other.stdin.end();
    await ended;
  });
  other.stdin.write('put a 1; get a\n');
  // The program has a deadline of its own for the start, and reports a missed one.
  let out = '';
  await new Promise((resolve) => {
    void ended.then(resolve);
    for (const stream of [other.stdout, other.stderr])
      stream.on('data', (chunk: Buffer) => (out += chunk.toString()).includes('\n1\n') && resolve(undefined));
  });
  expect(out).toContain('\n1\n');
  const cluster = await start(path.join(directory, '.kvorum', 'local'));
  await expect(cluster.ready()).rejects.toThrow(
    new RegExp(
      `^the data of n\\d in .*/n\\d is in use by process \\d+, a server of the "kvorum local" that runs as process ${other.pid}; exit that one first$`,
    ),
  );
});

test.runIf(isLinux)('the start fails and names the standalone server that uses the data directory', async () => {
  const directory = newDirectory();
  const dataDir = path.join(directory, 'n1');
  const server = fileURLToPath(new URL('../../../server/bin/server.js', import.meta.url));
  const other = spawn(process.execPath, [server, '-p', '0', '--data-dir', dataDir], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const ended = new Promise((resolve) => other.once('close', resolve));
  cleanups.push(async () => {
    other.kill('SIGTERM');
    await ended;
  });
  let log = '';
  other.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await until(
    () => log.includes('listens on'),
    () => log,
  );
  const cluster = await start(directory);
  const message = await cluster.ready().then(
    () => 'it started',
    (error: Error) => error.message,
  );
  expect(message).toContain(`the data of n1 in ${dataDir} is in use by process ${other.pid} (`);
  expect(message).toContain('server.js -p 0 --data-dir');
  expect(message).toMatch(/; stop that one first$/);
  expect(message).not.toContain('kvorum local');
});

test.runIf(isPosix)('an existing world-readable data directory is restricted to its owner', async () => {
  const directory = newDirectory();
  mkdirSync(path.join(directory, 'n1'), { mode: 0o755 });
  await start(directory);
  expect(mode(path.join(directory, 'n1'))).toBe('700');
});

test('the environment variables for security and the configuration file are ignored', () => {
  const missing = {
    KVORUM_CA_FILE: 'none',
    KVORUM_TOKEN_FILE: 'none',
    KVORUM_URL: 'kvorum://',
    KVORUM_SECURITY_DIR: 'none',
    KVORUM_CONFIG: 'none',
  };
  const { status, stdout } = spawnSync(process.execPath, [kvorum, 'local', '-p', '0'], {
    cwd: newDirectory(),
    env: { ...process.env, ...missing },
    input: 'add a 7\n',
    encoding: 'utf8',
    timeout: 30_000,
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '7\n' });
});

test('--redis-port prints a URL that serves the keys of the cluster', async () => {
  const local = spawn(process.execPath, [kvorum, 'local', '-p', '0', '--redis-port', '0'], { cwd: newDirectory() });
  const ended = new Promise((resolve) => local.once('close', resolve));
  cleanups.push(async () => {
    local.stdin.end();
    await ended;
  });
  let [stdout, stderr] = ['', ''];
  local.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
  local.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  await expect.poll(() => stderr, { timeout: 30_000 }).toMatch(/^Redis: redis:\/\/127\.0\.0\.1:\d+\n/m);

  using redis = await RespClient.open(Number(/^Redis: .*:(\d+)$/m.exec(stderr)?.[1]));
  expect(await redis.call('set', 'city', 'Stockholm')).toBe('+OK\r\n');
  local.stdin.end('get city\n');
  expect(await ended, stderr).toBe(0);
  expect(stdout).toBe('Stockholm\n');
});

test('a Sentinel client fails over from the first node, and restarted nodes keep their Redis ports', async () => {
  const cluster = await LocalCluster.start(newDirectory(), { firstPort: 0, redisPort: 0 });
  cleanups.push(() => cluster.stop());
  await cluster.ready();
  const ports = cluster.redisAddresses.map((address) => Number(address.split(':')[1]));
  const redis = new Redis({ name: 'kvorum', sentinels: ports.map((port) => ({ host: '127.0.0.1', port })) });
  cleanups.push(() => redis.disconnect());
  redis.on('error', () => undefined);
  await redis.set('city', 'Stockholm');

  // Every node is killed in turn, so one of them is the node that the Sentinels name.
  for (const [index, server] of cluster.servers.entries()) {
    await cluster.kill(server);
    expect(await redis.get('city')).toBe('Stockholm');
    expect(redis.stream.remotePort).not.toBe(ports[index]);
    await cluster.restart(server);
    await expect.poll(() => server.isHealthy(), { timeout: 30_000 }).toBe(true);
    using direct = await RespClient.open(ports[index]!);
    expect(await direct.call('ping')).toBe('+PONG\r\n');
  }
});

test('a server that cannot start is reported with its exit status and last output', async () => {
  const directory = newDirectory();
  mkdirSync(path.join(directory, 'n3'));
  // Where its lock belongs stands something else.
  mkdirSync(path.join(directory, 'n3', 'LOCK'));
  const cluster = await start(directory);
  await expect(cluster.ready()).rejects.toThrow(/^n3 at 127\.0\.0\.1:\d+ exited with status 1; last output: .+/);
});

test.runIf(isPosix)('on simulated Windows, the servers shut down cleanly without a signal', () => {
  const directory = newDirectory();
  // Signals end a process at once there.
  const kills = `import { ChildProcess } from 'node:child_process';
    const { kill } = ChildProcess.prototype;
    ChildProcess.prototype.kill = function () { return kill.call(this, 'SIGKILL'); };`;
  const options = [...asPlatform('win32'), '--import', `data:text/javascript,${encodeURIComponent(kills)}`];
  const { status, stdout, stderr } = spawnSync(process.execPath, [...options, kvorum, 'local', '-p', '0'], {
    cwd: directory,
    input: 'put a 1; get a\n',
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(status, stderr).toBe(0);
  expect(stdout).toMatch(/\n1\n$/);
  for (const name of ['n1', 'n2', 'n3']) {
    const folder = path.join(directory, '.kvorum', 'local', name);
    expect(readFileSync(path.join(folder, 'server.log'), 'utf8')).toContain('shuts down');
    expect(readdirSync(folder)).not.toContain('LOCK');
  }
});
