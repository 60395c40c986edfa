/**
 * The HTTP API beside etcd's HTTP gateway, loaded by wrk in alternating turns. Three servers of each store run with
 * their defaults. wrk talks to one server: any node of Kvorum, and the leader of etcd, which is its fastest.
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { untilQuiet } from './lib/processes.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';
import { startMembers as startEtcd } from './stores/etcd.js';

const SCRIPT = path.join(import.meta.dirname, 'http/requests.lua');

const flags = benchmark('http', "Measures puts and gets over HTTP, beside etcd's gateway. Needs wrk and etcd.")
  .option('--connections <n>', 'of wrk', positiveInteger, 64)
  .option('--turns <n>', 'of each store, for each operation', positiveInteger, 5)
  .option('--seconds <n>', 'length of a turn', positiveInteger, 3)
  .option('--warm-up <seconds>', 'of each store, for each operation', positiveInteger, 15)
  .parse()
  .opts();

const [cluster, etcd] = [await Cluster.start(), await startEtcd()];
const sides = Object.entries({ kvorum: `http://${cluster.addresses[0]}`, etcd: etcd.leader });
const row = table(['Operation', 'Kvorum ops/s', 'etcd ops/s', 'Ratio (quartiles)', 'Kvorum p99 ms', 'etcd p99 ms']);
for (const operation of ['put', 'get']) {
  // The warm-up of the puts also writes the keys that the gets read.
  await alternate(sides, 1, (side) => measure(side, operation, flags.warmUp));
  const results = await alternate(sides, flags.turns, (side) => measure(side, operation, flags.seconds));
  const [own, other] = results.map(medians);
  row(operation, own.perSecond, other.perSecond, showSpread(ratios(...results)), own.p99Ms, other.p99Ms);
}
await Promise.all([cluster.stop(), etcd.stop()]);

async function measure([name, url], operation, seconds) {
  const load = ['--threads', 1, '--connections', flags.connections, '--duration', `${seconds}s`];
  const { stdout } = await promisify(execFile)('wrk', [...load, '--script', SCRIPT, url, '--', name, operation]);
  const result = JSON.parse(stdout.trim().split('\n').at(-1));
  if (result.errors > 0) throw new Error(`${result.errors} ${operation}s failed at ${name}`);
  await untilQuiet([...cluster.pids, ...etcd.pids]);
  return result;
}
