/**
 * Loads much data into three servers and reports their memory as the data grows, then measures random gets. With
 * `--baseline`, another checkout gets the same data, and the two take turns at the gets.
 */
import { createReadStream, readdirSync } from 'node:fs';
import path from 'node:path';
import { finished } from 'node:stream/promises';
import { compare, Driver } from './lib/driver.js';
import { benchmark, builtCheckout, positiveInteger } from './lib/flags.js';
import { millisecondsOf } from './lib/load.js';
import { MIB, untilQuiet, watchMemory } from './lib/processes.js';
import { showSpread, table } from './lib/table.js';
import { start } from './stores/kvorum.js';

const STAGES = 10;
const WARM_UP_TURNS = 3;

const { keys, valueBytes, baseline, turns } = benchmark('large', 'Measures memory and gets with much data.')
  .option('--keys <n>', 'different keys', positiveInteger, 10_000_000)
  .option('--value-bytes <n>', 'of each value', positiveInteger, 100)
  .option('--baseline <checkout>', 'also measure this built checkout', builtCheckout)
  .option('--turns <n>', 'of gets, 2 s each', positiveInteger, 5)
  .parse()
  .opts();

const printStage = table(['Checkout', 'Keys', 'GB of values', 'Puts/s', 'Peak RSS, MiB']);
const drivers = [await load('this')];
if (baseline !== undefined) drivers.push(await load(path.basename(baseline), baseline));
for (const { store } of drivers) await cacheTables(store.cluster.directory);
const gets = { operation: 'get', outstanding: 1000, keys, valueBytes, ms: 2000 };
await compare(drivers, WARM_UP_TURNS, gets);
const row = table(['Checkout', 'Gets/s', 'RSS, MiB', 'This checkout ÷ it (quartiles)']);
for (const { store, perSecond, memoryBytes, rateRatios } of await compare(drivers, turns, gets))
  row(store, perSecond, memoryBytes / MIB, showSpread(rateRatios));
await Driver.stop(drivers);

async function load(name, checkout) {
  const store = await start({ checkout });
  const driver = new Driver(store, { name });
  for (let stage = 1; stage <= STAGES; stage += 1) {
    const [from, to] = [stage - 1, stage].map((each) => Math.round((keys * each) / STAGES));
    const peakBytes = watchMemory(store.pids);
    const tookMs = await millisecondsOf(() => driver.fill({ from, keys: to, valueBytes }));
    printStage(name, to, (to * valueBytes) / 1e9, ((to - from) / tookMs) * 1000, peakBytes() / MIB);
  }
  await untilQuiet(store.pids, store.postponesMs);
  return driver;
}

/**
 * Reads the tables and value files once. Otherwise the checkout that was loaded last has more of its data in the page
 * cache.
 */
async function cacheTables(directory) {
  for (const name of readdirSync(directory, { recursive: true })) {
    if (!/^(?:table|values)-/.test(path.basename(name))) continue;
    // A compaction may have removed it meanwhile.
    await finished(createReadStream(path.join(directory, name)).resume()).catch(() => undefined);
  }
}
