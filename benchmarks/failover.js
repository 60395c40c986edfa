/**
 * How soon a cluster forms, and how long writes wait when a leader fails. A write outage is the longest gap between two
 * acknowledged writes of any group, under a light load on every group.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { NODES_MAX } from '@kvorum/common';
import { Cluster } from './lib/cluster.js';
import { benchmark, numbers, positiveInteger } from './lib/flags.js';
import { closedLoop, keyOf, millisecondsOf, Pauses, until, withoutFailures } from './lib/load.js';
import { median } from './lib/statistics.js';
import { table } from './lib/table.js';

const FORMATION_MS_BOUND = 2000;
const OUTAGE_MS_BOUND = 1000;
const BALANCE_MS_BOUND = 10_000;
const WRITERS_PER_GROUP = 4;
/** Between two puts of a writer, so that the load leaves the servers some CPU time. */
const THINK_MS = 5;
/** A fault is over once every group has acknowledged this many more writes. */
const WRITES_PER_PHASE = 100;

const flags = benchmark(
  'failover',
  'Measures formation time and write outages, and fails if a median exceeds its bound.',
)
  .option('--nodes <list>', 'cluster sizes', numbers(3, NODES_MAX), [3])
  .option('--repetitions <n>', 'of each row', positiveInteger, 3)
  .parse()
  .opts();

const row = table(['Measure', 'Nodes', 'Median ms', 'Worst ms', 'Bound ms']);
const results = new Map();
for (const nodes of flags.nodes) {
  for (let repetition = 0; repetition < flags.repetitions; repetition += 1) await failServers(nodes);
  for (const [name, { times, boundMs }] of results) {
    row(name, nodes, Math.round(median(times)), Math.max(...times), boundMs);
    if (median(times) > boundMs) process.exitCode = 1;
  }
  results.clear();
}

function record(name, ms, boundMs = OUTAGE_MS_BOUND) {
  results.set(name, { times: [...(results.get(name)?.times ?? []), Math.round(ms)], boundMs });
}

async function failServers(nodes) {
  const cluster = await Cluster.plan({ nodes });
  await Promise.all(cluster.founders.slice(0, -1).map((index) => cluster.launch(index, '/livez')));
  const launch = (index) => cluster.launch(index, '/healthz').then(() => cluster.untilHealthy());
  record('Formation after the last start', await millisecondsOf(() => launch(nodes - 1)), FORMATION_MS_BOUND);
  const { layout } = await cluster.connect();
  const isAtHome = (led) =>
    layout.singleLeader === undefined ? Math.max(...led) - Math.min(...led) <= 1 : led[0] === layout.groups.length;
  const isBalanced = () => cluster.leaderships().then(isAtHome);
  const untilBalanced = () => until('balanced leadership', isBalanced, 100);
  await untilBalanced();
  await underLoad(cluster, async (outageOf) => {
    const leader = (await cluster.leaderships()).findLastIndex((led) => led > 0);
    const signal = (name) => cluster.processes[leader].kill(name);
    record('Write outage without a fault', await outageOf(() => undefined));
    record('Write outage after a leader is killed', await outageOf(() => cluster.kill(leader)));
    const restart = async () => {
      await launch(leader);
      record('Leadership is balanced after its restart', await millisecondsOf(untilBalanced), BALANCE_MS_BOUND);
    };
    record('Write outage while it restarts and leads again', await outageOf(restart));
    record('Write outage after a leader is paused (SIGSTOP)', await outageOf(() => signal('SIGSTOP')));
    record('Write outage while it resumes', await outageOf(() => signal('SIGCONT') && untilBalanced()));
    record('Write outage after a leader is stopped (SIGTERM)', await outageOf(() => cluster.kill(leader, 'SIGTERM')));
  });
}

/**
 * Calls `use(outageOf)` under load, and then stops the cluster. `outageOf(fault)` causes the fault and returns its
 * write outage.
 */
async function underLoad(cluster, use) {
  const client = await cluster.connect({ timeoutMs: 20_000 });
  // Each writer stays in one group, so that no group is without load while another one is unavailable.
  const keyOfGroup = new Map();
  for (let number = 0; keyOfGroup.size < client.layout.groups.length - 1; number += 1)
    keyOfGroup.set((await client.put(keyOf(number), 'value')).served.group, keyOf(number));
  const [keys, pauses] = [[...keyOfGroup.values()], new Pauses()];
  const writes = keys.map(() => 0);
  const write = async (writer) => {
    pauses.acknowledged(await client.put(keys[writer % keys.length], 'value'));
    writes[writer % keys.length] += 1;
    await delay(THINK_MS);
  };
  const outageOf = async (fault) => {
    const fromMs = performance.now();
    await fault();
    writes.fill(0);
    await until('writes in every group', async () => Math.min(...writes) >= WRITES_PER_PHASE);
    return pauses.longest(fromMs, performance.now());
  };
  let isRunning = true;
  const load = closedLoop(WRITERS_PER_GROUP * keys.length, () => isRunning, write);
  // The first phase warms up.
  await outageOf(() => undefined);
  await use(outageOf);
  isRunning = false;
  withoutFailures(await load);
  await cluster.stop();
}
