/**
 * How soon servers with much data serve again after SIGKILL. Fills a cluster, then kills and restarts one server, and
 * all at once.
 *
 * Figures are the median and the worst, counted from the start of the processes: when the last of them was ready, when
 * the last group had acknowledged a write, and what a server had used until it was ready.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, numbers, positiveInteger } from './lib/flags.js';
import { during, fill, inParallel, keyOf, millisecondsOf } from './lib/load.js';
import { MIB, usageOf } from './lib/processes.js';
import { alternate, quantile } from './lib/statistics.js';
import { table } from './lib/table.js';

const OUTSTANDING = 1000;
/** Before each kill, so that some writes are only in the log. */
const WRITES_BEFORE_KILL = 20_000;
const FIGURES = [(it) => it.readyMs, (it) => it.writesMs, (it) => it.cpuUs / 1000, (it) => it.memoryBytes / MIB];

const { nodes, repetitions, ...flags } = benchmark('start', 'Measures the restart time of servers with much data.')
  .option('--keys <list>', 'sizes of the data, ascending', numbers(1, 1_000_000_000), [100_000, 1_000_000])
  .option('--nodes <n>', 'servers', positiveInteger, 3)
  .option('--value-bytes <n>', 'of each value', positiveInteger, 100)
  .option('--repetitions <n>', 'of each row', positiveInteger, 5)
  .option('--fill-seconds <n>', 'stop filling after this time; a row tells the number of keys', positiveInteger, 600)
  .parse()
  .opts();

/** How many servers are killed. */
const sides = [...new Set([1, nodes])];
const value = new Uint8Array(flags.valueBytes).fill(65);
const cluster = await Cluster.start({ nodes });
const client = await cluster.connect({ timeoutMs: 300_000 });
const keyOfGroup = new Map();
const row = table(['Keys', 'Servers killed', 'Ready, ms', 'Every group writes, ms', 'CPU, ms', 'RSS, MiB'], 0);
const mayFill = during(flags.fillSeconds * 1000);
let keys = 0;
for (const wanted of flags.keys) {
  keys += await inParallel(OUTSTANDING, (next) => keys + next < wanted && mayFill(), addKey);
  for (const [index, turns] of (await alternate(sides, repetitions, restart)).entries()) {
    const cell = (figure) => [0.5, 1].map((share) => Math.round(quantile(turns.map(figure), share)));
    row(keys, sides[index], ...FIGURES.map(cell));
  }
}
await cluster.stop();

async function addKey(number) {
  const key = keyOf(keys + number);
  keyOfGroup.set((await client.put(key, value)).served.group, key);
}

async function restart(killed, turn) {
  const from = Math.floor((keys * turn) / repetitions);
  await fill(client, { from, keys: Math.min(keys, from + WRITES_BEFORE_KILL), value });
  const indexes = Array.from({ length: killed }, (_, index) => (turn + index) % nodes);
  await Promise.all(indexes.map((index) => cluster.kill(index)));
  const [writesMs, ...starts] = await Promise.all([
    millisecondsOf(() => Promise.all([...keyOfGroup.values()].map((key) => client.put(key, value)))),
    ...indexes.map(launch),
  ]);
  // The others must be able to do without the next server that is killed.
  await cluster.untilHealthy();
  const most = (figure) => Math.max(...starts.map((start) => start[figure]));
  return { writesMs, readyMs: most('readyMs'), cpuUs: most('cpuUs'), memoryBytes: most('memoryBytes') };
}

async function launch(index) {
  const readyMs = await millisecondsOf(() => cluster.launch(index, '/readyz'));
  return { readyMs, ...usageOf(cluster.pids[index]) };
}
