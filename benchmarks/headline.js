/**
 * The headline table: `npm run bench`. Independent clients load Kvorum, etcd and a bare WebSocket echo in alternating turns, so that a
 * machine whose speed drifts is as fast for one as for the others. Every figure is the median of the turns.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { Command } from 'commander';
import { PARTITIONS_MAX } from '@kvorum/common';
import { outputFile, positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { numbers } from '../simulations/dist/lab/flags.js';
import { builtCheckout, storeModuleOf } from './checkouts.js';
import { Driver, failuresOf, quantile } from './driver.js';
import { temporaryDirectory } from './processes.js';
import * as echo from './stores/echo.js';
import * as etcd from './stores/etcd.js';
import * as kvorum from './stores/kvorum.js';

const NODES = 3;
const WARM_UP_MS = 3000;
/** The JIT compiler is busy for most of the first ten seconds of load. */
const FIRST_WARM_UP_MS = 12_000;
const METHOD = `Each store warms up for ${FIRST_WARM_UP_MS / 1000} s before the first row, and for ${WARM_UP_MS / 1000} s before the others.
Ratios are taken within each turn. CPU time is per operation, for all three servers together.`;

/** `outstanding` counts the calls in flight of all clients. Large values come last, because they stay in the store. */
const loads = [
  { name: 'put, 16 clients, 1 in flight each', operation: 'put', connected: 16, outstanding: 16 },
  { name: 'put, 200 clients, 1 each', operation: 'put', connected: 200, outstanding: 200 },
  { name: 'put, 100 clients, 10 each', operation: 'put', connected: 100, outstanding: 1000 },
  { name: 'linearizable get, 200 clients, 1 each', operation: 'get', connected: 200, outstanding: 200 },
  { name: 'put, 1 client, 1,000 in flight', operation: 'put', connected: 1, outstanding: 1000 },
  { name: 'put, 1 client, 1 in flight', operation: 'put', connected: 1, outstanding: 1 },
  { name: 'linearizable get, 1 client, 1 in flight', operation: 'get', connected: 1, outstanding: 1 },
  { name: 'put of 4 KiB, 8 clients, 100 in all', operation: 'put', connected: 8, outstanding: 100, valueBytes: 4096 },
];

const flags = new Command('npm run bench -- headline')
  .description('Measures Kvorum beside etcd, if that is installed, and beside a bare WebSocket echo.')
  .option('--rows <list>', `the rows to measure, of 1 to ${loads.length}`, numbers(1, loads.length))
  .option(
    '--baseline <checkout...>',
    'measure beside these built checkouts, instead of etcd and the echo',
    (text, others = []) => [...others, builtCheckout(text)],
  )
  .option(
    '--partitions <list>',
    'numbers of partitions; the first is compared with any others',
    numbers(1, PARTITIONS_MAX),
    [12],
  )
  .option('--keys <n>', 'different keys', positiveInteger, 100_000)
  .option('--turns <n>', 'of each row', positiveInteger, 5)
  .option('--turn-ms <ms>', 'the length of a turn', positiveInteger, 2000)
  .option('--json <file>', 'write all figures', outputFile)
  .addHelpText('after', `\nRows:\n${loads.map(({ name }, place) => `  ${place + 1}  ${name}\n`).join('')}\n${METHOD}`)
  .allowExcessArguments(false)
  .parse()
  .opts();

const directory = temporaryDirectory();

const chosen = (flags.rows?.map((row) => loads[row - 1]) ?? loads).map((load) => ({
  valueBytes: 100,
  keys: flags.keys,
  ms: flags.turnMs,
  ...load,
}));
process.stderr.write('starting and filling the stores\n');
const sides = [];
for (const contender of await contenders()) sides.push(await startSide(contender));

print([
  'Load',
  'Store',
  'ops/s',
  'Kvorum ÷ this (range)',
  'p50 ms',
  'p99 ms',
  'Client CPU µs',
  'Server CPU µs',
  'Failed',
]);
print(['---', '---', ...Array(7).fill('--:')]);
const rows = [];
for (const load of chosen) rows.push(...(await measure(load)));
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows, null, 1)}\n`);
for (const { driver, store } of sides) await driver.stop().then(store.stop);

/** The first is this checkout. */
async function contenders() {
  const [partitions, ...otherPartitions] = flags.partitions;
  const others = otherPartitions.map((count) => ({ name: `${count} partitions`, ...kvorum, partitions: count }));
  for (const checkout of flags.baseline ?? []) {
    const module = storeModuleOf(checkout);
    others.push({ name: path.basename(path.resolve(checkout)), ...(await import(module)), partitions, module });
  }
  if (others.length === 0) {
    if (spawnSync('etcd', ['--version']).error === undefined) others.push(etcd);
    else process.stderr.write('etcd is not on the PATH, so the table has no rows for it\n');
    others.push(echo);
  }
  return [{ ...kvorum, partitions }, ...others];
}

async function startSide({ start, name, module, partitions }) {
  const own = path.join(directory, `${sides.length}`);
  mkdirSync(own);
  const store = await start(own, { nodes: NODES, partitions });
  // etcd is fastest when its Go client talks to the leader alone.
  const client = store.clients.find(({ isAtLeader }) => isAtLeader) ?? store.clients[0];
  const driver = await Driver.start(store, { ...client, module: module ?? client.module }, 1);
  await driver.fill({ keys: flags.keys, valueBytes: 100 });
  return { name: name ?? client.name, store, driver };
}

async function measure(load) {
  for (const { store, driver } of sides) {
    await store.tidy?.();
    await driver.measure({ ...load, ms: load === chosen[0] ? FIRST_WARM_UP_MS : WARM_UP_MS }, true);
  }
  const turns = new Map(sides.map((side) => [side, []]));
  for (let turn = 0; turn < flags.turns; turn += 1)
    for (const side of turn % 2 === 0 ? sides : sides.toReversed())
      turns.get(side).push(await side.driver.measure(load, true));
  return sides.map((side) => report(load, side.name, turns.get(side), turns.get(sides[0])));
}

function report(load, store, turns, ownTurns) {
  const median = (values) => quantile(values, 0.5);
  const names = ['perSecond', 'medianMs', 'p99Ms', 'clientUs', 'serversUs', 'syncsPerSecond', 'diskBytes'];
  const row = Object.fromEntries(names.map((name) => [name, median(turns.map((turn) => turn[name]))]));
  const ratios = turns.map(({ perSecond }, turn) => ownTurns[turn].perSecond / perSecond);
  const failures = failuresOf(turns);
  const range = `${show(Math.min(...ratios), 2)} to ${show(Math.max(...ratios), 2)}`;
  const failed = Object.entries(failures).map(([code, count]) => `${show(count)} ${code}`);
  print([
    turns === ownTurns ? load.name : '',
    store,
    show(row.perSecond),
    turns === ownTurns ? '' : `${show(median(ratios), 2)} (${range})`,
    show(row.medianMs, 2),
    show(row.p99Ms, 1),
    show(row.clientUs, 1),
    show(row.serversUs, 1),
    failed.join(', ') || '0',
  ]);
  return { load: load.name, store, ...row, ratio: median(ratios), failures };
}

function show(value, digits = 0) {
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
