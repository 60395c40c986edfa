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
const figures = {
  heapMib: 'Live heap MiB',
  rssMib: 'RSS MiB',
  descriptors: 'Descriptors',
  files: 'Files',
  cpuMs: 'CPU ms per visit',
};
/** A figure is level if its median in the last quarter exceeds its maximum in the third by at most this share. */
const TOLERANCE = 0.02;

const cluster = await Cluster.start({
  flags: ['--redis-port', 0, ...(flags.defaultSettings ? [] : ['--memory', SMALL_MEMORY])],
  environmentOf: () => REPORTS_LIVE_HEAP,
});
const client = await cluster.connect();
if (!flags.defaultSettings) await client.cluster.setHistory(SMALL_HISTORY);
const visits = await openVisits(cluster, client);
const row = table(['Minute', ...Object.values(figures), 'Failed']);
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
  const quarter = Math.floor(minutes.length / 4);
  if (quarter === 0) return;
  const verdict = table(['Figure', 'Maximum, third quarter', 'Median, last quarter', 'Verdict']);
  for (const [figure, title] of Object.entries(figures)) {
    const byServer = minutes[0][figure].map((_, index) => minutes.map((minute) => minute[figure][index]));
    const before = byServer.map((values) => Math.max(...values.slice(-2 * quarter, -quarter)));
    const after = byServer.map((values) => median(values.slice(-quarter)));
    const isLevel = after.every((value, index) => value <= before[index] * (1 + TOLERANCE));
    verdict(title, before, after, isLevel ? 'level' : 'rises');
    if (!isLevel) process.exitCode = 1;
  }
  print(`\nA figure rises if, on any server, the median exceeds the maximum by more than ${100 * TOLERANCE} %.`);
}
