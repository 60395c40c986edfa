/**
 * What one misbehaving client costs another: `npm run bench -- overload`. It starts three servers on loopback and runs each load in a
 * process of its own, while a bystander reads, writes and opens new connections. Linux only.
 *
 * The exit status is 1 if an operation failed, a node started an election, or a server used more memory than the goal.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Command } from 'commander';
import { connect } from '@kvorum/client';
import { positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { names } from '../simulations/dist/lab/flags.js';
import { quantile } from './driver.js';
import { startCluster } from './overload/cluster.js';
import { LARGE_KEYS, LARGE_VALUE_BYTES, loads } from './overload/loads.js';
import { stopServers, untilQuiet, usageOf } from './processes.js';

const MIB = 1024 * 1024;
const RSS_GOAL_MIB = 512;
/** A load that has not ended by then has failed. */
const LOAD_MS_MAX = 90_000;

const flags = new Command('npm run bench -- overload')
  .description('Measures what a misbehaving client costs another one, on three servers of this machine.')
  .option('--loads <names>', 'with commas between them', names(Object.keys(loads)), ['gets', 'unread', 'idle'])
  .option('--secured', 'with TLS and tokens')
  .option('--seconds <n>', 'how long the loads other than "gets" last', positiveInteger, 7)
  .option('--memory-cap <MiB>', 'kill a server that uses more', positiveInteger, 1024)
  .allowExcessArguments(false)
  .parse()
  .opts();

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-overload-'));
try {
  const cluster = await startCluster(directory, { secured: flags.secured, memoryCapBytes: flags.memoryCap * MIB });
  try {
    await run(cluster);
  } finally {
    await stopServers(cluster.processes);
  }
} finally {
  await rm(directory, { recursive: true, force: true });
}

async function run(cluster) {
  const client = await connect(cluster.access);
  try {
    for (const key of LARGE_KEYS) await client.put(key, new Uint8Array(LARGE_VALUE_BYTES).fill(65));
    // Until the values are flushed and leadership is balanced.
    await untilQuiet(cluster.pids, 2500);
    const bystander = ['bystander operations', 'errors', 'p99, longest ms'];
    print(['load', 'outcome', ...bystander, 'elections', 'longest turn ms', 'CPU s', 'peak RSS MiB']);
    print(['---', '---', '--:', '--:', '--:', '--:', '--:', '--:', '--:']);
    for (const name of flags.loads) await measure(name, cluster, client);
  } finally {
    await client.close();
  }
}

async function measure(name, cluster, client) {
  const cpuSeconds = () => cluster.pids.map(usageOf).reduce((sum, use) => sum + use.mainUs + use.othersUs, 0) / 1e6;
  const before = { cpu: cpuSeconds(), ...(await cluster.counts()) };
  cluster.resetPeakMemory();
  const bystander = startBystander(cluster, client);
  const outcome = await runLoad(name, cluster);
  const { latencies, errors } = await bystander.stop();
  const after = await cluster.counts();
  const elections = after.elections - before.elections;
  const peakMib = Math.round(cluster.peakMemoryBytes() / MIB);
  const longestTurnMs = after.turns.find(
    ({ count }, at) => count - before.turns[at].count === turnsBetween(before, after),
  );
  print([
    name,
    outcome.text,
    latencies.length,
    errors.length,
    [quantile(latencies, 0.99), Math.max(...latencies)].map(Math.round).join(', '),
    elections,
    `≤ ${longestTurnMs.boundMs}`,
    (cpuSeconds() - before.cpu).toFixed(1),
    peakMib,
  ]);
  for (const error of new Set(errors)) process.stderr.write(`bystander: ${error}\n`);
  if (outcome.failed || errors.length > 0 || elections > 0 || peakMib >= RSS_GOAL_MIB) process.exitCode = 1;
  await untilQuiet(cluster.pids);
}

function turnsBetween(before, after) {
  return after.turns.at(-1).count - before.turns.at(-1).count;
}

async function runLoad(name, { access }) {
  const child = fork(new URL('overload/load-process.js', import.meta.url), { timeout: LOAD_MS_MAX });
  let outcome = { text: 'the load did not finish', failed: true };
  child.on('message', (message) => (outcome = message));
  child.send({ name, access, seconds: flags.seconds });
  await once(child, 'close');
  return outcome;
}

/** Small puts and gets, a large get now and then, and new connections; all with the default timeout. */
function startBystander({ access }, client) {
  const latencies = [];
  const errors = [];
  let isStopped = false;
  const repeat = async (pauseMs, operation) => {
    for (let n = 0; !isStopped; n += 1) {
      const startMs = performance.now();
      await operation(n).catch((error) => errors.push(error.message));
      latencies.push(performance.now() - startMs);
      await delay(pauseMs);
    }
  };
  const loops = [
    repeat(10, (n) => client.put(`small-${n % 100}`, 'value')),
    repeat(10, (n) => client.get(`small-${n % 100}`)),
    repeat(250, (n) => client.get(LARGE_KEYS[n % LARGE_KEYS.length])),
    repeat(500, async (n) => {
      const fresh = await connect(access);
      await fresh.get(`small-${n % 100}`).finally(() => fresh.close());
    }),
  ];
  return {
    async stop() {
      isStopped = true;
      await Promise.all(loops);
      return { latencies, errors };
    },
  };
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
