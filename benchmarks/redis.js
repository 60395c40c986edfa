/**
 * The Redis port, loaded by redis-benchmark, beside the native client with as many calls in flight, and beside one
 * Redis that syncs every write. The three take alternating turns. redis-benchmark talks to one node; the native client
 * talks to each key's leader.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { inParallel, millisecondsOf } from './lib/load.js';
import { HOST, untilQuiet } from './lib/processes.js';
import { startRedisServer } from './lib/redis-server.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';

const KEYS = 100_000;
const VALUE = new Uint8Array(100).fill(120);
const run = promisify(execFile);

const flags = benchmark('redis', 'Measures SET and GET on the Redis port. Needs redis-server and redis-benchmark.')
  .option('--connections <n>', 'of redis-benchmark', positiveInteger, 50)
  .option('--pipeline <n>', 'commands in flight on each connection, in the pipelined rows', positiveInteger, 16)
  .option('--partitions <n>', "of the cluster, instead of the servers' default", positiveInteger)
  .option('--turns <n>', 'of each side, for each row', positiveInteger, 5)
  .option('--requests <n>', 'in a turn; four times as many if pipelined', positiveInteger, 20_000)
  .parse()
  .opts();

const cluster = await Cluster.start({ partitions: flags.partitions, flags: ['--redis-port', 0] });
const { redisPort } = await (await fetch(`http://${cluster.addresses[0]}/status`)).json();
const redis = await startRedisServer();
const client = await cluster.connect();
/** As redis-benchmark names them. */
const keyOf = (number) => `key:${String(number).padStart(12, '0')}`;
await inParallel(
  1000,
  (next) => next < KEYS,
  (next) => client.put(keyOf(next), VALUE),
);

const sides = [(load) => overResp(redisPort, load), natively, (load) => overResp(redis.port, load)];
const row = table([
  'Command',
  'Pipeline',
  'Redis port ops/s',
  'Native ops/s',
  'Redis ops/s',
  'Port ÷ native (quartiles)',
]);
for (const pipeline of [1, flags.pipeline]) {
  for (const command of ['set', 'get']) {
    const load = { command, pipeline, requests: flags.requests * (pipeline > 1 ? 4 : 1) };
    const measure = (side) => side(load).finally(() => untilQuiet([...cluster.pids, ...redis.pids]));
    await alternate(sides, 2, measure);
    const results = await alternate(sides, flags.turns, measure);
    const rates = results.map((turns) => medians(turns).perSecond);
    row(command.toUpperCase(), pipeline, ...rates, showSpread(ratios(results[0], results[1])));
  }
}
await Promise.all([cluster.stop(), redis.stop()]);

async function overResp(port, { command, pipeline, requests }) {
  const load = ['-c', flags.connections, '-P', pipeline, '-n', requests, '-r', KEYS, '-d', VALUE.length, '-t', command];
  const { stdout } = await run('redis-benchmark', ['-h', HOST, '-p', port, ...load, '--csv']);
  return { perSecond: Number(JSON.parse(`[${stdout.trim().split('\n').at(-1)}]`)[1]) };
}

async function natively({ command, pipeline, requests }) {
  const call = () => {
    const key = keyOf(Math.floor(Math.random() * KEYS));
    return command === 'set' ? client.put(key, VALUE) : client.get(key);
  };
  const ms = await millisecondsOf(() => inParallel(flags.connections * pipeline, (next) => next < requests, call));
  return { perSecond: (1000 * requests) / ms };
}
