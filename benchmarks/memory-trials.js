/**
 * Whether servers stay within `--memory` while their state grows. The exit status is 1 if a server exceeded its budget
 * or a trial failed.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, names, numbers, positiveInteger } from './lib/flags.js';
import { liveHeapOf, REPORTS_LIVE_HEAP } from './lib/live-heap.js';
import { MIB, usageOf } from './lib/processes.js';
import { table } from './lib/table.js';
import { churn } from './memory/churn.js';
import { trials as short } from './memory/trials.js';

const trials = { ...short, churn };
const flags = benchmark('memory-trials', 'Measures the peak memory of three servers whose state grows.')
  .option('--trials <names>', Object.keys(trials).join(', '), names(Object.keys(trials)), Object.keys(short))
  .option('--budgets <list>', 'of the servers in MiB; the last is repeated', numbers(256, 65_536), [256])
  .option('--partitions <n>', "number of data groups, instead of the servers' default", positiveInteger)
  .option('--data-mb <n>', 'of the restart', positiveInteger, 300)
  .option('--value-bytes <n>', 'of the restart', positiveInteger, 1000)
  .option('--key-bytes <n>', 'of leased keys', positiveInteger, 1000)
  .option('--minutes <n>', 'of the churn', positiveInteger, 30)
  .parse()
  .opts();

const budgetOf = (index) => flags.budgets[index] ?? flags.budgets.at(-1);
const environmentOf = (index) => ({ KVORUM_MEMORY: `${budgetOf(index)}MiB`, ...REPORTS_LIVE_HEAP });
const row = table(['Trial', 'After', 'Seconds', 'Peak RSS MiB', 'Live heap MiB'], 2);
for (const name of flags.trials) {
  const cluster = await Cluster.start({ partitions: flags.partitions, environmentOf });
  let startMs = performance.now();
  /** Ends a phase, and returns the live heap of each server in MiB. */
  const report = async (phase) => {
    const seconds = (performance.now() - startMs) / 1000;
    const peaksMib = cluster.pids.map((pid) => usageOf(pid).peakBytes / MIB);
    const liveMib = (await Promise.all(cluster.processes.map(liveHeapOf))).map((heap) => heap.liveMib);
    row(name, phase, seconds, peaksMib, liveMib);
    if (peaksMib.some((mib, index) => mib > budgetOf(index))) process.exitCode = 1;
    startMs = performance.now();
    return liveMib;
  };
  await trials[name](cluster, report, flags);
  await cluster.stop();
}
