/**
 * The cost of TLS and tokens. An open and a secured cluster take alternating turns, and a ratio is taken within each
 * turn.
 */
import { compare, Driver } from './lib/driver.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { withoutFailures } from './lib/load.js';
import { ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';
import { clientOf, start } from './stores/kvorum.js';

const KEYS = 100_000;
const WARM_UP_MS = 8000;

const flags = benchmark('security', 'Compares the throughput of a cluster with TLS and tokens to that of an open one.')
  .option('--outstanding <n>', 'operations in flight', positiveInteger, 1000)
  .option('--value-bytes <n>', 'size of a value', positiveInteger, 100)
  .option('--turns <n>', 'of each cluster, for each operation', positiveInteger, 16)
  .option('--turn-ms <n>', 'length of a turn', positiveInteger, 1000)
  .option('--prefix', 'limit the token to a key prefix')
  .parse()
  .opts();

const drivers = [new Driver(await start()), await startSecured()];
const load = { keys: KEYS, valueBytes: flags.valueBytes, outstanding: flags.outstanding };
for (const driver of drivers) await driver.fill(load);
const row = table(['Operation', 'Open ops/s', 'Secured ops/s', 'Ratio (quartiles)', 'Server CPU µs', 'Client CPU µs']);
for (const operation of ['put', 'get']) {
  await compare(drivers, 1, { ...load, operation, ms: WARM_UP_MS });
  const [open, secured] = await compare(drivers, flags.turns, { ...load, operation, ms: flags.turnMs });
  const both = (figure) => [open, secured].map((result) => withoutFailures(result)[figure]);
  const ratio = showSpread(ratios(secured.turns, open.turns));
  row(operation, ...both('perSecond'), ratio, both('serversUs'), both('clientUs'));
}
await Driver.stop(drivers);

/** The load uses a writer's token, as an application would. */
async function startSecured() {
  const store = await start({ secured: true });
  const admin = await store.cluster.connect();
  const prefixes = flags.prefix ? ['key-'] : undefined;
  const { token } = await admin.tokens.create({ name: 'load', role: 'writer', prefixes });
  return new Driver(store, { client: clientOf({ ...store.cluster.access, token }) });
}
