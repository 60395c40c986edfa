/**
 * What a cluster on this machine can do. Every flag that takes a list is a dimension, and each combination is a row. A
 * figure is the median of the turns.
 */
import { writeFile } from 'node:fs/promises';
import { Option } from 'commander';
import { NODES_MAX, PARTITIONS_MAX } from '@kvorum/common';
import { compare, Driver } from './lib/driver.js';
import { benchmark, names, numbers, outputFile, positiveInteger } from './lib/flags.js';
import { MIB } from './lib/processes.js';
import { quantile } from './lib/statistics.js';
import { show, showFailures, showSpread, table } from './lib/table.js';
import { start } from './stores/kvorum.js';

const OPERATIONS = ['put', 'get', 'mixed', 'cas', 'scan'];

const flags = benchmark('throughput', 'Measures throughput, latency and cost of a cluster on this machine.')
  .option('--operations <names>', OPERATIONS.join(', '), names(OPERATIONS), ['put', 'get'])
  .option('--outstanding <list>', 'operations in flight', numbers(1, 100_000), [1, 16, 100, 1000])
  .addOption(
    new Option('--rates <list>', 'instead: operations started per second, answered or not')
      .argParser(numbers(1, 10_000_000))
      .conflicts('outstanding'),
  )
  .option('--value-bytes <list>', 'of each value', numbers(0, 1024 * 1024), [100])
  .option('--keys <list>', 'different keys', numbers(1, 100_000_000), [100_000])
  .option('--zipf', 'the n-th key is asked for 1/n times as often as the first, instead of all alike')
  .option('--clients <list>', 'processes that load the servers', numbers(1, 64), [1])
  .option('--connected <list>', 'clients in each process, with connections of their own', numbers(1, 10_000), [1])
  .option('--nodes <list>', 'servers', numbers(1, NODES_MAX), [3])
  .option('--partitions <list>', "groups of keys, instead of the servers' default", numbers(1, PARTITIONS_MAX))
  .option('--turns <n>', 'of each row', positiveInteger, 5)
  .option('--turn-ms <ms>', 'how long each is', positiveInteger, 2000)
  .option('--warm-up <seconds>', 'of load that does not count', positiveInteger, 10)
  .option('--json <file>', 'write all figures', outputFile)
  .addHelpText(
    'after',
    `
Lists are written like 1,16,100. A mixed load has nine gets per put, and a scan reads 100 keys.

Columns, each the median of the turns:
  ops/s               operations that succeeded; in brackets the quartiles of the turns
  p50, p99 ms         latency; with --rates from when the operation was due
  Client, servers µs  CPU time per operation: of the load processes, and of all servers together
  Main threads        the part of it that the servers' main threads took
  Wire, disk bytes    per operation: over loopback, other programs included, and written to the disks of all servers
  Syncs/s             WAL writes that all servers together synced
  Ops per sync        with three replicas, a WAL write holds three times as many
  MiB                 peak RSS of the largest server
  GC %                share of the time for which garbage collection paused a server
  Failed              operations of all turns together, by error code`,
  )
  .parse()
  .opts();

/** The values and the unit of each dimension besides the operation. The first three need new servers. */
const dimensions = [
  ['nodes', flags.nodes, 'nodes'],
  ['partitions', flags.partitions ?? [undefined], 'partitions'],
  ['clients', flags.clients, 'clients'],
  ['keys', flags.keys, 'keys'],
  ['valueBytes', flags.valueBytes, 'bytes'],
  ['connected', flags.connected, 'connected clients'],
  flags.rates ? ['rate', flags.rates, 'started/s'] : ['outstanding', flags.outstanding, 'in flight'],
].map(([name, values, unit]) => ({ name, values, unit }));
const shown = dimensions.filter((each) => each.values.length > 1 || each === dimensions.at(-1));

const printRow = table([
  ...['Load', 'ops/s (quartiles)', 'p50, p99 ms', 'Client, servers µs'],
  ...['Main threads', 'Wire, disk bytes', 'Syncs/s', 'Ops per sync', 'MiB', 'GC %', 'Failed'],
]);
const rows = [];
for (const shape of combinations(dimensions.slice(0, 3))) await measureShape(shape);
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows, null, 1)}\n`);

/** All loads on servers of this shape. */
async function measureShape({ nodes, partitions, clients: count }) {
  const store = await start({ nodes, partitions, connected: count * Math.max(...flags.connected) });
  const driver = new Driver(store, { count });
  const common = { nodes, partitions, clients: count, zipf: flags.zipf === true, ms: flags.turnMs };
  const loads = [...combinations([...dimensions.slice(3), { name: 'operation', values: flags.operations }], common)];
  const warmUp = { rate: undefined, outstanding: 1000, ms: Math.ceil((flags.warmUp * 1000) / flags.operations.length) };
  for (const operation of flags.operations) await driver.run({ ...loads[0], ...warmUp, operation });
  for (const [index, load] of loads.entries()) {
    const { keys, valueBytes } = load;
    const isFilled = keys === loads[index - 1]?.keys && valueBytes === loads[index - 1].valueBytes;
    if (!isFilled) await driver.fill({ keys, valueBytes });
    await measureLoad(driver, load);
  }
  await Driver.stop([driver]);
}

async function measureLoad(driver, load) {
  // The first turn of a new load is slow, and does not count.
  await compare([driver], 1, load);
  const [{ turns, ...figures }] = await compare([driver], flags.turns, load);
  const rates = turns.map(({ perSecond }) => perSecond);
  const row = { ...load, ...figures, quartiles: [0.25, 0.75].map((share) => quantile(rates, share)) };
  rows.push(row);
  printRow(
    describe(row),
    showSpread(rates),
    [row.medianMs, row.p99Ms],
    [row.clientUs, row.serversUs],
    row.mainThreadsUs,
    [row.wireBytes, row.diskBytes],
    row.syncsPerSecond,
    row.perSync,
    row.memoryBytes / MIB,
    100 * row.garbageShare,
    showFailures(row.failures),
  );
}

function* combinations([first, ...others], chosen = {}) {
  if (first === undefined) yield chosen;
  else for (const value of first.values) yield* combinations(others, { ...chosen, [first.name]: value });
}

function describe(row) {
  return show([row.operation, ...shown.map(({ name, unit }) => `${show(row[name])} ${unit}`)]);
}
