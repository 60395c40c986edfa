/**
 * How long the replacement of a node takes, and what clients notice. Three servers are filled. One is then killed,
 * loses its data, and is started with `--replace`, under an open loop of puts and gets. The replacement is over when
 * the new node is healthy and votes in every group.
 *
 * The history is off, and the load has small keys of its own or keeps the size of the values, so every run copies the
 * same amount.
 */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { during, fill, openLoop, randomKey, summarize } from './lib/load.js';
import { MIB, watchMemory } from './lib/processes.js';
import { showFailures, table } from './lib/table.js';

const REPLACED = 2;
const POLL_MS = 250;
const REBUILD_MS_MAX = 3_600_000;
const FILL_BYTES_IN_FLIGHT = 4 * MIB;
const LOAD_KEYS = 1000;

const flags = benchmark('replace', 'Replaces a node that has lost its data, under load.')
  .option('--megabytes <n>', 'size of all values', positiveInteger, 2000)
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 32_000)
  .option('--partitions <n>', "number of data groups (default: the servers')", positiveInteger)
  .option('--memory <n>', "each server's budget in MiB", positiveInteger, 1024)
  .option('--overwrite', 'let the load use the filled keys')
  .option('--restart', 'kill and restart the new node once it has half of the values')
  .option('--rate <n>', 'operations/s, half puts and half gets', positiveInteger, 200)
  .option('--seconds <n>', 'of the warm-up, and of the load before the node is lost', positiveInteger, 5)
  .parse()
  .opts();

const value = randomBytes(flags.valueBytes);
const loadValue = randomBytes(100);
const keys = Math.ceil((flags.megabytes * 1e6) / flags.valueBytes);
const commonFlags = ['--memory', `${flags.memory}MiB`];
const cluster = await Cluster.start({ partitions: flags.partitions, commonFlags });
const peakBytesBefore = watchMemory(cluster.pids);
const client = await cluster.connect({ timeoutMs: 30_000 });
await client.cluster.setHistory({ enabled: false });
await fill(client, {
  from: LOAD_KEYS,
  keys: LOAD_KEYS + keys,
  value,
  outstanding: Math.min(1000, Math.ceil(FILL_BYTES_IN_FLIGHT / value.length)),
});
const operate = (number) => {
  const key = randomKey(flags.overwrite ? LOAD_KEYS + keys : LOAD_KEYS);
  return number % 2 === 0 ? client.put(key, flags.overwrite ? value : loadValue) : client.get(key);
};
// The servers flush and compact what they were filled with.
await openLoop(flags.rate, during(flags.seconds * 1000), operate);
const before = await openLoop(flags.rate, during(flags.seconds * 1000), operate);

const { node, groups } = await cluster.status(REPLACED);
const filledPeakBytes = peakBytesBefore();
await cluster.kill(REPLACED);
rmSync(cluster.directoryOf(REPLACED), { recursive: true });
// The failover is no part of the measurement.
await openLoop(flags.rate, during(1000), operate);

let isRunning = true;
const startMs = performance.now();
const [{ receivedMb, peakBytes }, meanwhile] = await Promise.all([
  rebuild(node, groups.length).finally(() => (isRunning = false)),
  openLoop(flags.rate, () => isRunning, operate),
]);
const seconds = (performance.now() - startMs) / 1000;
const { medianMs, p99Ms, longestMs } = summarize(meanwhile);
const latencies = ['p99 before (ms)', 'p50, p99, longest meanwhile (ms)'];
const row = table(['Time (s)', 'Received (MB)', ...latencies, 'Failed', 'Peak RSS before, meanwhile (MiB)'], 0);
row(seconds, receivedMb, summarize(before).p99Ms, [medianMs, p99Ms, longestMs], showFailures(meanwhile.failures), [
  filledPeakBytes / MIB,
  peakBytes / MIB,
]);
await cluster.stop();

async function megabytesReceived() {
  const metric = await cluster.metrics([REPLACED]);
  return metric('snapshot_bytes_total{direction="received"}') / 1e6;
}

/** Starts the new node, and waits until it votes in every group. */
async function rebuild(node, groupCount) {
  const isRebuilt = async () => {
    await cluster.get(REPLACED, '/healthz');
    const { groups } = await cluster.status(REPLACED);
    return groups.filter(({ voting }) => voting).length === groupCount;
  };
  const launch = async () => {
    const launched = cluster.launch(REPLACED, '/livez', ['--replace', `n${node}`]);
    const stopWatching = watchMemory(cluster.pids);
    await launched;
    return stopWatching;
  };
  let stopWatching = await launch();
  let beforeRestart;
  const hasTime = during(REBUILD_MS_MAX);
  while (!(await isRebuilt().catch(() => false))) {
    if (!hasTime()) throw new Error('timed out waiting for the replacement');
    await delay(POLL_MS);
    const receivedMb = await megabytesReceived();
    if (flags.restart && beforeRestart === undefined && receivedMb > flags.megabytes / 2) {
      beforeRestart = { receivedMb, peakBytes: stopWatching() };
      await cluster.kill(REPLACED, 'SIGKILL');
      stopWatching = await launch();
    }
  }
  const receivedMb = (beforeRestart?.receivedMb ?? 0) + (await megabytesReceived());
  return { receivedMb, peakBytes: Math.max(beforeRestart?.peakBytes ?? 0, stopWatching()) };
}
