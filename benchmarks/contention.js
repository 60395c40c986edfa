/**
 * Whether contenders for the same keys get equal turns: clients with `transaction()`, and MULTIs through one Redis port
 * or three.
 */
import { Redis } from 'ioredis';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { during } from './lib/load.js';
import { HOST, startProcess, stopProcesses } from './lib/processes.js';
import { alternate, median, medians, ratios, sum } from './lib/statistics.js';
import { print, showSpread, table } from './lib/table.js';

const COUNTERS = ['hits:a', 'hits:b', 'hits:c', 'hits:d'];
/** It ends by itself after ten minutes, even if the benchmark is killed. */
const HOG = 'for (const endMs = Date.now() + 600_000; Date.now() < endMs; );';

const flags = benchmark('contention', 'Measures how fairly transactions on the same keys take turns.')
  .option('--clients <n>', 'contenders, each with connections of its own', positiveInteger, 30)
  .option('--hogs <n>', 'busy processes in the rows that are short of CPU', positiveInteger, 6)
  .option('--turns <n>', 'of each side, after one to warm up', positiveInteger, 5)
  .option('--turn-ms <ms>', 'length of a turn', positiveInteger, 3000)
  .parse()
  .opts();

const cluster = await Cluster.start({ flags: ['--redis-port', 0] });
const statusOf = async (address) => (await fetch(`http://${address}/status`)).json();
const ports = (await Promise.all(cluster.addresses.map(statusOf))).map(({ redisPort }) => redisPort);
const many = (create) => Promise.all(Array.from({ length: flags.clients }, (_, index) => create(index)));
const clients = await many(() => cluster.connect());
const gateways = await Promise.all([1, 3].map((count) => many((index) => new Redis(ports[index % count], HOST))));

const increment = (client) =>
  client.transaction(async (tx) => tx.put('n', `${Number((await tx.get('n'))?.text ?? 0) + 1}`));
const multi = (redis) => redis.multi(COUNTERS.map((key) => ['incr', key])).exec();

const rows = [];
for (const hogCount of [0, flags.hogs]) {
  const hogs = Array.from({ length: hogCount }, () => startProcess(process.execPath, ['-e', HOG]));
  const [[transactions], [one, three]] = [await inTurns([clients], increment), await inTurns(gateways, multi)];
  rows.push({ hogCount, transactions, one, three });
  await stopProcesses(hogs);
}
let row = table(['Busy processes', 'Transactions/s on one key', 'Slowest client ÷ median']);
for (const { hogCount, transactions } of rows)
  row(hogCount, medians(transactions).perSecond, medians(transactions).evenness);
print('');
row = table(['Busy processes', 'MULTIs/s, one gateway', 'Three gateways', 'Ratio (quartiles)']);
for (const { hogCount, one, three } of rows)
  row(hogCount, medians(one).perSecond, medians(three).perSecond, showSpread(ratios(three, one)));

for (const redis of gateways.flat()) redis.disconnect();
await cluster.stop();

async function inTurns(sides, call) {
  const measure = async (callers) => {
    const [hasTime, startMs] = [during(flags.turnMs), performance.now()];
    const repeat = async (caller) => {
      let count = 0;
      for (; hasTime(); count += 1) await call(caller);
      return count;
    };
    const counts = await Promise.all(callers.map(repeat));
    return {
      perSecond: (1000 * sum(counts)) / (performance.now() - startMs),
      evenness: Math.min(...counts) / median(counts),
    };
  };
  await alternate(sides, 1, measure);
  return alternate(sides, flags.turns, measure);
}
