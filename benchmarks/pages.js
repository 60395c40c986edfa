/**
 * The walks over all keys, on a link with a long round trip: one partition of this checkout beside twelve partitions of
 * another. Each cluster has a client of its own checkout.
 *
 * Invariant: the two clusters take turns, so a change in the machine's speed affects both.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { PROXY_HOST, startProxies } from './failover/links.js';
import { Cluster, THIS_CHECKOUT } from './lib/cluster.js';
import { benchmark, builtCheckout, positiveInteger } from './lib/flags.js';
import { fill, keyOf } from './lib/load.js';
import { median } from './lib/statistics.js';
import { show, table } from './lib/table.js';
import { connect } from './stores/kvorum.js';

const RATIO_MAX = 1.25;
const prefix = keyOf('');

const flags = benchmark('pages', 'Times the walks over all keys on a long link, with one partition and with twelve.')
  .option('--against <checkout>', 'runs the twelve partitions', builtCheckout, THIS_CHECKOUT)
  .option('--keys <n>', 'number of keys', positiveInteger, 200_000)
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 200)
  .option('--round-trip-ms <n>', 'of every link, also between servers', positiveInteger, 20)
  .option('--nodes <n>', 'number of servers', positiveInteger, 1)
  .option('--repetitions <n>', 'of each measurement, with new clusters', positiveInteger, 3)
  .parse()
  .opts();

/** The operations run in this order. Each checks its result. */
const operations = {
  async backup(client) {
    let keys = 0;
    for await (const chunk of client.backup({ onProgress: (saved) => (keys = saved) })) assert.ok(chunk.length > 0);
    assert.equal(keys, flags.keys);
  },
  async count(client) {
    assert.equal(await client.count({ prefix }), flags.keys);
  },
  async "watch's state"(client) {
    let keys = 0;
    for await (const { type } of await client.watch({ prefix, start: 'state' })) {
      if (type === 'synced') break;
      if (type === 'put') keys += 1;
    }
    assert.equal(keys, flags.keys);
  },
  async 'prefix delete'(client) {
    assert.equal((await client.deletePrefix(prefix)).deleted, flags.keys);
  },
  async purge(client) {
    assert.deepEqual((await client.cluster.purgeHistory({ prefix, wait: true })).holders, []);
  },
};

const twelve = [];
const one = [];
for (let repetition = 0; repetition < flags.repetitions; repetition += 1) {
  twelve.push(await measure(flags.against, 12));
  one.push(await measure(THIS_CHECKOUT, 1));
}
const row = table(['Operation', 'Twelve partitions, s', 'One partition, s', 'Ratio', 'Goal']);
for (const name of Object.keys(operations)) {
  const [twelveSeconds, oneSeconds] = [twelve, one].map((runs) => median(runs.map((run) => run[name])));
  row(name, twelveSeconds, oneSeconds, oneSeconds / twelveSeconds, RATIO_MAX);
  if (oneSeconds > RATIO_MAX * twelveSeconds) process.exitCode = 1;
}

/** Returns the seconds of each operation on a new cluster. */
async function measure(checkout, partitions) {
  const cluster = await Cluster.plan({ nodes: flags.nodes, partitions, checkout, flags: ['--advertise', PROXY_HOST] });
  await startProxies(cluster.ports, () => false, flags.roundTripMs);
  await cluster.form();
  const servers = cluster.ports.map((port) => `${PROXY_HOST}:${port}`);
  const client = await connect({ access: { servers, timeoutMs: 30_000 }, checkout });
  await fill(client, { keys: flags.keys, value: randomBytes(flags.valueBytes) });
  const seconds = {};
  for (const [name, operation] of Object.entries(operations)) {
    const startMs = performance.now();
    await operation(client);
    seconds[name] = (performance.now() - startMs) / 1000;
    process.stderr.write(`${name} with --partitions ${partitions}: ${show(seconds[name])} s\n`);
  }
  await client.close();
  await cluster.stop();
  return seconds;
}
