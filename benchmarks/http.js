/**
 * The HTTP API beside etcd's HTTP gateway, loaded by wrk: `npm run bench -- http`. Three servers of each store run on this machine with
 * their defaults. The stores take turns, and a ratio is taken within each turn. wrk talks to one server: any node of Kvorum, and
 * the leader of etcd, which is its fastest.
 */
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { printTable, show } from './coordination/report.js';
import { quantile } from './driver.js';
import { untilQuiet } from './processes.js';
import * as etcd from './stores/etcd.js';
import * as kvorum from './stores/kvorum.js';

const SCRIPT = fileURLToPath(new URL('http/requests.lua', import.meta.url));
const NODES = 3;

const { values: flags } = parseArgs({
  options: {
    connections: { type: 'string', default: '64' },
    turns: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: '15' },
  },
});

async function measure({ name, url }, operation, seconds) {
  const load = ['--threads', '1', '--connections', flags.connections, '--duration', `${seconds}s`];
  const { stdout } = await promisify(execFile)('wrk', [...load, '--script', SCRIPT, url, '--', name, operation]);
  const result = JSON.parse(stdout.trim().split('\n').at(-1));
  if (result.errors > 0) throw new Error(`${result.errors} ${operation}s failed at ${name}`);
  return result;
}

async function compare(sides, pids, operation) {
  const turns = sides.map(() => []);
  // The first turn warms up. For puts it also writes the keys that the gets read.
  for (let turn = 0; turn <= Number(flags.turns); turn += 1) {
    for (const place of turn % 2 === 0 ? [0, 1] : [1, 0]) {
      const result = await measure(sides[place], operation, turn === 0 ? flags['warm-up'] : flags.seconds);
      if (turn > 0) turns[place].push(result);
      await untilQuiet(pids);
    }
  }
  const ratios = turns[0].map(({ perSecond }, turn) => perSecond / turns[1][turn].perSecond);
  const medians = (name) =>
    turns.map((results) =>
      quantile(
        results.map((result) => result[name]),
        0.5,
      ),
    );
  const spread = `${show(quantile(ratios, 0.5))} (${show(Math.min(...ratios))} to ${show(Math.max(...ratios))})`;
  return [operation, ...medians('perSecond'), spread, ...medians('p99Ms')];
}

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-http-'));
const stores = [];
try {
  for (const [name, store] of Object.entries({ kvorum, etcd })) {
    await mkdir(path.join(directory, name));
    stores.push(await store.start(path.join(directory, name), { nodes: NODES, partitions: 12 }));
  }
  const sides = [
    { name: 'kvorum', url: `http://${stores[0].clients[0].servers[0]}` },
    { name: 'etcd', url: await etcd.leaderOf(stores[1].clients[0].servers) },
  ];
  const pids = stores.flatMap((store) => store.pids);
  printTable(
    `${flags.connections} connections, 1,000 keys, 100-byte values`,
    ['operation', 'Kvorum ops/s', 'etcd ops/s', 'ratio', 'Kvorum p99 ms', 'etcd p99 ms'],
    [await compare(sides, pids, 'put'), await compare(sides, pids, 'get')],
  );
} finally {
  for (const store of stores) await store.stop();
  await rm(directory, { recursive: true, force: true });
}
