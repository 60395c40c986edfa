/**
 * Latency of writes against the number of servers: `npm run bench -- servers`. Clients write one value after the other, each to keys
 * of its own; each repetition is a row with its own numbers. Real servers are processes on this machine with their own disks'
 * syncs; `--simulated` has the same load on simulated time, where processors cost nothing: what is left is the protocol.
 *
 * A repetition ends early after `--seconds`, and its row says how many writes there were.
 */
import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { connect } from '@kvorum/client';
import { NODES_MAX, protocolNames } from '@kvorum/common';
import { positiveInteger } from '../simulations/dist/cli/flag-values.js';
import { names, numbers } from '../simulations/dist/lab/flags.js';
import { simulateWrites } from '../simulations/dist/lab/writes.js';
import { freePorts } from './free-ports.js';
import { lineChart } from './line-chart.js';
import { untilHealthy } from './stores/until-healthy.js';

const flags = new Command('bench:servers')
  .description('Measures how long writes take with more and more servers.')
  .option('--protocols <names>', 'with commas between them', names(protocolNames), ['raft', 'sequence-paxos'])
  .option('--nodes <list>', 'how many servers, one number after the other', numbers(1, NODES_MAX), [3, 5, 7, 9])
  .option('--clients <n>', 'each writes one value after the other', positiveInteger, 4)
  .option('--writes <n>', 'of each client', positiveInteger, 40_000)
  .option('--repetitions <n>', 'of each row', positiveInteger, 3)
  .option('--seconds <n>', 'end a repetition by then', positiveInteger, Infinity)
  .option('--warm-up <seconds>', 'of writes that do not count', positiveInteger, 5)
  .option('--simulated', 'on simulated time, in which processors cost nothing')
  .option('--json <file>', 'write the rows')
  .option('--chart <file>', 'write a picture, as SVG')
  .allowExcessArguments(false)
  .parse()
  .opts();

const KVORUM = fileURLToPath(new URL('../packages/kvorum/bin/kvorum.js', import.meta.url));
const { clients, writes, repetitions } = flags;
const value = new Uint8Array(100).fill(65);

const rows = [];
print(['protocol', 'servers', 'repetition', 'writes', 'mean µs', 'median µs', 'p99 µs', 'longest µs', 'a second']);
print(['---', '--:', '--:', '--:', '--:', '--:', '--:', '--:', '--:']);
// In turns, so that a machine whose speed drifts is as fast for one protocol as for the other.
for (let repetition = 1; repetition <= repetitions; repetition += 1) {
  for (const servers of flags.nodes) {
    for (const protocol of flags.protocols) {
      if (flags.simulated) {
        const latencies = simulateWrites({ protocol, nodes: servers, clients, writes, seed: repetition });
        add({ protocol, servers, repetition }, latencies, latencies.reduce((sum, ms) => sum + ms, 0) / clients);
      } else add({ protocol, servers, repetition }, ...(await measureServers(protocol, servers)));
    }
  }
}
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows, null, 1)}\n`);
if (flags.chart !== undefined) {
  const pointsOf = (protocol) =>
    rows.filter((row) => row.protocol === protocol).map(({ servers, meanUs }) => ({ x: servers, y: meanUs }));
  const lines = new Map(flags.protocols.map((protocol) => [protocol, pointsOf(protocol)]));
  await writeFile(flags.chart, lineChart({ x: 'servers', y: 'mean latency of a write, µs', lines }));
}

/** Returns how long each write took, and all of them, milliseconds. */
async function measureServers(protocol, nodes) {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-servers-'));
  const ports = await freePorts(nodes);
  const file = path.join(directory, 'cluster.json');
  const described = ports.map((port, place) => [place + 1, { source: `127.0.0.1:${port}` }]);
  await writeFile(file, JSON.stringify({ protocol, nodes: Object.fromEntries(described) }));
  const servers = ports.map((_, place) => {
    const args = ['lab', 'node', `${place + 1}`, file, '--data-dir', path.join(directory, `${place}`)];
    return spawn(process.execPath, [KVORUM, ...args, '--log-level', 'error'], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  });
  const connections = [];
  try {
    for (const port of ports) await untilHealthy(`http://127.0.0.1:${port}/healthz`);
    const servers = ports.map((port) => `127.0.0.1:${port}`);
    for (let i = 0; i < clients; i += 1) connections.push(await connect({ servers, timeoutMs: 30_000 }));
    await load(connections, Infinity, flags.warmUp);
    const startMs = performance.now();
    const latencies = await load(connections, writes, flags.seconds);
    return [latencies, performance.now() - startMs];
  } finally {
    for (const connection of connections) await connection.close();
    const ends = servers.map((server) => new Promise((resolve) => server.once('exit', resolve)));
    for (const server of servers) server.kill('SIGKILL');
    await Promise.all(ends);
    await rm(directory, { recursive: true, force: true });
  }
}

/** Returns how long each write took, milliseconds. */
async function load(connections, writesMax, seconds) {
  const latencies = [];
  const endMs = performance.now() + seconds * 1000;
  await Promise.all(
    connections.map(async (connection, client) => {
      for (let write = 0; write < writesMax && performance.now() < endMs; write += 1) {
        const startMs = performance.now();
        await connection.put(`client-${client}-${write % 1000}`, value);
        latencies.push(performance.now() - startMs);
      }
    }),
  );
  return latencies;
}

function add(what, latencies, tookMs) {
  latencies.sort((a, b) => a - b);
  const us = (ms) => Math.round(ms * 1000);
  const at = (share) => us(latencies[Math.floor((latencies.length - 1) * share)]);
  const row = {
    ...what,
    writes: latencies.length,
    meanUs: us(latencies.reduce((sum, ms) => sum + ms, 0) / latencies.length),
    medianUs: at(0.5),
    p99Us: at(0.99),
    longestUs: at(1),
    perSecond: Math.round((latencies.length / tookMs) * 1000),
  };
  rows.push(row);
  print(Object.values(row));
}

function print(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
