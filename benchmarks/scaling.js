/**
 * What more nodes give. On separate machines the busiest main thread limits a cluster, so the inverse of its CPU time
 * per operation projects the capacity. Clusters of several sizes run in lockstep, with equally many callers per node.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { PARTITIONS_MAX } from '@kvorum/common';
import { Driver } from './lib/driver.js';
import { benchmark, builtCheckout, numbers, positiveInteger } from './lib/flags.js';
import { inLockstep, TIMEOUT_MS } from './lib/lockstep.js';
import { meter } from './lib/processes.js';
import { mean } from './lib/statistics.js';
import { table } from './lib/table.js';
import * as kvorum from './stores/kvorum.js';

const DATA = { keys: 100_000, valueBytes: 100 };
const IDLE_SECONDS = 5;

/** Without `connected`, each caller is a client. */
const loads = [
  { name: 'put, 2 clients, 100 in flight per node', operation: 'put', connected: 2, callers: 100 },
  { name: 'get, 2 clients, 100 in flight per node', operation: 'get', connected: 2, callers: 100 },
  { name: 'put, 16 clients per node', operation: 'put', callers: 16 },
];

const flags = benchmark('scaling', 'Projects the capacity of clusters of several sizes from their busiest node.')
  .option('--nodes <list>', 'the first size is compared with the others', numbers(3, 24), [3, 6, 12])
  .option(
    '--partitions <n>',
    `of each cluster, up to ${PARTITIONS_MAX}`,
    (text) => numbers(1, PARTITIONS_MAX)(text)[0],
    12,
  )
  .option('--rows <list>', `the rows to measure, of 1 to ${loads.length}`, numbers(1, loads.length))
  .option('--seconds <n>', 'of each row', positiveInteger, 20)
  .option('--warm-up <seconds>', 'before each row', positiveInteger, 60)
  .option('--checkout <directory>', 'measure this built checkout instead', builtCheckout)
  .addHelpText('after', `\nRows:\n${loads.map(({ name }, index) => `  ${index + 1}  ${name}`).join('\n')}`)
  .parse()
  .opts();

const drivers = [];
for (const nodes of flags.nodes) {
  const { partitions, checkout } = flags;
  drivers.push(new Driver(await kvorum.start({ nodes, partitions, checkout, timeoutMs: TIMEOUT_MS })));
  await drivers.at(-1).fill(DATA);
}

const figures = [
  'ops/s',
  'Idle, % of a core',
  'Mean node, µs/op',
  'Busiest node, µs/op',
  'Capacity',
  'Operations per fsync',
];
const row = table(['Load', 'Nodes', ...figures]);
for (const load of flags.rows?.map((number) => loads[number - 1]) ?? loads) {
  const results = await measure(load);
  for (const [index, { perSecond, idleShare, meanUs, busiestUs, perSync }] of results.entries())
    row(
      load.name,
      flags.nodes[index],
      perSecond,
      100 * idleShare,
      meanUs,
      busiestUs,
      results[0].busiestUs / busiestUs,
      perSync,
    );
}
await Driver.stop(drivers);

async function measure({ operation, connected, callers }) {
  const sides = drivers.map((driver, index) => {
    const outstanding = callers * flags.nodes[index];
    return { driver, load: { ...DATA, operation, outstanding, connected: connected ?? outstanding } };
  });
  const syncs = () => Promise.all(drivers.map(async ({ store }) => (await store.counts()).syncs));
  await inLockstep(sides, flags.warmUp);
  const before = await syncs();
  const results = await inLockstep(sides, flags.seconds);
  const after = await syncs();
  const idle = await idleShares();
  return results.map(({ count, tookMs, mainUs }, index) => {
    // Heartbeats cost time per second, not per operation. Here they are spread over far fewer operations than on a
    // machine of its own.
    const idleShare = idle[index];
    const perOperation = mainUs.map((us) => (us - idleShare * tookMs * 1000) / count / (1 - idleShare));
    return {
      perSecond: (count / tookMs) * 1000,
      idleShare,
      meanUs: mean(perOperation),
      busiestUs: Math.max(...perOperation),
      perSync: operation === 'get' ? NaN : count / (after[index] - before[index]),
    };
  });
}

/** The share of a core that a main thread of each cluster takes without requests. */
async function idleShares() {
  await delay(drivers[0].store.postponesMs);
  const meters = drivers.map(({ store }) => meter(store.pids));
  await delay(IDLE_SECONDS * 1000);
  return meters.map((used) => mean(used('mainUs')) / IDLE_SECONDS / 1e6);
}
