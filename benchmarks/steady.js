/**
 * Whether three servers stay as they are at full speed: `npm run bench -- steady`. A row for each minute of puts to random keys: how many, how long
 * they took, what a server wrote and what processor time it used for one, in its main thread and in all others, and what memory and disk it takes.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { readdirSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '@kvorum/client';
import { LocalCluster } from '@kvorum/local';
import { usageOf } from './processes.js';

const { values: flags } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    outstanding: { type: 'string', default: '1000' },
    keys: { type: 'string', default: '1000000' },
    'value-bytes': { type: 'string', default: '100' },
  },
});

const value = new Uint8Array(Number(flags['value-bytes'])).fill(65);
const keys = Number(flags.keys);

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-steady-'));
const cluster = await LocalCluster.start(directory);
try {
  await cluster.ready();
  const pids = cluster.servers.map(({ pid }) => pid);
  const client = await connect({ servers: cluster.addresses, timeoutMs: 10_000 });
  print([
    'minute',
    'puts a second',
    'median, p99 ms',
    'bytes written',
    'processor: main, others µs',
    'memory MiB',
    'disk MiB',
  ]);
  print(['--:', '--:', '--:', '--:', '--:', '--:', '--:']);
  for (let minute = 1; minute <= Number(flags.minutes); minute += 1) {
    const before = pids.map(usageOf);
    const latencies = await put(client, 60_000);
    const after = pids.map(usageOf);
    const mean = (figure) =>
      after.reduce((sum, each, place) => sum + each[figure] - before[place][figure], 0) / 3 / latencies.length;
    latencies.sort((a, b) => a - b);
    const quantile = (part) => (latencies[Math.floor(latencies.length * part)] ?? 0).toFixed(1);
    print([
      minute,
      round(latencies.length / 60),
      `${quantile(0.5)}, ${quantile(0.99)}`,
      round(mean('writtenBytes')),
      `${mean('mainUs').toFixed(1)}, ${mean('othersUs').toFixed(1)}`,
      after.map(({ memoryBytes }) => round(memoryBytes / 2 ** 20)).join(', '),
      round(bytesIn(directory) / 3 / 2 ** 20),
    ]);
  }
  await client.close();
} finally {
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
}

async function put(client, ms) {
  const latencies = [];
  const endMs = performance.now() + ms;
  const loop = async () => {
    for (let now = performance.now(); now < endMs;) {
      await client.put(`key-${Math.floor(Math.random() * keys)}`, value);
      const done = performance.now();
      latencies.push(done - now);
      now = done;
    }
  };
  await Promise.all(Array.from({ length: Number(flags.outstanding) }, loop));
  return latencies;
}

/** What files take; one may be gone by the time it is looked at. */
function bytesIn(folder) {
  return readdirSync(folder, { recursive: true })
    .map((name) => statSync(path.join(folder, name), { throwIfNoEntry: false }))
    .reduce((sum, file) => sum + (file?.isFile() === true ? file.blocks * 512 : 0), 0);
}

function round(number) {
  return Math.round(number).toLocaleString('en');
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
