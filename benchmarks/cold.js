/**
 * Reads of data that exceeds the caches, on a slow disk. One client reads random keys, while a bystander gets cached
 * keys and puts. cold/slow-disk.c delays the servers' reads of their state.
 */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { NODES_MAX } from '@kvorum/common';
import { ELECTIONS } from './lib/cluster.js';
import { Driver } from './lib/driver.js';
import { benchmark, builtCheckout, names, numbers, positiveInteger } from './lib/flags.js';
import { failuresOf, inParallel, keyOf, openLoop, summarize } from './lib/load.js';
import { startProcess, temporaryDirectory, untilQuiet } from './lib/processes.js';
import { showFailures, table } from './lib/table.js';
import { clientOf, start } from './stores/kvorum.js';

const OPERATIONS = ['get', 'add', 'scan'];
/** A scan reads a page of every partition, so fewer are in flight. */
const CALLS_PER_SCAN = 50;
/** Enough to be in nearly every partition. */
const BYSTANDER_KEYS = 32;
const BYSTANDER_RATE = 50;
/** A slow call counts as a latency, not as a failure. */
const TIMEOUT_MS = 60_000;

const flags = benchmark('cold', 'Measures reads from a slow disk, and what they cost another client. Needs gcc.')
  .option('--operations <names>', `${OPERATIONS.join(', ')}; a scan reads 100 keys`, names(OPERATIONS), OPERATIONS)
  .option('--nodes <list>', 'servers', numbers(1, NODES_MAX), [1])
  .option('--keys <n>', 'different keys', positiveInteger, 400_000)
  .option('--value-bytes <n>', 'of each value', positiveInteger, 1000)
  .option('--outstanding <n>', `calls in flight; a scan counts as ${CALLS_PER_SCAN}`, positiveInteger, 500)
  .option('--read-us <µs>', 'the delay of each read from disk', positiveInteger, 1000)
  .option('--seconds <n>', 'of each operation', positiveInteger, 10)
  .option('--baseline <checkout>', 'also measure this built checkout', builtCheckout)
  .parse()
  .opts();

const { keys, valueBytes } = flags;
const directory = temporaryDirectory();
const [library, switchFile] = ['slow-disk.so', 'slow'].map((name) => path.join(directory, name));
await buildLibrary();
const bystanderHead = ["Bystander's p99 ms: cached get", 'put'];
const row = table(['Checkout', 'Operation', 'Nodes', 'ops/s', 'p99 ms', ...bystanderHead, 'Elections', 'Failed'], 2);
for (const nodes of flags.nodes) {
  await measureCluster('this', nodes);
  if (flags.baseline !== undefined) await measureCluster(path.basename(flags.baseline), nodes, flags.baseline);
}

async function buildLibrary() {
  const source = path.join(import.meta.dirname, 'cold/slow-disk.c');
  const gcc = startProcess('gcc', ['-shared', '-fPIC', `-DREAD_US=${flags.readUs}`, '-o', library, source, '-ldl']);
  if ((await once(gcc, 'exit'))[0] !== 0) throw new Error(`gcc could not compile ${source}`);
}

async function measureCluster(name, nodes, checkout) {
  const environmentOf = () => ({ LD_PRELOAD: library, SLOW_DISK_SWITCH: switchFile });
  const store = await start({ nodes, checkout, environmentOf });
  const { cluster } = store;
  const driver = new Driver(store, { client: clientOf({ ...cluster.access, timeoutMs: TIMEOUT_MS }, checkout) });
  const bystander = await cluster.connect({ timeoutMs: TIMEOUT_MS });
  // Counters sort between the values, so that they are spread over all blocks.
  const addCounter = (number) => bystander.add(`${keyOf(number)}/count`, 1);
  if (flags.operations.includes('add')) await inParallel(flags.outstanding, (next) => next < keys, addCounter);
  await driver.fill({ keys, valueBytes });
  await forBystanderKeys((n) => bystander.put(`cached-${n}`, 'value'));
  for (const operation of flags.operations) {
    await untilQuiet(store.pids, store.postponesMs);
    await forBystanderKeys((n) => Promise.all([bystander.get(`cached-${n}`), bystander.put(`written-${n}`, 'value')]));
    const before = await cluster.metrics();
    const results = await runOnSlowDisk(driver, bystander, operation);
    const elections = (await cluster.metrics())(ELECTIONS) - before(ELECTIONS);
    const [load, gets, puts] = results.map(summarize);
    const latencies = [load.p99Ms, gets.p99Ms, puts.p99Ms];
    row(name, operation, nodes, load.perSecond, ...latencies, elections, showFailures(failuresOf(results)));
  }
  await Driver.stop([driver]);
}

function forBystanderKeys(each) {
  return inParallel(BYSTANDER_KEYS, (next) => next < BYSTANDER_KEYS, each);
}

/** Returns the results of the load, of the bystander's gets and of its puts. */
async function runOnSlowDisk(driver, bystander, operation) {
  const outstanding = Math.ceil(flags.outstanding / (operation === 'scan' ? CALLS_PER_SCAN : 1));
  let isRunning = true;
  const meanwhile = (call) => openLoop(BYSTANDER_RATE, () => isRunning, call);
  writeFileSync(switchFile, '');
  const results = await Promise.all([
    driver
      .run({ operation, keys, valueBytes, outstanding, ms: flags.seconds * 1000 })
      .finally(() => (isRunning = false)),
    meanwhile((n) => bystander.get(`cached-${n % BYSTANDER_KEYS}`)),
    meanwhile((n) => bystander.put(`written-${n % BYSTANDER_KEYS}`, 'value')),
  ]);
  rmSync(switchFile);
  return results;
}
