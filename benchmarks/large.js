/**
 * Much data: `npm run bench -- large`. Loads three servers and reports their memory as the data grows, then measures random gets. With
 * `--baseline`, another checkout gets the same data, and the two take turns at the gets.
 */
import { createReadStream, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { finished } from 'node:stream/promises';
import { Command } from 'commander';
import { positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { builtCheckout, storeModuleOf } from './checkouts.js';
import { Driver, quantile } from './driver.js';
import { temporaryDirectory, untilQuiet, usageOf } from './processes.js';

const STAGES = 10;
const WARM_UP_TURNS = 3;
const MEMORY_WATCH_MS = 250;

const flags = new Command('npm run bench -- large')
  .description('Measures memory while much data is loaded, and gets over all of it.')
  .option('--keys <n>', 'different keys', positiveInteger, 10_000_000)
  .option('--value-bytes <n>', 'of each value', positiveInteger, 100)
  .option('--baseline <checkout>', 'also measure this built checkout', builtCheckout)
  .option('--turns <n>', 'of gets, 2 s each', positiveInteger, 5)
  .allowExcessArguments(false)
  .parse()
  .opts();

const directory = temporaryDirectory();

const { keys, valueBytes } = flags;
const sides = [await load('this checkout', path.join(import.meta.dirname, '..'))];
if (flags.baseline !== undefined) sides.push(await load(flags.baseline, flags.baseline));
await cacheTables();
for (let turn = -WARM_UP_TURNS; turn < flags.turns; turn += 1) {
  for (const { driver, rates } of turn % 2 === 0 ? sides : sides.toReversed()) {
    const { perSecond } = await driver.measure({ operation: 'get', outstanding: 1000, keys, valueBytes, ms: 2000 });
    if (turn >= 0) rates.push(perSecond);
  }
}
for (const { name, rates, store, driver } of sides) {
  const ratios = rates.map((rate, turn) => sides[0].rates[turn] / rate);
  const ratio =
    rates === sides[0].rates ? '' : `; this checkout does ${quantile(ratios, 0.5).toFixed(2)} times as many`;
  say(`${name}: ${Math.round(quantile(rates, 0.5))} gets/s in ${residentMiB(store)} MiB${ratio}`);
  await driver.stop().then(store.stop);
}

async function load(name, checkout) {
  const module = storeModuleOf(checkout);
  const own = path.join(directory, encodeURIComponent(name).replaceAll('.', '_'));
  mkdirSync(own);
  const store = await (await import(module)).start(own, { nodes: 3, partitions: 12 });
  const driver = await Driver.start(store, { ...store.clients[0], module }, 1);
  for (let stage = 1; stage <= STAGES; stage += 1) {
    const [from, to] = [stage - 1, stage].map((each) => Math.round((keys * each) / STAGES));
    const startMs = performance.now();
    let peakMiB = residentMiB(store);
    const watch = setInterval(() => (peakMiB = Math.max(peakMiB, residentMiB(store))), MEMORY_WATCH_MS);
    await driver.fill({ from, keys: to, valueBytes });
    clearInterval(watch);
    const perSecond = Math.round(((to - from) * 1000) / (performance.now() - startMs));
    say(
      `${name}: ${to} keys, ${((to * valueBytes) / 1e9).toFixed(1)} GB of values, ${perSecond} puts/s, peak RSS ${peakMiB} MiB`,
    );
  }
  await untilQuiet(store.pids, store.postponesMs);
  return { name, store, driver, rates: [] };
}

/** Reads the tables once. Otherwise the checkout that was loaded last has more of its data in the page cache. */
async function cacheTables() {
  for (const name of readdirSync(directory, { recursive: true })) {
    if (!path.basename(name).startsWith('table-')) continue;
    // A compaction may have removed it meanwhile.
    await finished(createReadStream(path.join(directory, name)).resume()).catch(() => undefined);
  }
}

/** Of the largest server. */
function residentMiB({ pids }) {
  return Math.round(Math.max(...pids.map((pid) => usageOf(pid).memoryBytes)) / 2 ** 20);
}

function say(line) {
  process.stdout.write(`${line}\n`);
}
