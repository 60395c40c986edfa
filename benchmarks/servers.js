/**
 * Write latency by number of servers and protocol. Each client writes sequentially, to keys of its own, and each
 * repetition is a row. With `--simulated` the same load runs on simulated time, where CPU time is free, so that only
 * the protocol counts.
 */
import { writeFile } from 'node:fs/promises';
import { NODES_MAX, protocolNames } from '@kvorum/common';
import { simulateWrites } from '../simulations/dist/lab/writes.js';
import { writeChart } from './lib/chart.js';
import { Cluster } from './lib/cluster.js';
import { benchmark, names, numbers, outputFile, positiveInteger } from './lib/flags.js';
import { closedLoop, during, summarize, withoutFailures } from './lib/load.js';
import { alternate, mean, sum } from './lib/statistics.js';
import { table } from './lib/table.js';

const KEYS_PER_CLIENT = 1000;

const flags = benchmark('servers', 'Measures how long writes take with more and more servers.')
  .option('--protocols <names>', 'with commas between them', names(protocolNames), ['raft', 'sequence-paxos'])
  .option('--nodes <list>', 'numbers of servers', numbers(1, NODES_MAX), [3, 5, 7, 9])
  .option('--clients <n>', 'each has one write in flight', positiveInteger, 4)
  .option('--writes <n>', 'per client', positiveInteger, 40_000)
  .option('--repetitions <n>', 'of each row', positiveInteger, 3)
  .option('--seconds <n>', 'end a repetition early, after this time', positiveInteger, Infinity)
  .option('--warm-up <seconds>', 'of writes that do not count', positiveInteger, 5)
  .option('--simulated', 'on simulated time, in which CPU time is free')
  .option('--json <file>', 'write the rows', outputFile)
  .option('--chart <file>', 'write a picture, as SVG', outputFile)
  .parse()
  .opts();

const { clients, writes } = flags;
const value = new Uint8Array(100).fill(65);
const printRow = table(['Protocol', 'Servers', 'Repetition', 'Writes', 'Mean, p50, p99, longest µs', 'Writes/s']);
const sides = flags.nodes.flatMap((servers) => flags.protocols.map((protocol) => ({ protocol, servers })));
const rows = (await alternate(sides, flags.repetitions, measure)).flat();
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows, null, 1)}\n`);
const lines = {};
for (const { protocol, servers, meanUs } of rows) (lines[protocol] ??= []).push([servers, meanUs]);
if (flags.chart !== undefined) writeChart(flags.chart, { title: 'Mean write latency, µs', lines, axis: 'servers' });

async function measure(side, turn) {
  const result = flags.simulated ? simulate(side, turn + 1) : await onServers(side);
  const { perSecond, medianMs, p99Ms, longestMs } = summarize(result);
  const times = [mean(result.latencies), medianMs, p99Ms, longestMs];
  const [meanUs, medianUs, p99Us, longestUs] = times.map((ms) => Math.round(ms * 1000));
  const row = { ...side, repetition: turn + 1, writes: result.count, meanUs, medianUs, p99Us, longestUs, perSecond };
  printRow(side.protocol, side.servers, row.repetition, row.writes, [meanUs, medianUs, p99Us, longestUs], perSecond);
  return row;
}

function simulate({ protocol, servers }, seed) {
  const latencies = simulateWrites({ protocol, nodes: servers, clients, writes, seed });
  return { count: latencies.length, tookMs: sum(latencies) / clients, latencies };
}

async function onServers({ protocol, servers: nodes }) {
  const cluster = await Cluster.start({
    nodes,
    partitions: 1,
    flags: ['--protocol', protocol, '--replication', nodes],
  });
  const connections = await Promise.all(Array.from({ length: clients }, () => cluster.connect({ timeoutMs: 30_000 })));
  let started = 0;
  const put = (client) => connections[client].put(`client-${client}-${started++ % KEYS_PER_CLIENT}`, value);
  await closedLoop(clients, during(flags.warmUp * 1000), put);
  const [end, hasTime] = [started + clients * writes, during(flags.seconds * 1000)];
  const result = await closedLoop(clients, () => started < end && hasTime(), put);
  await cluster.stop();
  return withoutFailures(result);
}
