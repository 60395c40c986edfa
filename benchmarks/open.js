/** How long `open` takes on an existing directory, beside a bare `kvorum server`, and the memory of its idle server. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'kvorum';
import { open } from 'kvorum/local';
import { programOf } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { freePorts, HOST, MIB, startProcess, stopProcesses, temporaryDirectory, usageOf } from './lib/processes.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';

const { turns, idleSeconds } = benchmark('open', 'Measures the start and the idle memory of open().')
  .option('--turns <n>', 'starts of each side', positiveInteger, 15)
  .option('--idle-seconds <n>', 'how long the servers idle before their memory is read', positiveInteger, 10)
  .parse()
  .opts();

const [port] = await freePorts(1);
const sides = [
  { name: '`kvorum server` and `connect`', start: startBare },
  { name: '`open`', start: (directory) => startOpened(directory, {}) },
  { name: '`open` with `redis`', start: (directory) => startOpened(directory, { redis: true }) },
].map((side) => ({ ...side, directory: temporaryDirectory() }));

// The first start creates the directory.
for (const side of sides) await measureStart(side);
const results = await alternate(sides, turns, measureStart);
const idle = await Promise.all(sides.map(measureIdle));

const row = table(['Start', 'Connected, ms', 'Ratio', 'First write, ms', 'Ratio', 'Idle RSS, MiB']);
for (const [index, { name }] of sides.entries()) {
  const { connectedMs, writtenMs } = medians(results[index]);
  const ratio = (figure) => (index === 0 ? '' : showSpread(ratios(results[index], results[0], figure)));
  row(name, connectedMs, ratio('connectedMs'), writtenMs, ratio('writtenMs'), idle[index]);
}

async function measureStart({ start, directory }) {
  const startMs = performance.now();
  const { client, stop } = await start(directory);
  const connectedMs = performance.now() - startMs;
  await client.put('key', 'value');
  const writtenMs = performance.now() - startMs;
  await stop();
  return { connectedMs, writtenMs };
}

async function measureIdle({ start, directory }) {
  const { client, stop } = await start(directory);
  await client.put('key', 'value');
  await delay(1000 * idleSeconds);
  const { pid } = JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8'));
  const { memoryBytes } = usageOf(pid);
  await stop();
  return memoryBytes / MIB;
}

async function startOpened(directory, options) {
  const client = await open(directory, options);
  return { client, stop: () => client.close() };
}

/** Connects as soon as the log says that the node has its cluster, so that no retry delays the client. */
async function startBare(directory) {
  const args = [programOf(), 'server', '-p', String(port), '--cluster-size', '1', '--data-dir', directory];
  // As for the server of `open`, no variable slows the start of Node.js.
  const server = startProcess(process.execPath, args, {
    env: { PATH: process.env.PATH },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  await new Promise((resolve) => {
    createInterface(server.stderr).on('line', (line) => {
      if (line.includes(' is formed')) resolve();
    });
  });
  const client = await connect(`${HOST}:${port}`);
  return { client, stop: () => client.close().then(() => stopProcesses([server], 'SIGTERM')) };
}
