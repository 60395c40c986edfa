/** How long `kvorum client` takes as a whole process, against three servers. */
import { execFileSync } from 'node:child_process';
import { Cluster, programOf } from './lib/cluster.js';
import { benchmark } from './lib/flags.js';
import { millisecondsOf } from './lib/load.js';
import { median } from './lib/statistics.js';
import { table } from './lib/table.js';

benchmark('cli', 'Measures the run time of the command line.').parse();

const script = Array.from({ length: 5000 }, (_, line) => `put key-${line} value-${line}\n`).join('');
const cluster = await Cluster.start();
const client = [programOf(), 'client', '-s', cluster.addresses[0]];
const row = table(['Process', 'Median ms']);
await time('A script of 5,000 puts', 3, client, script);
await time('The same with `--parallel 100`', 5, [...client, '--parallel', '100'], script);
await time('`client get`', 15, [...client, 'get', 'key-1']);
await time('Node.js, doing nothing', 15, ['-e', '0']);
await cluster.stop();

async function time(name, times, args, input = '') {
  const tookMs = [];
  while (tookMs.length < times)
    tookMs.push(await millisecondsOf(() => execFileSync(process.execPath, args, { input })));
  row(name, median(tookMs));
}
