/**
 * Fills the history to its budget with small puts. Then restarts all servers, resumes a watch from near the oldest
 * retained change, and lists the history of single keys. Last, overwrites a few keys with several times the budget, and
 * samples the size of the state on disk.
 */
import path from 'node:path';
import { Cluster, ELECTIONS } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { closedLoop, inParallel, keyOf, millisecondsOf, withoutFailures } from './lib/load.js';
import { bytesIn, MIB, untilQuiet } from './lib/processes.js';
import { quantile } from './lib/statistics.js';
import { table } from './lib/table.js';

const KEYS = 100_000;
const SMALL = new Uint8Array(100).fill(65);
const LARGE = new Uint8Array(16 * 1024).fill(65);
const LARGE_KEYS = 100;
/** A small put with its key and its previous value, as the history stores it. */
const CHANGE_BYTES = 225;
const LISTED_KEYS = 20;
/** Longer than the idle time after which a node drops its garbage. */
const IDLE_MS = 20_000;

const flags = benchmark('history', 'Measures catching up from a full history, reading it, and its disk space.')
  .option('--nodes <n>', 'servers', positiveInteger, 3)
  .option('--mib <n>', 'the budget', positiveInteger, 1024)
  .option('--volume <n>', 'of the last writes, as a multiple of the budget', positiveInteger, 10)
  .parse()
  .opts();
const budget = flags.mib * MIB;
const cluster = await Cluster.start({ nodes: flags.nodes });
const client = await cluster.connect({ timeoutMs: 60_000 });
await client.cluster.setHistory({ bytes: budget });
const row = table(['Measure', 'Result']);

const write = (count, value, keys, outstanding) =>
  inParallel(
    outstanding,
    (next) => next < count,
    (next) => client.put(keyOf(next % keys), value),
  );
const retainedMib = async () => (await client.cluster.setHistory({})).retainedBytes / MIB;
const stateMib = () =>
  Math.max(...cluster.founders.map((index) => bytesIn(path.join(cluster.directory, `${index}`, 'state')))) / MIB;

await write(0.2 * (budget / CHANGE_BYTES), SMALL, KEYS, 1000);
const cursor = await presentCursor();
const changes = await write(0.85 * (budget / CHANGE_BYTES), SMALL, KEYS, 1000);
await Promise.all(cluster.founders.map((index) => cluster.kill(index)));
await cluster.form();
await untilQuiet(cluster.pids, 5000);
row('Retained history, MiB', await retainedMib());
const elections = (await cluster.metrics())(ELECTIONS);

let isCatchingUp = true;
const bystander = await cluster.connect();
const gets = closedLoop(
  1,
  () => isCatchingUp,
  () => bystander.get(keyOf(0)),
);
row(
  `Catch-up of ${changes.toLocaleString('en')} changes after a restart, changes/s`,
  changes / ((await millisecondsOf(catchUp)) / 1000),
);
isCatchingUp = false;
const { latencies } = withoutFailures(await gets);
row("A bystander's gets meanwhile: p99, longest (ms)", [quantile(latencies, 0.99), quantile(latencies, 1)]);

const listings = [];
for (let number = 0; number < LISTED_KEYS; number += 1) listings.push(await millisecondsOf(() => list(keyOf(number))));
row('The whole history of one key: median, longest (ms)', [quantile(listings, 0.5), quantile(listings, 1)]);
row('Elections during both', (await cluster.metrics())(ELECTIONS) - elections);

const sizes = [];
const sampler = setInterval(() => sizes.push(stateMib()), 1000);
await write(flags.volume * (budget / LARGE.length), LARGE, LARGE_KEYS, 100);
clearInterval(sampler);
row(`State on disk while ${flags.volume} times the budget is written: median, peak (MiB)`, [
  quantile(sizes, 0.5),
  quantile(sizes, 1),
]);
await untilQuiet(cluster.pids, IDLE_MS);
row('Afterwards: state on disk, retained history (MiB)', [stateMib(), await retainedMib()]);
await cluster.stop();

async function presentCursor() {
  const watch = client.watch({ prefix: '' });
  await watch.ready;
  const { cursor } = watch;
  await watch.close();
  return cursor;
}

async function catchUp() {
  let left = changes;
  for await (const { type } of client.watch({ prefix: '', from: cursor })) {
    if (type === 'reset') throw new Error('the watch was reset');
    if (type === 'put' && (left -= 1) === 0) return;
  }
}

async function list(key) {
  let count = 0;
  for await (const { type } of client.history({ key })) if (type === 'put') count += 1;
  if (count === 0) throw new Error(`${key} has no history`);
}
