/**
 * Whether three servers level off while clients and names come and go, and the live data stays constant. Prints a row
 * per minute, with a value for each server. The exit status is 1 if a figure still rises, a visit failed, or the run
 * is too short for a verdict.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { liveHeapOf, REPORTS_LIVE_HEAP } from './lib/live-heap.js';
import { paced } from './lib/load.js';
import { descriptorsOf, filesIn, meter, MIB, usageOf } from './lib/processes.js';
import { sum } from './lib/statistics.js';
import { print, showFailures, table } from './lib/table.js';
import { FIGURES, MINUTES_MIN, verdictOf } from './soak/verdict.js';
import { openVisits } from './soak/visits.js';

const flags = benchmark('soak', 'Measures whether memory, descriptors, files and CPU time level off under churn.')
  .option('--minutes <n>', `of load; a verdict needs ${MINUTES_MIN}`, positiveInteger, 60)
  .option('--rate <n>', 'visits per second', positiveInteger, 10)
  .option('--partitions <n>', 'of the cluster; several add two-phase commit', positiveInteger, 1)
  .option('--default-settings', 'do not scale the memory budget and the history down')
  .parse()
  .opts();

/** Small enough for the caches to fill within minutes, and large enough that no client is disconnected for memory. */
const SMALL_MEMORY = '320MiB';
const SMALL_HISTORY = { ageMs: 60_000, bytes: 16 * MIB };

/**
 * The log tail grows to twice its size and is then trimmed, about once a minute. With one sample a minute, that
 * sawtooth would look like a slow rise.
 */
const MEMORY_SAMPLES_PER_MINUTE = 6;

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
  const [{ count, failures }, samples] = await Promise.all([paced(flags.rate, 60, visits.next), sampleMemory()]);
  const totalOf = (figure, server) => sum(samples.map((sample) => sample[figure][server] ?? 0));
  const meansOf = (figure) => samples[0][figure].map((_, server) => totalOf(figure, server) / samples.length);
  const cpuMs = used('cpuUs').map((us, server) => (us - totalOf('samplingUs', server)) / 1000 / count);
  return {
    failures,
    heapMib: meansOf('heapMib'),
    codeMib: meansOf('codeMib'),
    rssMib: meansOf('rssMib'),
    // The busiest server comes first, because an election moves the leader's work to another server.
    cpuMs: cpuMs.toSorted((a, b) => b - a),
    descriptors: cluster.pids.map(descriptorsOf),
    files: cluster.founders.map((index) => filesIn(cluster.directoryOf(index)).length),
  };
}

/** Returns the samples of a minute. Each has a value per server for each figure. */
async function sampleMemory() {
  const takeSample = async (_, index) => {
    await delay((index * 60_000) / MEMORY_SAMPLES_PER_MINUTE);
    const rssMib = cluster.pids.map((pid) => usageOf(pid).memoryBytes / MIB);
    // Measuring the heap collects its garbage. The last server is spared, so that its RSS is that of a user's server.
    const heaps = await Promise.all(cluster.processes.slice(0, -1).map(liveHeapOf));
    return {
      rssMib,
      heapMib: heaps.map(({ liveMib }) => liveMib),
      codeMib: heaps.map(({ codeMib }) => codeMib),
      samplingUs: heaps.map(({ cpuUs }) => cpuUs),
    };
  };
  return Promise.all(Array.from({ length: MEMORY_SAMPLES_PER_MINUTE }, takeSample));
}

function printVerdict({ trends, problems }) {
  if (trends.length > 0) {
    const trendRow = table(['Median', 'First quarter', 'Second', 'Third', 'Last', 'Allowed rise, %', 'Verdict']);
    for (const { title, medians, percent, isLevel } of trends)
      trendRow(title, ...medians, percent, isLevel ? 'level' : 'rises');
  }
  print(`\n${problems.join('\n') || 'All figures are level, and no visit failed.'}`);
}
