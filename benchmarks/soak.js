/**
 * Whether three servers level off while clients and names come and go, and the live data stays constant. Prints a row
 * per minute, with a value for each server. The exit status is 1 if a figure still rises or a visit failed.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { liveMibOf, REPORTS_LIVE_HEAP } from './lib/live-heap.js';
import { failuresOf, paced } from './lib/load.js';
import { descriptorsOf, filesIn, meter, MIB, usageOf } from './lib/processes.js';
import { median } from './lib/statistics.js';
import { print, showFailures, table } from './lib/table.js';
import { openVisits } from './soak/visits.js';

const flags = benchmark('soak', 'Measures whether memory, descriptors, files and CPU time level off under churn.')
  .option('--minutes <n>', 'of load; sessions accumulate during the first ten', positiveInteger, 60)
  .option('--rate <n>', 'visits per second', positiveInteger, 5)
  .option('--default-settings', 'do not scale the memory budget and the history down')
  .parse()
  .opts();

/** Small enough for the caches to fill within minutes, and large enough that no client is disconnected for memory. */
const SMALL_MEMORY = '320MiB';
const SMALL_HISTORY = { ageMs: 60_000, bytes: 16 * MIB };
/**
 * A figure is level if, on every server, its median in the last quarter exceeds that in the third by at most `percent`.
 * Files and their descriptors rise and fall with each compaction.
 */
const figures = {
  heapMib: { title: 'Live heap MiB', percent: 2 },
  rssMib: { title: 'RSS MiB', percent: 2 },
  descriptors: { title: 'Descriptors', percent: 15 },
  files: { title: 'Files', percent: 30 },
  cpuMs: { title: 'CPU ms per visit', percent: 10 },
};

const cluster = await Cluster.start({
  // Two-phase commit has state of its own, which must level off too.
  partitions: 12,
  flags: ['--redis-port', 0, ...(flags.defaultSettings ? [] : ['--memory', SMALL_MEMORY])],
  environmentOf: () => REPORTS_LIVE_HEAP,
});
const client = await cluster.connect();
if (!flags.defaultSettings) await client.cluster.setHistory(SMALL_HISTORY);
const visits = await openVisits(cluster, client);
const row = table(['Minute', ...Object.values(figures).map(({ title }) => title), 'Failed']);
const minutes = [];
while (minutes.length < flags.minutes) {
  const minute = await measureMinute();
  minutes.push(minute);
  row(minutes.length, ...Object.keys(figures).map((figure) => minute[figure]), showFailures(minute.failures));
}
await visits.close();
await cluster.stop();
printVerdicts();
if (Object.keys(failuresOf(minutes)).length > 0) process.exitCode = 1;
// The connections of an overdue visit would keep the process alive.
process.exit();

async function measureMinute() {
  const used = meter(cluster.pids);
  const { count, failures } = await paced(flags.rate, 60, visits.next);
  return {
    failures,
    cpuMs: used('cpuUs').map((us) => us / 1000 / count),
    rssMib: cluster.pids.map((pid) => usageOf(pid).memoryBytes / MIB),
    descriptors: cluster.pids.map(descriptorsOf),
    files: cluster.founders.map((index) => filesIn(cluster.directoryOf(index)).length),
    // Measuring the heap collects its garbage. The last server is spared, so that its RSS is that of a user's server.
    heapMib: await Promise.all(cluster.processes.slice(0, -1).map(liveMibOf)),
  };
}

function printVerdicts() {
  const length = Math.floor(minutes.length / 4);
  if (length === 0) {
    print('\nA verdict needs at least four minutes.');
    return;
  }
  const quarters = [4, 3, 2, 1].map((fromEnd) => minutes.slice(-fromEnd * length).slice(0, length));
  const verdict = table(['Median', 'First quarter', 'Second', 'Third', 'Last', 'Allowed rise, %', 'Verdict']);
  for (const [figure, { title, percent }] of Object.entries(figures)) {
    const medians = quarters.map((quarter) => mediansByServer(quarter.map((minute) => minute[figure])));
    const [third, last] = medians.slice(-2);
    const isLevel = last.every((value, server) => value <= third[server] * (1 + percent / 100));
    verdict(title, ...medians, percent, isLevel ? 'level' : 'rises');
    if (!isLevel) process.exitCode = 1;
  }
}

/** Each sample has a value for each server. */
function mediansByServer(samples) {
  return samples[0].map((_, server) => median(samples.map((values) => values[server])));
}
