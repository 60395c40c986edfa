/**
 * Watches, locks, transactions, TTLs and leases. Three servers of each store run with their defaults, so both
 * acknowledge a write once a quorum has synced it. The stores take alternating turns; a figure is the median of the
 * turns, and a ratio is taken within each turn.
 */
import { Argument } from 'commander';
import { expiry } from './coordination/expiry.js';
import { leases } from './coordination/leases.js';
import { Driver } from './lib/driver.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { withoutFailures } from './lib/load.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { show, showSpread, table } from './lib/table.js';
import * as etcd from './stores/etcd.js';
import * as kvorum from './stores/kvorum.js';

/** The JIT compiler is busy for up to this long with code that is new to it. */
const WARM_UP_SECONDS = 30;

const comparisons = { watch, latency, lock, transaction };
/** These run on Kvorum alone, and in this order, because `leases` kills a server. */
const others = { expiry, leases };
const PARTS = `
Parts:
  watch        events/s to many watchers of one prefix
  latency      time from a put to its event, with one watcher and with many
  lock         handovers/s of one mutex
  transaction  two puts, and two gets and puts, with many calls in flight and with one
  expiry       elections, lateness and put latency while keys expire together
  leases       leases that are lost when a leader is killed`;

const command = benchmark('coordination', 'Measures watches, locks, transactions, TTLs and leases, beside etcd.')
  .addArgument(new Argument('[parts...]', 'default: all').choices(Object.keys({ ...comparisons, ...others })))
  .option('--without-etcd', 'measure only Kvorum; etcd needs its server, Go and its Go sources')
  .option('--turns <n>', 'of each store, after one to warm up', positiveInteger, 5)
  .option(
    '--warm-up <seconds>',
    'of Kvorum at first, and for each kind of transaction',
    positiveInteger,
    WARM_UP_SECONDS,
  )
  .option('--turn-ms <ms>', 'length of a turn, except in watch', positiveInteger, 2000)
  .option('--partitions <n>', "of Kvorum's cluster, instead of the default", positiveInteger)
  .option('--watchers <n>', 'watchers of the prefix', positiveInteger, 1000)
  .option('--clients <n>', 'clients over which the watchers are spread', positiveInteger, 10)
  .option('--puts <n>', 'puts of a turn in watch', positiveInteger, 500)
  .option('--rate <n>', 'puts/s in latency with many watchers; one gets ten times as many', positiveInteger, 50)
  .option('--outstanding <n>', 'writes in flight in watch and transaction', positiveInteger, 100)
  .option('--contenders <n>', 'contenders for the mutex, each with a client of its own', positiveInteger, 5)
  .option('--keys <n>', 'keys of the transactions, and keys that expire together', positiveInteger, 100_000)
  .option('--idle', 'no client writes while they expire')
  .option('--leases <n>', 'leases, each with one key', positiveInteger, 10_000)
  .option('--lease-ttl-ms <ms>', 'TTL of these leases', positiveInteger, 10_000)
  .addHelpText('after', PARTS)
  .parse();
const flags = command.opts();
const common = { keys: flags.keys, valueBytes: 100 };
const chosen = (parts) =>
  Object.values(parts).filter(({ name }) => !command.args.length || command.args.includes(name));

const drivers = [await startKvorum(flags.partitions)];
let printRow;
if (chosen(comparisons).length > 0) {
  if (!flags.withoutEtcd) drivers.push(...(await startEtcd()));
  const names = drivers.map(({ name }) => name);
  printRow = table(['Measure', ...names, ...names.slice(1).map((name) => `Kvorum ÷ ${name}`)]);
  for (const part of chosen(comparisons)) await part(flags);
  await Driver.stop(drivers.splice(1));
}
for (const part of chosen(others)) await part(drivers[0].store.cluster, flags);
await Driver.stop(drivers);

async function startKvorum(partitions) {
  const driver = new Driver(await kvorum.start({ partitions }));
  await driver.run({ ...common, operation: 'put', outstanding: 16, ms: flags.warmUp * 1000 });
  return driver;
}

/** etcd is loaded in two ways, because either can be faster: through all members, and through its leader alone. */
async function startEtcd() {
  const store = await etcd.start();
  if (store === undefined) command.error("error: install Go and etcd's Go sources, or use --without-etcd");
  return store.clients.toReversed().map((client) => new Driver(store, { client }));
}

async function watch({ watchers, clients, puts, outstanding }) {
  const results = await measure({ operation: 'watch', watchers, connected: 1 + clients, puts, outstanding });
  report(`Events/s: ${show(puts)} puts to ${show(watchers)} watchers on ${clients} clients`, results);
}

async function latency({ watchers, rate }) {
  await latencyOf(1, 10 * rate);
  await latencyOf(watchers, rate);
}

async function latencyOf(watchers, rate) {
  const [connected, puts] = [1 + Math.min(flags.clients, watchers), Math.ceil((rate * flags.turnMs) / 1000)];
  const results = await measure({ operation: 'watch', watchers, connected, puts, rate });
  report(`Put to event, p50 ms: ${show(watchers)} watching, ${rate} puts/s`, results, 'medianMs');
  report(`Put to event, p99 ms: ${show(watchers)} watching, ${rate} puts/s`, results, 'p99Ms');
}

async function lock({ contenders }) {
  const results = await measure({ operation: 'lock', connected: contenders });
  report(`Lock handovers/s: ${contenders} contenders`, results);
}

async function transaction({ outstanding, partitions }) {
  const kinds = {
    // A tag changes nothing in the default of one partition.
    ...(partitions > 1 && { transaction: 'two puts with one tag' }),
    spanning: 'two puts on random keys',
    transfer: 'two gets and puts on random keys',
  };
  // The drivers of etcd share one store.
  for (const driver of drivers.slice(0, 2)) await driver.fill(common);
  for (const [operation, title] of Object.entries(kinds)) {
    await drivers[0].run({ ...common, operation, outstanding, ms: flags.warmUp * 1000 });
    for (const inFlight of [outstanding, 1]) {
      const results = await measure({ operation, outstanding: inFlight });
      report(`Transactions/s: ${title}, ${inFlight} in flight`, results);
    }
  }
}

/** Returns the turns of each driver. */
async function measure(load) {
  for (const { store } of drivers) await store.tidy?.();
  const run = (driver) => driver.measure({ ...common, ms: flags.turnMs, ...load }).then(withoutFailures);
  await alternate(drivers, 1, run);
  return alternate(drivers, flags.turns, run);
}

function report(name, results, figure = 'perSecond') {
  const spreads = results.slice(1).map((turns) => showSpread(ratios(results[0], turns, figure)));
  printRow(name, ...results.map((turns) => medians(turns)[figure]), ...spreads);
}
