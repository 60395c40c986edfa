/** What light load costs: paced loads on new servers and again minutes later, beside etcd. */
import { setTimeout as delay } from 'node:timers/promises';
import { loads } from './everyday/loads.js';
import { stores } from './everyday/stores.js';
import { benchmark, builtCheckout, names, positiveInteger } from './lib/flags.js';
import { paced } from './lib/load.js';
import { meter } from './lib/processes.js';
import { quantile, sum } from './lib/statistics.js';
import { showFailures, table } from './lib/table.js';

/** Keeps the work of setting up a load out of its figures. */
const SETTLE_MS = 1000;

const storeNames = Object.keys(stores);
const loadNames = Object.keys(loads);
const flags = benchmark('everyday', 'Measures paced loads on new servers and later. Needs etcd.')
  .option('--stores <list>', 'measured one after the other', names(storeNames), storeNames)
  .option('--loads <list>', 'in this order', names(loadNames), loadNames)
  .option('--checkout <directory>', 'measure this built checkout instead', builtCheckout)
  .option('--first-seconds <n>', 'of each load in the first pass', positiveInteger, 5)
  .option('--later-seconds <n>', 'of each load in the later pass', positiveInteger, 15)
  .option('--uptime <seconds>', "of Kvorum's servers before the later pass", positiveInteger, 300)
  .option('--peer-uptime <seconds>', 'the same for etcd, which has no JIT compiler', positiveInteger, 60)
  .option('--no-later', 'stop after the first pass')
  .parse()
  .opts();

const costsHead = ['CPU ms', 'Requests', 'fsyncs'];
const row = table(['Store', 'Load', 'Per', 'Uptime s', ...costsHead, 'p50 ms', 'p95 ms', 'Failed'], 3);
for (const name of flags.stores) await measureStore(name);

async function measureStore(name) {
  const store = await stores[name](flags.checkout);
  const startMs = performance.now();
  const uptime = () => Math.round((performance.now() - startMs) / 1000);
  const chosen = flags.loads.map((load) => loads[load]).filter(({ needsRedis }) => !needsRedis || store.redisPort);
  const pass = async (seconds) => {
    for (const load of chosen)
      await withLoad(store, load, async (operation) => {
        row(store.name, load.title, load.unit, uptime(), ...(await measure(store, load, seconds, operation)));
      });
  };

  await pass(flags.firstSeconds);
  if (flags.later) {
    // The loads share the time between the passes, so that the servers age under the work that is measured.
    const laterUptime = name === 'kvorum' ? flags.uptime : flags.peerUptime;
    for (const [index, load] of chosen.entries()) {
      const seconds = (laterUptime - uptime()) / (chosen.length - index);
      if (seconds > 0) await withLoad(store, load, (operation) => paced(load.rate, seconds, operation));
    }
    await pass(flags.laterSeconds);
  }
  await store.stop();
}

async function withLoad(store, load, action) {
  const { operation, close } = await load.open(store);
  await delay(SETTLE_MS);
  await action(operation);
  await close?.();
}

/** Returns the figures of a row. The CPU time excludes the scrapes of the counters. */
async function measure(store, { rate }, seconds, operation) {
  const before = await store.counts();
  const used = meter(store.pids);
  const { count, latencies, failures } = await paced(rate, seconds, operation);
  const cpuMs = sum(used('cpuUs')) / 1000;
  const after = await store.counts();
  const units = rate === 0 ? seconds : count;
  const costs = [cpuMs, after.requests - before.requests, after.syncs - before.syncs].map((total) => total / units);
  return [...costs, quantile(latencies, 0.5), quantile(latencies, 0.95), showFailures(failures)];
}
