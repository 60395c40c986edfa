/**
 * The entry point of all benchmarks: `npm run bench -- [SUBCOMMAND] [FLAGS]`. Each runs in a process of its own.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';

/** A young generation so large that nothing is collected while allocations are counted. */
const COUNT_ALLOCATIONS = ['--expose-gc', '--min-semi-space-size=256', '--max-semi-space-size=256'];

/** Each benchmark is the file of its name. */
const benchmarks = {
  headline: 'independent clients, beside etcd (default)',
  compare: 'CPU time per operation against other checkouts, in lockstep',
  everyday: 'CPU time, latency, requests and fsyncs at light load, beside etcd',
  throughput: 'rate, latency and CPU time for any combination of loads',
  coordination: 'watches, locks, transactions, TTLs and leases, beside etcd',
  history: 'catching up from a full history, reading one key in it, and its disk space',
  indexes: 'look-ups in an index at two sizes, and writes with indexes, beside PostgreSQL',
  records: 'loading, counting, scanning, indexing and migrating many records, beside PostgreSQL',
  http: "puts and gets over HTTP with wrk, beside etcd's gateway",
  redis: 'SET and GET on the Redis port, beside the native client and Redis',
  queues: 'BullMQ and lone Redis commands, beside Redis and PostgreSQL',
  collections: 'unions, intersections, XACK and GEOSEARCH at two sizes',
  'large-transactions': 'requests of 128,000 keys on the Redis port, beside a client of other keys',
  micro: 'time and allocations of each stage of a put',
  soak: 'whether memory, descriptors, files and CPU time level off while clients and names churn',
  overload: 'errors, latency, elections and memory beside a misbehaving client',
  memory: 'peak memory within --memory, under greedy clients of every protocol, a backup and a move',
  failover: 'formation time, and write outages when a leader is killed, paused or stopped',
  start: 'restart time with much data',
  open: 'start time and idle memory of open(), beside a bare server',
  move: 'write pauses, bytes and memory while a node is added under load',
  split: 'the write pause, the rate of puts and memory while the partitions split under load',
  replace: 'time and latency while a node that lost its data is replaced under load',
  recovery: 'time and memory of backups, a partial restore, a salvage and a full restore',
  security: 'throughput with TLS and tokens against an open cluster',
  import: 'rate and memory of an import, beside pipelined puts',
  idle: 'frames of an idle node by cluster size, simulated',
  servers: 'write latency by number of servers and protocol',
  chart: "draws the README's chart from the tables of docs/benchmarks.md",
};

const usage = `Usage: npm run bench -- [SUBCOMMAND] [FLAGS]

${Object.entries(benchmarks)
  .map(([name, summary]) => `  ${name.padEnd(16)}${summary}`)
  .join('\n')}

Flags without a subcommand are those of "throughput". docs/benchmarks.md has the results and their commands.
`;

function main(args) {
  const [first = 'headline', ...rest] = args;
  if (first === '--help' || first === '-h') {
    process.stdout.write(usage);
    return 0;
  }
  const [name, ...flags] = first.startsWith('-') ? ['throughput', ...args] : [first, ...rest];
  if (!Object.hasOwn(benchmarks, name)) {
    process.stderr.write(`there is no benchmark "${name}"\n\n${usage}`);
    return 1;
  }
  const program = [...(name === 'micro' ? COUNT_ALLOCATIONS : []), path.join(import.meta.dirname, `${name}.js`)];
  return spawnSync(process.execPath, [...program, ...flags], { stdio: 'inherit' }).status ?? 1;
}

process.exitCode = main(process.argv.slice(2));
