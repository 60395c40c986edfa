/**
 * The entry point of all benchmarks: `npm run bench -- [SUBCOMMAND] [FLAGS]`. Each runs in a process of its own.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** A young generation so large that nothing is collected while allocations are counted. */
const COUNT_ALLOCATIONS = ['--expose-gc', '--min-semi-space-size=256', '--max-semi-space-size=256'];

const benchmarks = new Map([
  ['headline', { file: 'headline.js', summary: 'independent clients, beside etcd and a WebSocket echo (default)' }],
  ['throughput', { file: 'bench.js', summary: 'rate, latency and CPU time for any combination of loads' }],
  ['compare', { file: 'compare.js', summary: 'this checkout against another built one, in alternating turns' }],
  ['coordination', { file: 'coordination.js', summary: 'watches, locks, transactions, TTLs and leases, beside etcd' }],
  ['http', { file: 'http.js', summary: "puts and gets over HTTP with wrk, beside etcd's gateway" }],
  ['micro', { file: 'micro.js', summary: 'time and allocations of each stage of a put', node: COUNT_ALLOCATIONS }],
  ['large', { file: 'large.js', summary: 'memory while much data is loaded, and gets over all of it' }],
  ['steady', { file: 'steady.js', summary: 'memory, disk and write amplification under sustained load' }],
  ['overload', { file: 'overload.js', summary: 'errors, elections and memory beside a misbehaving client' }],
  ['start', { file: 'start.js', summary: 'restart time with much data' }],
  ['catch-up', { file: 'catch-up.js', summary: 'latency while a server receives snapshots' }],
  ['move', { file: 'move.js', summary: 'write pauses, bytes and memory while a node is added under load' }],
  ['security', { file: 'security.js', summary: 'throughput with TLS and tokens against an open cluster' }],
  ['dashboard', { file: 'dashboard.js', summary: 'CPU time that one viewer of the dashboard costs a node' }],
  ['cli', { file: 'command-line.js', summary: 'run time of the command line' }],
  ['import', { file: 'import.js', summary: 'rate and memory of an import, beside pipelined puts' }],
  ['follower-reads', { file: 'follower-reads.js', summary: 'CPU time of reads at the leader and at followers' }],
  ['idle', { file: 'idle.js', summary: 'frames of an idle node by cluster size, simulated' }],
  ['servers', { file: 'servers.js', summary: 'write latency by number of servers and protocol' }],
]);

const usage = `Usage: npm run bench -- [SUBCOMMAND] [FLAGS]

${[...benchmarks].map(([name, { summary }]) => `  ${name.padEnd(16)}${summary}`).join('\n')}

Flags without a subcommand are those of "throughput". docs/benchmarks.md has the results and their commands.
`;

function main(args) {
  const [first = 'headline', ...rest] = args;
  if (first === '--help' || first === '-h') {
    process.stdout.write(usage);
    return 0;
  }
  const [name, ...flags] = first.startsWith('-') ? ['throughput', ...args] : [first, ...rest];
  const benchmark = benchmarks.get(name);
  if (benchmark === undefined) {
    process.stderr.write(`there is no benchmark "${name}"\n\n${usage}`);
    return 1;
  }
  const file = fileURLToPath(new URL(benchmark.file, import.meta.url));
  return spawnSync(process.execPath, [...(benchmark.node ?? []), file, ...flags], { stdio: 'inherit' }).status ?? 1;
}

process.exitCode = main(process.argv.slice(2));
