/**
 * What a cluster on this machine can do: `npm run bench -- throughput`, and beside other stores `npm run bench -- --against etcd,redis`. `--help` has the rest.
 *
 * Every flag that takes a list is a dimension: each combination is a row. The servers, and the clients that load them, are processes that
 * share this machine. Stores work in turns, so that a machine whose speed drifts is as fast for one as for the other; figures are medians of the
 * turns. docs/benchmarks.md has results, and says what they mean.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command, Option } from 'commander';
import { NODES_MAX, PARTITIONS_MAX } from '@kvorum/common';
import { outputFile, positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { names, numbers } from '../simulations/dist/lab/flags.js';
import { Driver, failuresOf, quantile } from './driver.js';
import { lineChart } from './line-chart.js';

const flags = new Command('npm run bench -- throughput')
  .description('Measures throughput, latency and cost of a cluster on this machine.')
  .option(
    '--operations <names>',
    'put, get, mixed (nine gets to a put), cas, scan (100 keys)',
    names(['put', 'get', 'mixed', 'cas', 'scan']),
    ['put', 'get'],
  )
  .option('--outstanding <list>', 'operations that are under way all the time', numbers(1, 100_000), [1, 16, 100, 1000])
  .addOption(
    new Option('--rates <list>', 'instead: operations that begin in a second, whatever became of those before')
      .argParser(numbers(1, 10_000_000))
      .conflicts('outstanding'),
  )
  .option('--value-bytes <list>', 'of each value', numbers(0, 1024 * 1024), [100])
  .option('--keys <list>', 'different keys', numbers(1, 100_000_000), [100_000])
  .option('--zipf', 'the n-th key is asked for 1/n times as often as the first, instead of all alike')
  .option('--clients <list>', 'processes that load the servers', numbers(1, 64), [1])
  .option(
    '--connected <list>',
    'clients in each of them, which share the operations; each has its own connection to every server',
    numbers(1, 10_000),
    [1],
  )
  .option('--nodes <list>', 'servers', numbers(1, NODES_MAX), [3])
  .option('--partitions <list>', 'groups that the keys are spread over', numbers(1, PARTITIONS_MAX), [12])
  .option(
    '--against <stores>',
    'etcd, redis: the same put, get and mixed for them, in turns',
    names(['etcd', 'redis']),
    [],
  )
  .option('--turns <n>', 'of each row', positiveInteger, 5)
  .option('--turn-ms <ms>', 'how long each is', positiveInteger, 2000)
  .option(
    '--warm-up <seconds>',
    'of load that does not count: a process that was just started is slow',
    positiveInteger,
    10,
  )
  .addOption(
    new Option('--trace-requests', 'instead of the table: where the time of a lone put goes, hop by hop').conflicts([
      'operations',
      'outstanding',
      'rates',
      'zipf',
      'clients',
      'connected',
      'nodes',
      'against',
      'json',
      'chart',
    ]),
  )
  .option('--json <file>', 'write all figures', outputFile)
  .option('--chart <file>', 'write a picture of the operations a second over the longest list, as SVG', outputFile)
  .addHelpText(
    'after',
    `
Lists are written like 1,16,100. --against needs the program etcd or redis-server. etcd syncs on a majority, as Kvorum does; Redis
has one replica and syncs on one disk (appendfsync always, WAIT 1).

Columns, each the median of the turns:
  a second            operations that succeeded; in brackets the quartiles of the turns
  ratios              Kvorum's figures divided by this store's, turn by turn; µs: those of the servers
  median, p99 ms      how long they took; with --rates from when they should have begun
  client, servers µs  processor time for one: of the processes that ask, and of all servers together
  main threads        the part of it that the servers' main threads took
  wire, disk bytes    for one: over loopback, those of other programs too, and written to the disks of all servers
  syncs a second      commits that all servers together synced
  for a sync          operations for each of them; with three replicas a commit holds three times as many
  MiB                 memory of the server that has most, at its peak
  garbage             of the time, in which a server collected garbage and did nothing else
  failed              operations of all turns together, by the codes of their errors`,
  )
  .allowExcessArguments(false)
  .parse()
  .opts();

const dimensions = {
  nodes: flags.nodes,
  partitions: flags.partitions,
  clients: flags.clients,
  keys: flags.keys,
  valueBytes: flags.valueBytes,
  connected: flags.connected,
  ...(flags.rates === undefined ? { outstanding: flags.outstanding } : { rate: flags.rates }),
  operation: flags.operations,
};
const units = {
  nodes: 'nodes',
  partitions: 'partitions',
  clients: 'clients',
  keys: 'keys',
  valueBytes: 'bytes',
  connected: 'connected clients',
  outstanding: 'outstanding',
  rate: 'begun a second',
};

// Whatever was started ends with this process.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

if (flags.traceRequests) {
  await printTrace();
  process.exit();
}

const rows = [];
print([
  'load',
  'store',
  'a second (quartiles)',
  'ratios: rate, median, p99, µs',
  'median, p99 ms',
  'client, servers µs',
  'main threads',
  'wire, disk bytes',
  'syncs a second',
  'for a sync',
  'MiB',
  'garbage',
  'failed',
]);
print(['---', '---', ...Array(11).fill('--:')]);
for (const shape of combinations(dimensions, ['nodes', 'partitions', 'clients'])) await measureShape(shape);
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows, null, 1)}\n`);
if (flags.chart !== undefined) await writeFile(flags.chart, chart());

async function printTrace() {
  const { traceRequests } = await import('./trace-requests.js');
  const [partitions, valueBytes, keys] = [flags.partitions[0], flags.valueBytes[0], flags.keys[0]];
  const times = { warmUpMs: flags.warmUp * 1000, ms: flags.turns * flags.turnMs };
  const { puts, rows } = await traceRequests({ partitions, valueBytes, keys, ...times });
  print([`of ${round(puts)} puts, one after the other`, 'median µs', 'the slowest tenth, µs']);
  print(['---', '--:', '--:']);
  for (const { hop, medianUs, slowUs } of rows) print([hop, round(medianUs), `${round(slowUs)} or more`]);
}

/** All loads on servers of this shape. */
async function measureShape(shape) {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-bench-'));
  const clean = () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', clean);
  const stores = [];
  const drivers = [];
  const fillers = [];
  try {
    for (const name of ['kvorum', ...flags.against]) {
      const { start } = await import(`./stores/${name}.js`);
      const store = await start(directory, { ...shape, connected: shape.clients * Math.max(...flags.connected) });
      stores.push(store);
      for (const client of store.clients) drivers.push(await Driver.start(store, client, shape.clients));
      fillers.push(drivers.at(-store.clients.length));
    }
    const loads = [
      ...combinations(dimensions, ['keys', 'valueBytes', 'connected', 'outstanding', 'rate', 'operation']),
    ].map((load) => ({
      ...load,
      zipf: flags.zipf === true,
      ms: flags.turnMs,
    }));
    for (const operation of flags.operations)
      for (const driver of drivers.filter((each) => each.can({ operation })))
        await driver.run({
          ...loads[0],
          rate: undefined,
          operation,
          outstanding: 1000,
          ms: (flags.warmUp * 1000) / flags.operations.length,
        });
    let filled = '';
    for (const load of loads) {
      const { keys, valueBytes } = load;
      if (filled !== `${keys} ${valueBytes}`) for (const driver of fillers) await driver.fill({ keys, valueBytes });
      filled = `${keys} ${valueBytes}`;
      for (const store of stores) await store.tidy?.();
      await measureLoad(
        drivers.filter((driver) => driver.can(load)),
        shape,
        load,
      );
    }
  } finally {
    for (const driver of drivers) await driver.stop();
    for (const store of stores) await store.stop();
    clean();
    process.off('exit', clean);
  }
}

async function measureLoad(drivers, shape, load) {
  const turns = drivers.map(() => []);
  // What is new about this load takes longer at first.
  for (const driver of drivers) await driver.measure(load, drivers.length > 1);
  for (let turn = 0; turn < flags.turns; turn += 1)
    for (let i = 0; i < drivers.length; i += 1) {
      const place = turn % 2 === 0 ? i : drivers.length - 1 - i;
      turns[place].push(await drivers[place].measure(load, drivers.length > 1));
    }
  const own = turns[0];
  for (const [place, driver] of drivers.entries()) {
    const figures = Object.fromEntries(
      Object.keys(own[0])
        .filter((name) => name !== 'failures')
        .map((name) => [
          name,
          quantile(
            turns[place].map((turn) => turn[name]),
            0.5,
          ),
        ]),
    );
    const rates = turns[place].map(({ perSecond }) => perSecond);
    const ratioOf = (name) =>
      quantile(
        own.map((turn, at) => turn[name] / turns[place][at][name]),
        0.5,
      );
    const ratios = Object.fromEntries(
      ['perSecond', 'medianMs', 'p99Ms', 'serversUs'].map((name) => [name, ratioOf(name)]),
    );
    const quartiles = [0.25, 0.75].map((share) => quantile(rates, share));
    const failures = failuresOf(turns[place]);
    const row = { store: driver.name, ...shape, ...load, ...figures, quartiles, ratios, failures };
    rows.push(row);
    printRow(row);
  }
}

function* combinations(all, chosen, from = {}) {
  const [name, ...others] = chosen.filter((each) => all[each] !== undefined);
  if (name === undefined) yield from;
  else for (const value of all[name]) yield* combinations(all, others, { ...from, [name]: value });
}

/** The dimensions that the row is told by. */
function describe(row) {
  const told = Object.entries(units).filter(
    ([name]) => dimensions[name]?.length > 1 || ['outstanding', 'rate'].includes(name),
  );
  const parts = told.filter(([name]) => dimensions[name] !== undefined);
  return [row.operation, ...parts.map(([name, unit]) => `${round(row[name])} ${unit}`)].join(', ');
}

function printRow(row) {
  const figure = (value, digits = 0) => (Number.isFinite(value) ? round(value, digits) : '');
  print([
    describe(row),
    row.store,
    `${figure(row.perSecond)} (${row.quartiles.map((rate) => figure(rate)).join(' to ')})`,
    row.store === 'Kvorum'
      ? ''
      : Object.values(row.ratios)
          .map((ratio) => figure(ratio, 2))
          .join(', '),
    `${figure(row.medianMs, 2)}, ${figure(row.p99Ms, 1)}`,
    `${figure(row.clientUs, 1)}, ${figure(row.serversUs, 1)}`,
    figure(row.mainThreadsUs, 1),
    `${figure(row.wireBytes)}, ${figure(row.diskBytes)}`,
    figure(row.syncsPerSecond),
    figure(row.perSync, 1),
    figure(row.memoryBytes / 2 ** 20),
    Number.isFinite(row.garbageShare) ? `${figure(100 * row.garbageShare, 1)} %` : '',
    Object.entries(row.failures)
      .map(([code, count]) => `${figure(count)} ${code}`)
      .join(', ') || '0',
  ]);
}

/** Over the dimension with most values, a line for each store and combination of the others. */
function chart() {
  const [[axis]] = Object.entries(dimensions)
    .filter(([name]) => name !== 'operation')
    .sort(([, a], [, b]) => b.length - a.length);
  const lines = new Map();
  for (const row of rows) {
    const others = Object.keys(units).filter((name) => name !== axis && dimensions[name]?.length > 1);
    const name = [row.store, row.operation, ...others.map((other) => `${row[other]} ${units[other]}`)].join(', ');
    lines.set(name, [...(lines.get(name) ?? []), { x: row[axis], y: row.perSecond }]);
  }
  return lineChart({ x: units[axis], y: 'operations a second', lines });
}

function round(value, digits = 0) {
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
