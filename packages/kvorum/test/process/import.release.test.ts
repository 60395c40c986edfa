/** The program imports from a real etcd, and through the loss of a leader. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, it, vi } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const hasEtcd = ['etcd', 'etcdctl'].every((name) => spawnSync(name, ['--help']).error === undefined);

function run(program: string, args: readonly string[], input: string | Buffer = ''): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const options = { encoding: 'buffer', maxBuffer: Infinity } as const;
    const child = execFile(program, args, options, (error, stdout) =>
      error ? reject(new Error(error.message)) : resolve(stdout),
    );
    child.stdin?.on('error', () => undefined).end(input);
  });
}

function client(cluster: Cluster, place: number, words: readonly string[], input?: string | Buffer): Promise<Buffer> {
  const args = [kvorum, 'client', '-s', cluster.node(place).endpoint, '--timeout', '30000', ...words];
  return run(process.execPath, args, input);
}

/** Returns the address for clients. */
async function startEtcd(bench: Bench): Promise<string> {
  const url = 'http://127.0.0.1:0';
  const args = ['--data-dir', bench.directory('etcd'), '--logger', 'zap', '--enable-grpc-gateway=false'];
  args.push('--listen-client-urls', url, '--advertise-client-urls', url, '--initial-cluster', `default=${url}`);
  args.push('--listen-peer-urls', url, '--initial-advertise-peer-urls', url);
  const etcd = spawn('etcd', args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(etcd, 'exit');
  bench.atEnd(async () => void (etcd.kill('SIGKILL'), await exited));
  const log: string[] = [];
  for await (const line of createInterface(etcd.stderr)) {
    const address = /serving client traffic.*"address":"([\d.:]+)"/.exec(line)?.[1];
    if (address !== undefined) return address;
    log.push(line);
  }
  throw new Error(`etcd has not started:\n${log.join('\n')}`);
}

it.runIf(hasEtcd || process.env['CI'] !== undefined)('data from etcd arrives byte for byte', async () => {
  const bench = testBench();
  const [address, cluster] = await Promise.all([startEtcd(bench), Cluster.form(bench, 1, { partitions: 2 })]);
  const etcdctl = (args: string[], input?: string) => run('etcdctl', ['--endpoints', address, ...args], input);
  const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  const pairs = [
    [everyByte, everyByte],
    ['/folder/', ''],
    ['/text', '\ufeffGöteborg 😀\r\n'],
    ['/number', '12345678901234567890.10'],
    ['/large', Buffer.alloc(2 ** 20, everyByte)],
  ].map((pair) => pair.map((part) => Buffer.from(part)) as [Buffer, Buffer]);
  // Only a transaction takes binary keys, as Go string literals.
  const literal = (bytes: Buffer): string => `"${bytes.toString('hex').replaceAll(/../g, '\\x$&')}"`;
  await etcdctl(['txn'], `\n${pairs.map((pair) => `put ${pair.map(literal).join(' ')}\n`).join('')}\n\n`);

  const exported = await etcdctl(['get', '', '--prefix', '-w', 'json']);
  expect(String(await client(cluster, 0, ['import', '-'], exported))).toBe('OK 5 keys imported from etcd\n');
  for (const [key, value] of pairs) {
    const found = await client(cluster, 0, ['-e', `get ${literal(key)} --raw`]);
    expect(found.equals(value), key.toString()).toBe(true);
  }
});

it('an import outlasts the loss of a leader, and counts each key once', async () => {
  const keys = 40_000;
  const cluster = await Cluster.form(testBench(), 3, { partitions: 6 });
  const lines = Array.from({ length: keys }, (_, n) => `{"key":"k${String(n).padStart(5, '0')}","value":"${n}"}\n`);
  const reader = cluster.client();
  const importing = client(cluster, 0, ['import', '-'], lines.join(''));
  await vi.waitUntil(() => reader.get('k00000'), { timeout: 60_000, interval: 5 });
  // Every node leads some of the groups.
  cluster.server(0).signal('SIGKILL');
  expect(String(await importing)).toBe(`OK ${keys} keys imported from jsonl\n`);
  expect(String(await client(cluster, 1, ['import', '-', '--dry-run'], lines.join('')))).toContain(`${keys} unchanged`);
});
