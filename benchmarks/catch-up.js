/**
 * What the return of a server that missed many writes costs the others. Three servers take puts at a fixed rate; one is
 * killed, misses `--missed-mib` of values, and is restarted. Prints the latencies in each phase, and the duration and
 * cost of the catch-up.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { during, fill, inParallel, keyOf, millisecondsOf, openLoop, randomKey, summarize, until } from './lib/load.js';
import { MIB, watchMemory } from './lib/processes.js';
import { showFailures, table } from './lib/table.js';

const OUTSTANDING = 200;
const POLL_MS = 200;
/** A replica that has applied all but this many entries has caught up. */
const LAG_MAX = 1000;
const [STAYING, RETURNING] = [[0, 1], 2];

const { missedMib, valueBytes, keys, rate, seconds } = benchmark('catch-up', 'Measures the return of a server.')
  .option('--missed-mib <n>', 'written while the server is down', positiveInteger, 150)
  .option('--value-bytes <n>', 'of each value', positiveInteger, 1024)
  .option('--keys <n>', 'different keys', positiveInteger, 100_000)
  .option('--rate <n>', 'puts/s while latencies are measured', positiveInteger, 1000)
  .option('--seconds <n>', 'of each phase before the return', positiveInteger, 10)
  .parse()
  .opts();

const value = new Uint8Array(valueBytes).fill(65);
const cluster = await Cluster.start();
const client = await cluster.connect({ timeoutMs: 30_000 });
await fill(client, { keys, value, outstanding: OUTSTANDING });
const printPhase = table(['Phase', 'Puts/s', 'p50 ms', 'p99 ms', 'Longest ms', 'Failed']);
await measure('All three servers run', during(seconds * 1000));
await cluster.kill(RETURNING);
const overwrite = (number) => client.put(keyOf(number % keys), value);
await inParallel(OUTSTANDING, (next) => next * valueBytes < missedMib * MIB, overwrite);
await measure('One is down', during(seconds * 1000));

const before = await cluster.metrics(STAYING);
const peakBytes = watchMemory(STAYING.map((index) => cluster.pids[index]));
let tookMs;
const catchUp = () => cluster.launch(RETURNING, '/readyz').then(() => until('the catch-up', isCaughtUp, POLL_MS));
await Promise.all([millisecondsOf(catchUp).then((ms) => (tookMs = ms)), measure('It catches up', () => !tookMs)]);
const [after, returned] = await Promise.all([cluster.metrics(STAYING), cluster.metrics([RETURNING])]);
const transfers = (result) => returned(`snapshot_transfers_total{result="${result}"}`);
const row = table(['Catch-up', 'Result']);
row('Duration (s)', tookMs / 1000);
row('Snapshots installed, aborted', [transfers('installed'), transfers('given-up')]);
row('Snapshots received (MiB)', returned('snapshot_bytes_total{direction="received"}') / MIB);
row('Leader changes that the others saw', after('leader_changes_total') - before('leader_changes_total'));
row('Peak RSS of the others (MiB)', peakBytes() / MIB);
await cluster.stop();

async function measure(phase, hasMore) {
  const result = await openLoop(rate, hasMore, () => client.put(randomKey(keys), value));
  const { perSecond, medianMs, p99Ms, longestMs } = summarize(result);
  printPhase(phase, perSecond, medianMs, p99Ms, longestMs, showFailures(result.failures));
}

async function isCaughtUp() {
  const [returned, ...others] = await Promise.all([RETURNING, ...STAYING].map((index) => cluster.status(index)));
  const replicas = others.flatMap(({ groups }) => groups);
  return returned.groups.every(({ group, appliedIndex }) =>
    replicas.every((other) => other.group !== group || other.appliedIndex - appliedIndex < LAG_MAX),
  );
}
