/**
 * What one misbehaving client costs another. Each load runs against three servers, while a bystander reads, writes and
 * opens new connections. The exit status is 1 if an operation failed, a node started an election, or a server's memory
 * exceeded its bound.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { Cluster, ELECTIONS } from './lib/cluster.js';
import { benchmark, names, positiveInteger } from './lib/flags.js';
import { millisecondsOf } from './lib/load.js';
import { meter, MIB, startProcess, untilQuiet, usageOf } from './lib/processes.js';
import { quantile, sum } from './lib/statistics.js';
import { show, table } from './lib/table.js';
import { LARGE_KEYS, LARGE_VALUE_BYTES, loads } from './overload/loads.js';

const RSS_MIB_BOUND = 512;
const CALL_MS_BOUND = 1000;
/** The peers of a server suspect it if one turn of its event loop takes much longer. */
const TURN_MS_BOUND = 300;
/** A load that has not ended by then has failed. */
const LOAD_MS_MAX = 90_000;
const MEMORY_CHECK_MS = 100;

const flags = benchmark('overload', 'Measures what a misbehaving client costs another one.')
  .option('--loads <names>', Object.keys(loads).join(', '), names(Object.keys(loads)), ['gets', 'unread', 'idle'])
  .option('--secured', 'with TLS and tokens')
  .option('--seconds <n>', 'how long the loads other than "gets" and "burst" last', positiveInteger, 7)
  .option('--memory-cap <MiB>', 'end the benchmark if a server uses more', positiveInteger, 1024)
  .parse()
  .opts();

const cluster = await Cluster.start({ secured: flags.secured });
const peakMib = () => Math.max(...cluster.pids.map((pid) => usageOf(pid).peakBytes)) / MIB;
// Unlike a cgroup, this cap needs no privileges.
const cap = setInterval(() => {
  if (peakMib() > flags.memoryCap) throw new Error('a server exceeded --memory-cap');
}, MEMORY_CHECK_MS);
const client = await cluster.connect();
for (const key of LARGE_KEYS) await client.put(key, new Uint8Array(LARGE_VALUE_BYTES).fill(65));
// Until the values are flushed and leadership is balanced.
await untilQuiet(cluster.pids, 2500);
const bystanderHead = ["Bystander's calls", 'Errors', 'p99 ms', `Longest ms (bound ${show(CALL_MS_BOUND)})`];
const serverHead = [`Longest turn ms (bound ${TURN_MS_BOUND})`, 'CPU s', `Peak RSS MiB (bound ${RSS_MIB_BOUND})`];
const row = table(['Load', 'Outcome', ...bystanderHead, 'Elections', ...serverHead], 2);
for (const name of flags.loads) await measure(name);
clearInterval(cap);
await cluster.stop();

async function measure(name) {
  const [before, used] = [await cluster.metrics(), meter(cluster.pids)];
  // Resets the peak RSS.
  for (const pid of cluster.pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  let isRunning = true;
  const [outcome, { latencies, errors }] = await Promise.all([
    runLoad(name).finally(() => (isRunning = false)),
    runBystander(() => isRunning),
  ]);
  const after = await cluster.metrics();
  const growthOf = (series) => after(series) - before(series);
  const elections = growthOf(ELECTIONS);
  const calls = [latencies.length, errors.length, quantile(latencies, 0.99), Math.max(...latencies)];
  row(name, outcome.text, ...calls, elections, await longestTurn(growthOf), sum(used('cpuUs')) / 1e6, peakMib());
  for (const error of new Set(errors)) process.stderr.write(`bystander: ${error}\n`);
  if (outcome.failed || errors.length > 0 || elections > 0 || peakMib() >= RSS_MIB_BOUND) process.exitCode = 1;
  await untilQuiet(cluster.pids);
}

/** The smallest bucket of the histogram that holds all new turns. */
async function longestTurn(growthOf) {
  const buckets = (await cluster.get(0, '/metrics')).matchAll(/turn_duration_seconds_bucket\{le="([\d.]+)"\}/g);
  const [, seconds] =
    [...buckets].find(([series]) => growthOf(series) === growthOf('turn_duration_seconds_count')) ?? [];
  return seconds === undefined ? 'above every bucket' : `≤ ${Math.ceil(seconds * 1000)}`;
}

async function runLoad(name) {
  const options = { stdio: ['ignore', 'ignore', 'inherit', 'ipc'], timeout: LOAD_MS_MAX };
  const child = startProcess(process.execPath, [path.join(import.meta.dirname, 'overload/loads.js')], options);
  let outcome = { text: 'the load did not finish', failed: true };
  child.on('message', (message) => (outcome = message));
  child.send({ name, access: cluster.access, seconds: flags.seconds });
  await once(child, 'close');
  return outcome;
}

/** Small puts and gets, an occasional large get, and new connections; all with the default timeout. */
async function runBystander(isRunning) {
  const [latencies, errors] = [[], []];
  const repeat = async (pauseMs, operation) => {
    for (let n = 0; isRunning(); n += 1, await delay(pauseMs))
      latencies.push(await millisecondsOf(() => operation(n).catch((error) => errors.push(error.message))));
  };
  await Promise.all([
    repeat(10, (n) => client.put(`small-${n % 100}`, 'value')),
    repeat(10, (n) => client.get(`small-${n % 100}`)),
    repeat(250, (n) => client.get(LARGE_KEYS[n % LARGE_KEYS.length])),
    repeat(500, async (n) => {
      const fresh = await connect(cluster.access);
      await fresh.get(`small-${n % 100}`).finally(() => fresh.close());
    }),
  ]);
  return { latencies, errors };
}
