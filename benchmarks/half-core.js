/** Three servers that share half a core: BullMQ at a rate that needs 70 % of that, and then a lone count. */
import { setTimeout as delay } from 'node:timers/promises';
import { openQueues } from './everyday/queues.js';
import { stores } from './everyday/stores.js';
import { createCpuQuota, ROOT_CGROUP } from './lib/cpu-quota.js';
import { benchmark, builtCheckout, positiveInteger } from './lib/flags.js';
import { fill, keyOf, paced, summarize, withoutFailures } from './lib/load.js';
import { meter, untilQuiet } from './lib/processes.js';
import { sum } from './lib/statistics.js';
import { showFailures, table } from './lib/table.js';

const CORES = 0.5;
const TARGET_PERCENT = 70;
const WARM_UP_RATE = 10;
const SAMPLES = 10;

const command = benchmark('half-core', 'Measures BullMQ and a count on servers that share half a core.')
  .option('--checkout <directory>', 'measure this built checkout instead', builtCheckout)
  .option('--tagged', 'give each queue a tag')
  .option('--warm-up <seconds>', 'before the calibration', positiveInteger, 40)
  .option('--turns <n>', 'of the calibration', positiveInteger, 5)
  .option('--turn-seconds <n>', 'the length of a turn', positiveInteger, 10)
  .option('--seconds <n>', 'of confined load; BullMQ needs 60 to find a stalled job', positiveInteger, 70)
  .option('--keys <n>', 'to count', positiveInteger, 60_000)
  .option('--cgroup <directory>', "the parent of the servers' cgroup", ROOT_CGROUP)
  .parse();
const flags = command.opts();

const quota = createQuota();
const store = await stores.kvorum(flags.checkout);
const queues = await openQueues(store.redisPort, { tagged: flags.tagged });
await paced(WARM_UP_RATE, flags.warmUp, queues.operation);
const calibratedRate = await calibrate();
quota.confine(store.pids);
await measureJobs(calibratedRate);
await queues.close();
await store.stop();
await measureCount();

function createQuota() {
  try {
    return createCpuQuota(flags.cgroup, CORES);
  } catch (error) {
    return command.error(`error: cannot set a CPU quota (${error.message}); run as root, or name a delegated --cgroup`);
  }
}

/** Returns the percentage of the quota that the servers use during the action. */
async function percentUsedBy(action) {
  const used = meter(store.pids);
  const startMs = performance.now();
  await action();
  const cpuMs = sum(used('cpuUs')) / 1000;
  return (100 * cpuMs) / (performance.now() - startMs) / CORES;
}

/** CPU time is not proportional to the rate, so each turn corrects the rate of the turn before. */
async function calibrate() {
  const row = table(['Unconfined jobs/s', 'CPU, % of half a core'], 0);
  let rate = WARM_UP_RATE;
  for (let turn = 0; turn < flags.turns; turn += 1) {
    const percent = await percentUsedBy(() => paced(rate, flags.turnSeconds, queues.operation).then(withoutFailures));
    row(rate, percent);
    rate *= TARGET_PERCENT / percent;
  }
  return rate;
}

async function measureJobs(rate) {
  // One job lasts for the whole run, so that its worker has to renew a lock.
  const longJob = queues.runJob(flags.seconds * 1000).then(
    () => 'completed',
    (error) => error.message,
  );
  const [result, longOutcome] = await Promise.all([paced(rate, flags.seconds, queues.operation), longJob, sample()]);
  const { medianMs, p99Ms, longestMs } = summarize(result);
  const row = table(['Confined jobs', 'Result']);
  row('Offered jobs/s', rate);
  row('p50, p99 and longest ms', [medianMs, p99Ms, longestMs]);
  row('Failed', showFailures(result.failures));
  row('The long job', longOutcome);
  row('Lost locks', queues.counts.lostLocks);
  row('Stalled jobs', queues.counts.stalled);
  row('Other errors of workers', queues.counts.otherErrors);
}

async function sample() {
  const row = table(['Confined s', 'Unfinished jobs', 'CPU, % of half a core', 'Throttled periods of 100 ms'], 0);
  for (let number = 1; number <= SAMPLES; number += 1) {
    const throttledBefore = quota.throttledPeriods();
    const percent = await percentUsedBy(() => delay((flags.seconds * 1000) / SAMPLES));
    const { added, completed } = queues.counts;
    row((number * flags.seconds) / SAMPLES, added - completed, percent, quota.throttledPeriods() - throttledBefore);
  }
}

/** The count has servers of its own, so that storing its keys does not disturb the calibration. */
async function measureCount() {
  const { client, pids, stop } = await stores.kvorum(flags.checkout);
  await fill(client, { keys: flags.keys, value: 'x'.repeat(100) });
  await untilQuiet(pids);
  quota.confine(pids);
  const row = table(['Keys', 'Result of a lone count', 'ms'], 0);
  const startMs = performance.now();
  const result = await client.count({ prefix: keyOf('') }).catch((error) => `${error.code}: ${error.message}`);
  row(flags.keys, result, performance.now() - startMs);
  await stop();
}
