/**
 * The cost of moving replicas: `npm run bench -- move`. Three servers on this machine are filled and their capacity is measured. A fourth
 * is then added with `kvorum cluster add`, under a steady load at a share of that capacity.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { connect } from '@kvorum/client';
import { outputFile, positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { numbers } from '../simulations/dist/lab/flags.js';
import { freePorts } from './free-ports.js';
import { Load } from './move/load.js';
import { chart, tables } from './move/report.js';
import { startServer, stopServers, usageOf } from './processes.js';
import { start } from './stores/kvorum.js';
import { untilHealthy } from './stores/until-healthy.js';

const PROGRAM = fileURLToPath(new URL('../packages/kvorum/bin/kvorum.js', import.meta.url));
const FOUNDERS = 3;
const SAMPLE_MS = 250;
const CHANGE_MS_MAX = 30 * 60_000;
const ELECTION_CAUSES = ['no-leader', 'silent', 'unable', 'asked'];

const flags = new Command('npm run bench -- move')
  .description('Adds a fourth node to a loaded cluster of three, and measures the cost of the moves.')
  .option('--megabytes <list>', 'size of all values; one run for each', numbers(1, 100_000), [500])
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 1000)
  .option('--partitions <n>', 'number of data groups', positiveInteger, 12)
  .option('--outstanding <n>', 'puts in flight while the capacity is measured', positiveInteger, 1000)
  .option('--load-percent <n>', 'steady load, as a share of the capacity', positiveInteger, 50)
  .option(
    '--seconds <n>',
    'of the capacity measurement, and of the load before and after the change',
    positiveInteger,
    15,
  )
  .option('--chart <file>', 'write the last run over time, as SVG', outputFile)
  .allowExcessArguments(false)
  .parse()
  .opts();

for (const megabytes of flags.megabytes) {
  const run = await withCluster((cluster) => measure(cluster, megabytes * 1e6));
  process.stdout.write(`${tables(run)}\n`);
  if (flags.chart !== undefined) await writeFile(flags.chart, chart(run));
}

/** Starts the founders and a spare, which is the last of `addresses` and `pids`. */
async function withCluster(use) {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-move-'));
  const founders = await start(directory, { nodes: FOUNDERS, partitions: flags.partitions });
  const [{ servers }] = founders.clients;
  const [port] = await freePorts(1);
  const args = ['-p', `${port}`, '-s', servers[0], '--data-dir', path.join(directory, 'spare'), '--log-level', 'error'];
  const spare = startServer(process.execPath, [PROGRAM, 'server', ...args], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const client = await connect({ servers, timeoutMs: 30_000 });
  try {
    await untilHealthy(`http://127.0.0.1:${port}/livez`);
    return await use({ client, addresses: [...servers, `127.0.0.1:${port}`], pids: [...founders.pids, spare.pid] });
  } finally {
    await client.close();
    await Promise.all([founders.stop(), stopServers([spare])]);
    await rm(directory, { recursive: true, force: true });
  }
}

async function measure(cluster, bytes) {
  const { client, addresses } = cluster;
  const fewestMoves = Math.floor((client.layout.groups.length * FOUNDERS) / addresses.length);
  const load = new Load(client, { bytes, valueBytes: flags.valueBytes, outstanding: flags.outstanding });
  await load.fill();
  const capacity = await load.capacity(flags.seconds);
  const rate = (capacity * flags.loadPercent) / 100;

  const startMs = performance.now();
  const elapsedMs = () => performance.now() - startMs;
  const done = new AbortController();
  const [change, samples, puts] = await Promise.all([
    addSpare(addresses, elapsedMs).finally(() => done.abort()),
    sampleUntil(done.signal, cluster, elapsedMs),
    load.steady(rate, elapsedMs, done.signal),
  ]);
  return { capacity, rate, fewestMoves, groupBytes: load.groupBytes, samples, ...change, ...puts };
}

/** Returns when the command started and ended. The load runs for `--seconds` on either side. */
async function addSpare(addresses, elapsedMs) {
  await delay(flags.seconds * 1000);
  const fromMs = elapsedMs();
  const args = [PROGRAM, 'cluster', 'add', addresses.at(-1), '--yes', '-s', addresses[0]];
  await promisify(execFile)(process.execPath, args, { timeout: CHANGE_MS_MAX });
  const toMs = elapsedMs();
  await delay(flags.seconds * 1000);
  return { fromMs, toMs };
}

/** Only the first and the last sample count elections, so that the founders are not scraped during the change. */
async function sampleUntil(signal, { addresses, pids }, elapsedMs) {
  const spare = addresses.at(-1);
  const sample = async () => {
    const [{ groups }, metric] = await Promise.all([statusOf(spare), metricsOf(spare)]);
    return {
      atMs: elapsedMs(),
      hosted: groups.map(({ group }) => group),
      voting: groups.filter(({ voting }) => voting).map(({ group }) => group),
      movedBytes: metric('snapshot_bytes_total{direction="received"}'),
      rssBytes: pids.map((pid) => usageOf(pid).memoryBytes),
    };
  };
  const samples = [{ ...(await sample()), elections: await electionsOf(addresses) }];
  for (; !signal.aborted; await delay(SAMPLE_MS)) samples.push(await sample());
  return [...samples, { ...(await sample()), elections: await electionsOf(addresses) }];
}

async function electionsOf(addresses) {
  const metrics = await Promise.all(addresses.map(metricsOf));
  const count = (cause) =>
    metrics.reduce((sum, metric) => sum + metric(`elections_started_total{cause="${cause}"}`), 0);
  return Object.fromEntries(ELECTION_CAUSES.map((cause) => [cause, count(cause)]));
}

async function statusOf(address) {
  return (await fetch(`http://${address}/status`)).json();
}

async function metricsOf(address) {
  const text = await (await fetch(`http://${address}/metrics`)).text();
  const values = new Map(text.split('\n').map((line) => line.split(' ')));
  return (name) => Number(values.get(`kvorum_${name}`) ?? 0);
}
