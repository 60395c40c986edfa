/**
 * Whether three servers level off while clients and names come and go, and the live data stays constant. Prints a row
 * per minute, with a value for each server. The exit status is 1 if a figure still rises, a visit failed, or the run
 * is too short for a verdict.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { liveHeapOf, REPORTS_LIVE_HEAP } from './lib/live-heap.js';
import { paced } from './lib/load.js';
import { descriptorsOf, filesIn, meter, MIB, usageOf } from './lib/processes.js';
import { print, showFailures, table } from './lib/table.js';
import { FIGURES, MINUTES_MIN, verdictOf } from './soak/verdict.js';
import { openVisits } from './soak/visits.js';

const flags = benchmark('soak', 'Measures whether memory, descriptors, files and CPU time level off under churn.')
  .option('--minutes <n>', `of load; a verdict needs ${MINUTES_MIN}`, positiveInteger, 60)
  .option('--rate <n>', 'visits per second', positiveInteger, 5)
  .option('--partitions <n>', 'of the cluster; several add two-phase commit', positiveInteger, 1)
  .option('--default-settings', 'do not scale the memory budget and the history down')
  .parse()
  .opts();

/** Small enough for the caches to fill within minutes, and large enough that no client is disconnected for memory. */
const SMALL_MEMORY = '320MiB';
const SMALL_HISTORY = { ageMs: 60_000, bytes: 16 * MIB };

const cluster = await Cluster.start({
  partitions: flags.partitions,
  flags: ['--redis-port', 0, ...(flags.defaultSettings ? [] : ['--memory', SMALL_MEMORY])],
  environmentOf: () => REPORTS_LIVE_HEAP,
});
const client = await cluster.connect();
if (!flags.defaultSettings) await client.cluster.setHistory(SMALL_HISTORY);
const visits = await openVisits(cluster, client);
const row = table(['Minute', ...Object.values(FIGURES).map(({ title }) => title), 'Code in the heap, MiB', 'Failed']);
const minutes = [];
while (minutes.length < flags.minutes) {
  const minute = await measureMinute();
  minutes.push(minute);
  const figures = Object.keys(FIGURES).map((figure) => minute[figure]);
  row(minutes.length, ...figures, minute.codeMib, showFailures(minute.failures));
}
await visits.close();
await cluster.stop();
const verdict = verdictOf(minutes);
printVerdict(verdict);
// The connections of an overdue visit would keep the process alive.
process.exit(verdict.problems.length === 0 ? 0 : 1);

async function measureMinute() {
  const used = meter(cluster.pids);
  const { count, failures } = await paced(flags.rate, 60, visits.next);
  const usage = {
    cpuMs: used('cpuUs').map((us) => us / 1000 / count),
    rssMib: cluster.pids.map((pid) => usageOf(pid).memoryBytes / MIB),
    descriptors: cluster.pids.map(descriptorsOf),
    files: cluster.founders.map((index) => filesIn(cluster.directoryOf(index)).length),
  };
  // Measuring the heap collects its garbage. The last server is spared, so that its RSS is that of a user's server.
  const heaps = await Promise.all(cluster.processes.slice(0, -1).map(liveHeapOf));
  return {
    ...usage,
    failures,
    heapMib: heaps.map(({ liveMib }) => liveMib),
    codeMib: heaps.map(({ codeMib }) => codeMib),
  };
}

function printVerdict({ trends, problems }) {
  if (trends.length > 0) {
    const trendRow = table(['Median', 'First quarter', 'Second', 'Third', 'Last', 'Allowed rise, %', 'Verdict']);
    for (const { title, medians, percent, isLevel } of trends)
      trendRow(title, ...medians, percent, isLevel ? 'level' : 'rises');
  }
  print(`\n${problems.join('\n') || 'All figures are level, and no visit failed.'}`);
}
