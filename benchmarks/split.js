/**
 * The cost of splitting partitions. Three servers are filled, and a closed loop of puts then runs before, during and
 * after the split.
 *
 * Invariant: after the fill, every put overwrites a key with a value of the same size, so the size of the data is
 * constant.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { groupOfHash, keyHash } from '@kvorum/common';
import { Cluster, ELECTIONS } from './lib/cluster.js';
import { benchmark, numbers, positiveInteger } from './lib/flags.js';
import { closedLoop, fill, Pauses, randomKey } from './lib/load.js';
import { usageOf } from './lib/processes.js';
import { sum } from './lib/statistics.js';
import { show, showFailures, table } from './lib/table.js';

const SAMPLE_MS = 50;

const flags = benchmark('split', 'Splits the partitions of a loaded cluster of three, and measures the cost.')
  .option('--megabytes <list>', 'size of all values; one run for each', numbers(1, 100_000), [100, 1000])
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 1000)
  .option('--partitions <n>', 'number of data groups before the split', positiveInteger, 1)
  .option('--factor <n>', 'by which the split multiplies that number', positiveInteger, 4)
  .option('--outstanding <n>', 'puts in flight', positiveInteger, 100)
  .option('--seconds <n>', 'of the load before and after the split', positiveInteger, 15)
  .parse()
  .opts();

const count = flags.partitions * flags.factor;
const value = randomBytes(flags.valueBytes);
const runs = [];
for (const megabytes of flags.megabytes) runs.push(await measure(Math.ceil((megabytes * 1e6) / flags.valueBytes)));
printTable(runs);

async function measure(keys) {
  const cluster = await Cluster.start({ partitions: flags.partitions });
  const client = await cluster.connect({ timeoutMs: 30_000 });
  report(`writing ${show(keys)} keys`);
  await fill(client, { keys, value });

  const pauses = new Pauses();
  let puts = 0;
  const put = async () => {
    const key = Buffer.from(randomKey(keys));
    await client.put(key, value);
    puts += 1;
    // A child has no earlier write to pause after, so the pauses are those of the final ranges of hashes.
    pauses.acknowledged({ served: { group: groupOfHash(keyHash(client.layout, key), count) } });
  };
  const sample = () => {
    const usages = cluster.pids.map(usageOf);
    return {
      atMs: performance.now(),
      puts,
      isCommitted: client.layout.groups.length > count,
      rssBytes: Math.max(...usages.map(({ memoryBytes }) => memoryBytes)),
      cpuUs: sum(usages.map(({ cpuUs }) => cpuUs)),
    };
  };
  const samples = [sample()];
  const sampler = setInterval(() => samples.push(sample()), SAMPLE_MS);
  const electionsBefore = (await cluster.metrics())(ELECTIONS);
  let isRunning = true;
  const [interval, { failures }] = await Promise.all([
    splitAmidLoad(client).finally(() => (isRunning = false)),
    closedLoop(flags.outstanding, () => isRunning, put),
  ]);
  clearInterval(sampler);
  const elections = (await cluster.metrics())(ELECTIONS) - electionsBefore;
  await cluster.stop();
  return { ...interval, ...phasesOf(samples, interval), pauses, failures, elections };
}

/** Returns the plan, and when the split started and ended. The load runs for `--seconds` on either side. */
async function splitAmidLoad(client) {
  await delay(flags.seconds * 1000);
  const fromMs = performance.now();
  report(`splitting into ${count} partitions`);
  const { split: plan } = await client.cluster.change({ type: 'partitions', count });
  const toMs = performance.now();
  report('the split has ended');
  await delay(flags.seconds * 1000);
  return { plan, fromMs, toMs };
}

function report(line) {
  process.stderr.write(`${Math.round(performance.now() / 1000)} s: ${line}\n`);
}

function secondsOf(phase) {
  return (phase.at(-1).atMs - phase[0].atMs) / 1000;
}

function rateOf(phase) {
  return (phase.at(-1).puts - phase[0].puts) / secondsOf(phase);
}

/** The preparation ends when the client learns of the commit. */
function phasesOf(samples, { fromMs, toMs }) {
  const start = samples.findLastIndex(({ atMs }) => atMs <= fromMs);
  const commit = samples.findIndex(({ isCommitted }) => isCommitted);
  const end = samples.findIndex(({ atMs }) => atMs >= toMs);
  return {
    before: samples.slice(0, start + 1),
    preparation: samples.slice(start, commit + 1),
    during: samples.slice(start, end + 1),
    after: samples.slice(end),
  };
}

function printTable(results) {
  const peakMbOf = (phase) => Math.max(...phase.map(({ rssBytes }) => rssBytes)) / 1e6;
  const cpuOf = (phase) => (phase.at(-1).cpuUs - phase[0].cpuUs) / (phase.at(-1).puts - phase[0].puts);
  const row = table(['Measure', ...flags.megabytes.map((megabytes) => `${megabytes} MB`)]);
  const print = (name, measureOf) => row(name, ...results.map(measureOf));
  print('Duration of the preparation, of the split (s)', (run) => [run.preparation, run.during].map(secondsOf));
  print('Duration in the plan (s)', ({ plan }) => plan.durationMs / 1000);
  print('Longest pause of writes before the split (ms)', ({ pauses, fromMs }) => pauses.longest(0, fromMs));
  print('Longest pause of writes in the preparation, from the commit on (ms)', (run) => [
    run.pauses.longest(run.fromMs, run.preparation.at(-1).atMs),
    run.pauses.longest(run.preparation.at(-1).atMs, run.toMs),
  ]);
  print('Puts/s before, in the preparation, after', (run) => [run.before, run.preparation, run.after].map(rateOf));
  print('Share of the rate in the preparation', (run) => rateOf(run.preparation) / rateOf(run.before));
  print('Server CPU per put before, in the preparation (µs)', (run) => [run.before, run.preparation].map(cpuOf));
  print('Peak RSS before, during, after (MB)', (run) => [run.before, run.during, run.after].map(peakMbOf));
  print('Elections, with the first of each child', ({ elections }) => elections);
  print('Failed puts', ({ failures }) => showFailures(failures));
}
