/**
 * Whether servers stay within `--memory`. Greedy clients of all three protocols load three servers at once, while a
 * backup runs and a fourth server is added. The exit status is 1 if a server exceeded its budget, an acknowledged write
 * was lost, or a modest bystander saw an error.
 */
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster, ELECTIONS } from './lib/cluster.js';
import { benchmark, names, numbers, positiveInteger } from './lib/flags.js';
import { inParallel, millisecondsOf } from './lib/load.js';
import { MIB, startProcess, usageOf } from './lib/processes.js';
import { table } from './lib/table.js';
import { loads } from './memory/loads.js';
import { LARGE_KEYS, LARGE_VALUE_BYTES } from './overload/loads.js';

const SPARE = 3;
const PAUSE_MS = 20;
/** The timeout of the calls before and after the measurement. */
const SETUP_MS = 60_000;
const everyLoad = Object.keys(loads);

const flags = benchmark('memory', 'Measures the peak memory of servers under a mix of greedy clients.')
  .option('--budgets <list>', 'in MiB; one run for each', numbers(256, 65_536), [256, 512])
  .option('--loads <names>', everyLoad.join(', '), names(everyLoad), everyLoad)
  .option('--partitions <n>', "number of data groups, instead of the servers' default", positiveInteger)
  .option('--seconds <n>', 'how long the loads last', positiveInteger, 30)
  .option('--warm-up <n>', 'seconds of the loads before the bystander starts', positiveInteger, 20)
  .parse()
  .opts();

const bystanderHead = ["Bystander's calls", 'Errors', 'Longest ms', 'Lost writes'];
const row = table(['Budget MiB', 'Peak RSS MiB', ...bystanderHead, 'Elections', 'Completed by the loads']);
for (const budgetMib of flags.budgets) await measure(budgetMib);

async function measure(budgetMib) {
  const commonFlags = ['--memory', `${budgetMib}MiB`, '--redis-port', 0];
  const cluster = await Cluster.start({ partitions: flags.partitions, spares: 1, commonFlags });
  await cluster.launch(SPARE, '/livez');
  const client = await cluster.connect();
  await Promise.all(
    LARGE_KEYS.map((key) => client.put(key, new Uint8Array(LARGE_VALUE_BYTES).fill(65), { timeoutMs: SETUP_MS })),
  );
  // New servers spend a third of their CPU time compiling. The peak includes this period.
  const repeatable = flags.loads.filter((name) => name !== 'move');
  await runLoads(cluster, repeatable, flags.warmUp);
  const before = await cluster.metrics();
  let isRunning = true;
  const [completed, { acknowledged, latencies, errors }] = await Promise.all([
    runLoads(cluster, flags.loads, flags.seconds).finally(() => (isRunning = false)),
    runBystander(client, () => isRunning),
  ]);
  let lost = 0;
  const check = async (n) => void ((await client.get(acknowledged[n], { timeoutMs: SETUP_MS })) ?? (lost += 1));
  await inParallel(16, (n) => n < acknowledged.length, check);
  const elections = (await cluster.metrics())(ELECTIONS) - before(ELECTIONS);
  const peaksMib = cluster.pids.map((pid) => usageOf(pid).peakBytes / MIB);
  row(budgetMib, peaksMib, latencies.length, errors.length, Math.max(...latencies), lost, elections, completed);
  for (const error of new Set(errors)) process.stderr.write(`bystander: ${error}\n`);
  if (Math.max(...peaksMib) > budgetMib || errors.length + lost > 0) process.exitCode = 1;
  await cluster.stop();
}

async function runLoads(cluster, names, seconds) {
  const options = { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] };
  const child = startProcess(process.execPath, [path.join(import.meta.dirname, 'memory/loads.js')], options);
  // Real clients have machines of their own, and take no CPU time from the servers.
  setPriority(child.pid, constants.priority.PRIORITY_BELOW_NORMAL);
  const { redisPort } = await cluster.status(0);
  const target = { access: cluster.access, redisPort, spare: cluster.addresses[SPARE] };
  child.send({ names, target, seconds });
  return (await once(child, 'message'))[0];
}

/** Puts a new key and reads it, with the default timeout. */
async function runBystander(client, isRunning) {
  const [acknowledged, latencies, errors] = [[], [], []];
  const call = async (work) =>
    latencies.push(await millisecondsOf(() => work().catch((error) => errors.push(error.message))));
  for (let n = 0; isRunning(); n += 1, await delay(PAUSE_MS)) {
    const key = `modest-${n}`;
    await call(() => client.put(key, 'value').then(() => acknowledged.push(key)));
    await call(() => client.get(key));
  }
  return { acknowledged, latencies, errors };
}
