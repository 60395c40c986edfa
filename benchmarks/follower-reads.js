/**
 * How many reads three servers could answer if each had a machine of its own. Clients read the keys of one partition,
 * at a level that only its leader answers and at one that any member does. The busiest server is the limit, so its CPU
 * time per read predicts the rate on separate machines.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { during, fill, inParallel, keyOf } from './lib/load.js';
import { meter } from './lib/processes.js';
import { alternate, medians } from './lib/statistics.js';
import { table } from './lib/table.js';

const KEYS = 20_000;
const CLIENTS = 12;
/** How many servers answer at each level. */
const ANSWERING = { linearizable: 1, session: 3 };

const flags = benchmark('follower-reads', 'Measures the CPU time of reads at the leader and at followers.')
  .option('--outstanding <n>', 'reads in flight for each server that answers', positiveInteger, 1200)
  .option('--seconds <n>', 'length of a turn', positiveInteger, 4)
  .option('--times <n>', 'turns of each level', positiveInteger, 3)
  .parse()
  .opts();

const cluster = await Cluster.start({ partitions: 1 });
const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.connect()));
await fill(clients[0], { keys: KEYS, value: new Uint8Array(100) });
const levels = Object.keys(ANSWERING);
await alternate(levels, 1, (level) => measure(level, 1));
const results = await alternate(levels, flags.times, (level) => measure(level, flags.seconds));
const row = table(['Level', 'Reads/s with a machine per server', 'Reads/s on this machine']);
for (const [index, { apart, together }] of results.map(medians).entries()) row(levels[index], apart, together);
await cluster.stop();

async function measure(level, seconds) {
  const used = meter(cluster.pids);
  const read = (number) => clients[number % CLIENTS].get(keyOf(number % KEYS), { level });
  // A load that saturates one server would leave three of them idle.
  const reads = await inParallel(ANSWERING[level] * flags.outstanding, during(seconds * 1000), read);
  return { apart: (reads / Math.max(...used('cpuUs'))) * 1e6, together: reads / seconds };
}
