/**
 * How long the replacement of a node takes, and what clients notice. Three servers are filled. One is then killed,
 * loses its data, and is started with `--replace`, under an open loop of puts and gets. The replacement is over when
 * the new node is healthy and votes in every group. Each checkout gets a fresh cluster, one after the other.
 *
 * The history is off, and the load has small keys of its own or keeps the size of the values, so every checkout copies
 * the same amount.
 */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster, THIS_CHECKOUT } from './lib/cluster.js';
import { benchmark, builtCheckouts, positiveInteger } from './lib/flags.js';
import { during, fill, openLoop, randomKey, summarize } from './lib/load.js';
import { MIB, watchMemory } from './lib/processes.js';
import { showFailures, table } from './lib/table.js';

const REPLACED = 2;
const POLL_MS = 250;
const FILL_BYTES_IN_FLIGHT = 4 * MIB;
const LOAD_KEYS = 1000;

const flags = benchmark('replace', 'Replaces a node that has lost its data, under load.')
  .option('--megabytes <n>', 'size of all values', positiveInteger, 2000)
  .option('--value-bytes <n>', 'size of each value', positiveInteger, 32_000)
  .option('--partitions <n>', "number of data groups (default: the release's)", positiveInteger)
  .option('--memory <n>', "each server's budget in MiB", positiveInteger, 1024)
  .option('--overwrite', 'let the load use the filled keys')
  .option('--restart', 'kill and restart the new node once it has half of the values')
  .option('--rate <n>', 'operations/s, half puts and half gets', positiveInteger, 200)
  .option('--seconds <n>', 'of the warm-up, and of the load before the node is lost', positiveInteger, 5)
  .option(
    '--seconds-max <n>',
    'stop a longer replacement, and project its time from the bytes so far',
    positiveInteger,
    3600,
  )
  .option('--beside <checkout>', 'also measure this built checkout; may be repeated', builtCheckouts)
  .parse()
  .opts();

const value = randomBytes(flags.valueBytes);
const loadValue = randomBytes(100);
const keys = Math.ceil((flags.megabytes * 1e6) / flags.valueBytes);
const latencies = ['p99 before (ms)', 'p50, p99, longest meanwhile (ms)'];
const row = table([
  'Checkout',
  'Time (s)',
  'Received (MB)',
  ...latencies,
  'Failed',
  'Peak RSS before, meanwhile (MiB)',
]);
for (const checkout of [THIS_CHECKOUT, ...(flags.beside ?? [])]) await measure(checkout);

async function measure(checkout) {
  const commonFlags = ['--memory', `${flags.memory}MiB`];
  const cluster = await Cluster.start({ checkout, partitions: flags.partitions, commonFlags });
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
  rmSync(path.join(cluster.directory, `${REPLACED}`), { recursive: true });
  // The failover is no part of the measurement.
  await openLoop(flags.rate, during(1000), operate);

  let isRunning = true;
  const startMs = performance.now();
  const [{ isComplete, copyStartMs, receivedMb, peakBytes }, meanwhile] = await Promise.all([
    rebuild(cluster, checkout, node, groups.length).finally(() => (isRunning = false)),
    openLoop(flags.rate, () => isRunning, operate),
  ]);
  const seconds = (performance.now() - startMs) / 1000;
  const copySeconds = (performance.now() - copyStartMs) / 1000;
  const remainingSeconds = (copySeconds * Math.max(0, flags.megabytes - receivedMb)) / receivedMb;
  const { medianMs, p99Ms, longestMs } = summarize(meanwhile);
  row(
    checkout === THIS_CHECKOUT ? 'this' : path.basename(checkout),
    isComplete ? seconds : `${Math.round(seconds + remainingSeconds)} (projected)`,
    receivedMb,
    summarize(before).p99Ms,
    [medianMs, p99Ms, longestMs],
    showFailures(meanwhile.failures),
    [filledPeakBytes / MIB, peakBytes / MIB],
  );
  await cluster.stop();
}

async function megabytesReceived(cluster) {
  const metric = await cluster.metrics([REPLACED]);
  return metric('snapshot_bytes_total{direction="received"}') / 1e6;
}

/**
 * Starts the new node, and waits for up to `--seconds-max`. Also returns when the first bytes arrived, some seconds
 * after the node's start.
 */
async function rebuild(cluster, checkout, node, groupCount) {
  const isRebuilt = async () => {
    await cluster.get(REPLACED, '/healthz');
    const { groups } = await cluster.status(REPLACED);
    return groups.filter(({ voting }) => voting).length === groupCount;
  };
  const launch = async () => {
    const launched = cluster.launch(REPLACED, '/livez', checkout, ['--replace', `n${node}`]);
    const stopWatching = watchMemory(cluster.pids);
    await launched;
    return stopWatching;
  };
  let stopWatching = await launch();
  let beforeRestart;
  let copyStartMs;
  let isComplete = false;
  for (const hasTime = during(flags.secondsMax * 1000); hasTime() && !isComplete;) {
    await delay(POLL_MS);
    const receivedMb = await megabytesReceived(cluster);
    if (receivedMb > 0) copyStartMs ??= performance.now();
    if (flags.restart && beforeRestart === undefined && receivedMb > flags.megabytes / 2) {
      beforeRestart = { receivedMb, peakBytes: stopWatching() };
      await cluster.kill(REPLACED, 'SIGKILL');
      stopWatching = await launch();
    }
    isComplete = await isRebuilt().catch(() => false);
  }
  const receivedMb = (beforeRestart?.receivedMb ?? 0) + (await megabytesReceived(cluster));
  return { isComplete, copyStartMs, receivedMb, peakBytes: Math.max(beforeRestart?.peakBytes ?? 0, stopWatching()) };
}
