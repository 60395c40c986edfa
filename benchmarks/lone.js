/**
 * One call at a time: the rates of lone puts and gets, and the time from a put to its event. Kvorum, etcd's leader and
 * any other checkouts take alternating turns. A figure is the median of the turns; a ratio is taken within each turn.
 */
import path from 'node:path';
import { Driver } from './lib/driver.js';
import { benchmark, builtCheckouts, names, positiveInteger } from './lib/flags.js';
import { withoutFailures } from './lib/load.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';
import * as etcd from './stores/etcd.js';
import * as kvorum from './stores/kvorum.js';

const DATA = { keys: 100_000, valueBytes: 100 };
const WATCHED_PUTS_PER_SECOND = 500;

/** `of` returns the load for a duration. `figures` names the rows of the table. */
const loads = {
  put: { of: (ms) => ({ operation: 'put', outstanding: 1, ms }), figures: { perSecond: 'Lone puts/s' } },
  get: { of: (ms) => ({ operation: 'get', outstanding: 1, ms }), figures: { perSecond: 'Lone gets/s' } },
  watch: {
    of: (ms) => ({
      operation: 'watch',
      watchers: 1,
      connected: 2,
      rate: WATCHED_PUTS_PER_SECOND,
      puts: Math.ceil((WATCHED_PUTS_PER_SECOND * ms) / 1000),
    }),
    figures: { medianMs: 'Put to event, p50 ms', p99Ms: 'Put to event, p99 ms' },
  },
};

const command = benchmark('lone', 'Measures lone puts, lone gets and watch events, beside etcd and other checkouts.')
  .argument('[checkouts...]', 'built checkouts', builtCheckouts, [])
  .option('--loads <names>', Object.keys(loads).join(', '), names(Object.keys(loads)), Object.keys(loads))
  .option('--without-etcd', 'etcd needs its server, Go and its Go sources')
  .option('--turns <n>', 'of each load', positiveInteger, 5)
  .option('--turn-ms <ms>', 'the length of a turn', positiveInteger, 2000)
  .option('--warm-up <seconds>', 'of each store, before each load', positiveInteger, 10)
  .parse();
const flags = command.opts();

const drivers = [new Driver(await kvorum.start())];
for (const checkout of command.processedArgs[0])
  drivers.push(new Driver(await kvorum.start({ checkout }), { name: path.basename(checkout) }));
if (!flags.withoutEtcd) drivers.push(await startEtcd());
await Promise.all(drivers.map((driver) => driver.fill(DATA)));

const stores = drivers.map(({ name }) => name);
const row = table(['Measure', ...stores, ...stores.slice(1).map((name) => `Kvorum ÷ ${name}`)]);
for (const name of flags.loads) {
  const { of, figures } = loads[name];
  const run = (driver, ms) => driver.measure({ ...DATA, ...of(ms) }).then(withoutFailures);
  // Kvorum comes last, because V8 discards optimized code after about a minute without load.
  for (const driver of drivers.toReversed()) {
    await driver.store.tidy?.();
    await run(driver, flags.warmUp * 1000);
  }
  const [own, ...others] = await alternate(drivers, flags.turns, (driver) => run(driver, flags.turnMs));
  for (const [figure, title] of Object.entries(figures)) {
    const spreads = others.map((turns) => showSpread(ratios(own, turns, figure)));
    row(title, ...[own, ...others].map((turns) => medians(turns)[figure]), ...spreads);
  }
}
await Driver.stop(drivers);

/** etcd is fastest when its Go client talks to the leader alone. */
async function startEtcd() {
  const store = await etcd.start();
  const client = store.clients.find(({ isAtLeader }) => isAtLeader);
  if (client === undefined) command.error("error: install Go and etcd's Go sources, or use --without-etcd");
  return new Driver(store, { client, name: 'etcd' });
}
