/**
 * The cost of moving replicas. Three servers are filled and their capacity is measured. A fourth is then added with
 * `kvorum cluster add`, under an open loop at a share of that capacity.
 *
 * Invariant: after the fill, every put overwrites a key with a value of the same size, so the size of each group is
 * constant.
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Cluster, programOf } from './lib/cluster.js';
import { benchmark, numbers, positiveInteger } from './lib/flags.js';
import { closedLoop, during, inParallel, keyOf, openLoop, Pauses, randomKey, summarize } from './lib/load.js';
import { usageOf } from './lib/processes.js';
import { printTables } from './move/report.js';

const SPARE = 3;
const SAMPLE_MS = 250;
const CHANGE_MS_MAX = 30 * 60_000;

const flags = benchmark('move', 'Adds a fourth node to a loaded cluster of three, and measures the cost of the moves.')
  .option('--megabytes <list>', 'size of all values; one run for each', numbers(1, 100_000), [500])
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 1000)
  .option('--partitions <n>', 'number of data groups', positiveInteger, 12)
  .option('--outstanding <n>', 'puts in flight while the capacity is measured', positiveInteger, 1000)
  .option('--load-percent <n>', 'steady load, as a share of the capacity', positiveInteger, 50)
  .option('--seconds <n>', 'of the capacity measurement, and before and after the change', positiveInteger, 15)
  .parse()
  .opts();

const value = randomBytes(flags.valueBytes);
for (const megabytes of flags.megabytes) {
  printTables(await measure(Math.ceil((megabytes * 1e6) / flags.valueBytes)));
}

async function measure(keys) {
  const cluster = await Cluster.start({ partitions: flags.partitions, spares: 1 });
  await cluster.launch(SPARE, '/livez');
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const groupBytes = client.layout.groups.map(() => 0);
  const fillKey = async (number) => {
    const { served } = await client.put(keyOf(number), value);
    groupBytes[served.group] += keyOf(number).length + value.length;
  };
  await inParallel(flags.outstanding, (next) => next < keys, fillKey);
  const put = () => client.put(randomKey(keys), value);
  const capacity = summarize(await closedLoop(flags.outstanding, during(flags.seconds * 1000), put)).perSecond;
  const rate = (capacity * flags.loadPercent) / 100;

  // The founders are not scraped during the change.
  const scrape = () => cluster.metrics([...cluster.founders, SPARE]);
  const metricsBefore = await scrape();
  const [startMs, pauses, latenciesBySecond] = [performance.now(), new Pauses(), []];
  const recordedPut = async (_, dueMs) => {
    pauses.acknowledged(await put());
    (latenciesBySecond[Math.floor((performance.now() - startMs) / 1000)] ??= []).push(performance.now() - dueMs);
  };
  let isRunning = true;
  const [interval, samples, { failures }] = await Promise.all([
    amidLoad(() => addSpare(cluster)).finally(() => (isRunning = false)),
    sampleSpare(cluster, () => isRunning),
    openLoop(rate, () => isRunning, recordedPut),
  ]);
  const metricsAfter = await scrape();
  await cluster.stop();
  const growthOf = (series) => metricsAfter(series) - metricsBefore(series);
  return { capacity, rate, groupBytes, startMs, ...interval, samples, pauses, latenciesBySecond, failures, growthOf };
}

/** Returns when the change started and ended. The load runs for `--seconds` on either side. */
async function amidLoad(change) {
  await delay(flags.seconds * 1000);
  const fromMs = performance.now();
  await change();
  const toMs = performance.now();
  await delay(flags.seconds * 1000);
  return { fromMs, toMs };
}

function addSpare({ addresses }) {
  const args = [programOf(), 'cluster', 'add', addresses[SPARE], '--yes', '-s', addresses[0]];
  return promisify(execFile)(process.execPath, args, { timeout: CHANGE_MS_MAX });
}

async function sampleSpare(cluster, isRunning) {
  const samples = [];
  for (; isRunning(); await delay(SAMPLE_MS)) {
    const [{ groups }, metric] = await Promise.all([cluster.status(SPARE), cluster.metrics([SPARE])]);
    samples.push({
      atMs: performance.now(),
      hosted: groups.map(({ group }) => group),
      voting: groups.filter(({ voting }) => voting).map(({ group }) => group),
      movedBytes: metric('snapshot_bytes_total{direction="received"}'),
      rssBytes: cluster.pids.map((pid) => usageOf(pid).memoryBytes),
    });
  }
  return samples;
}
