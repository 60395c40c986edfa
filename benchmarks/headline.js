/**
 * The headline table: `npm run bench`. Independent clients load Kvorum and etcd in alternating turns. Every figure is
 * the median of the turns, and a ratio is taken within each turn.
 */
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { PARTITIONS_MAX } from '@kvorum/common';
import { compare, Driver } from './lib/driver.js';
import { benchmark, numbers, outputFile, positiveInteger } from './lib/flags.js';
import { loads } from './lib/headline-loads.js';
import { median, ratios } from './lib/statistics.js';
import { showFailures, showSpread, table } from './lib/table.js';
import * as etcd from './stores/etcd.js';
import * as kvorum from './stores/kvorum.js';

/**
 * The JIT compiler is busy for most of the first ten seconds of load, so the first row warms up this many times as
 * long.
 */
const FIRST_WARM_UP_FACTOR = 4;

const flags = benchmark('headline', 'Measures Kvorum beside etcd, if that is installed.')
  .option('--rows <list>', `the rows to measure, of 1 to ${loads.length}`, numbers(1, loads.length))
  .option(
    '--partitions <list>',
    'instead of the default; the first is compared with any others',
    numbers(1, PARTITIONS_MAX),
  )
  .option('--keys <n>', 'different keys', positiveInteger, 100_000)
  .option('--value-bytes <n>', 'of each value, unless the row names a size', positiveInteger, 100)
  .option('--turns <n>', 'of each row', positiveInteger, 5)
  .option('--turn-ms <ms>', 'the length of a turn', positiveInteger, 2000)
  .option('--warm-up <seconds>', 'before each row; longer before the first', positiveInteger, 3)
  .option('--json <file>', 'write all figures', outputFile)
  .addHelpText('after', `\nRows:\n${loads.map(({ name }, index) => `  ${index + 1}  ${name}`).join('\n')}`)
  .parse()
  .opts();

// Large values come last, because they stay in the store.
const chosen = (flags.rows?.map((row) => loads[row - 1]) ?? loads)
  .map((load) => ({ valueBytes: flags.valueBytes, keys: flags.keys, ms: flags.turnMs, ...load }))
  .sort((a, b) => a.valueBytes - b.valueBytes);
process.stderr.write('starting and filling the stores\n');
const [partitions, ...otherPartitions] = flags.partitions ?? [];
const drivers = [new Driver(await kvorum.start({ partitions }))];
for (const count of otherPartitions)
  drivers.push(new Driver(await kvorum.start({ partitions: count }), { name: `${count} partitions` }));
if (otherPartitions.length === 0) {
  const store = spawnSync('etcd', ['--version']).error === undefined ? await etcd.start() : undefined;
  if (store === undefined)
    process.stderr.write('etcd or its Go client is missing, so the table has no columns for it\n');
  else drivers.push(new Driver(store));
}
for (const driver of drivers) await driver.fill({ keys: flags.keys, valueBytes: flags.valueBytes });

const names = drivers.map(({ name }) => name);
const printRates = table([
  'Load',
  ...names.map((name) => `${name} ops/s`),
  ...names.slice(1).map((name) => `Kvorum ÷ ${name} (quartiles)`),
  ...names.map((name) => `${name} p99 ms`),
]);
const rows = [];
for (const load of chosen) rows.push(...(await measure(load)));
const costsHead = ['Client CPU µs/op', 'CPU µs/op of all servers', 'Of their main threads', 'Kvorum ÷ it (quartiles)'];
const printCosts = table(['Load', 'Store', 'p50 ms', ...costsHead, 'Of the busiest main thread', 'Failed'], 2);
for (const row of rows) {
  const costs = [row.clientUs, row.serversUs, row.mainThreadsUs, showSpread(row.mainRatios), row.busiestThreadUs];
  printCosts(row.load, row.store, row.medianMs, ...costs, showFailures(row.failures));
}
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows, null, 1)}\n`);
await Driver.stop(drivers);

async function measure(load) {
  // Kvorum comes last, because V8 discards optimized code after about a minute without load.
  for (const driver of drivers.toReversed()) {
    await driver.store.tidy?.();
    await driver.measure({ ...load, ms: flags.warmUp * 1000 * (load === chosen[0] ? FIRST_WARM_UP_FACTOR : 1) });
  }
  const results = await compare(drivers, flags.turns, load);
  const spreads = results.slice(1).map(({ rateRatios }) => showSpread(rateRatios));
  printRates(load.name, ...results.map(({ perSecond }) => perSecond), ...spreads, ...results.map(({ p99Ms }) => p99Ms));
  return results.map((result) => ({
    load: load.name,
    ...result,
    ratio: median(result.rateRatios),
    mainRatios: ratios(results[0].turns, result.turns, 'mainThreadsUs'),
  }));
}
