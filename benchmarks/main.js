/**
 * The entry point of all benchmarks: `npm run bench -- [SUBCOMMAND] [FLAGS]`. Each runs in a process of its own.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';

/** A young generation so large that nothing is collected while allocations are counted. */
const COUNT_ALLOCATIONS = ['--expose-gc', '--min-semi-space-size=256', '--max-semi-space-size=256'];

/** Each benchmark is the file of its name. */
const benchmarks = {
  headline: 'independent clients, beside etcd and the limit of replication (default)',
  compare: 'CPU time per operation against other checkouts, in lockstep',
  lone: 'lone puts, lone gets and watch events, beside etcd and other checkouts',
  everyday: 'CPU time, latency, requests and fsyncs at light load, beside etcd and Redis',
  'half-core': 'backlog and locks of BullMQ, and a count, on servers that share half a core',
  scaling: 'the capacity of 3, 6 and 12 nodes, projected from the busiest node',
  throughput: 'rate, latency and CPU time for any combination of loads',
  coordination: 'watches, locks, transactions, TTLs and leases, beside etcd',
  contention: 'turns of transactions and MULTIs on the same keys, also when short of CPU',
  history: 'catching up from a full history, reading one key in it, and its disk space',
  indexes: 'look-ups in an index at two sizes, and the cost of a write with indexes',
  http: "puts and gets over HTTP with wrk, beside etcd's gateway",
  redis: 'SET and GET on the Redis port, beside the native client and Redis',
  queues: 'BullMQ and lone Redis commands, beside Redis and PostgreSQL',
  collections: 'unions, intersections, XACK and GEOSEARCH at two sizes, and the writes of idle consumers',
  'large-transactions': 'requests of 128,000 keys on the Redis port, beside a client of other keys',
  micro: 'time and allocations of each stage of a put',
  large: 'memory while much data is loaded, and gets over all of it',
  cold: "reads from a slow disk, and a bystander's latency meanwhile",
  steady: 'memory, disk and write amplification under sustained load',
  soak: 'whether memory, descriptors, files and CPU time level off while clients and names churn',
  overload: 'errors, latency, elections and memory beside a misbehaving client',
  memory: 'peak memory within --memory, under greedy clients of every protocol, a backup and a move',
  'memory-trials': 'the same in a restart, a catch-up and churn, and with many sessions, leases or snapshots',
  failover: 'formation time, and write outages when a leader is killed, paused, stopped or cut off',
  start: 'restart time with much data',
  open: 'start time and idle memory of open(), beside a bare server',
  'catch-up': 'latency while a server receives snapshots',
  move: 'write pauses, bytes and memory while a node is added under load',
  replace: 'time and latency while a node that lost its data is replaced under load',
  recovery: 'time and memory of backups, a partial restore, a salvage and a full restore',
  security: 'throughput with TLS and tokens against an open cluster',
  dashboard: 'CPU time of an idle node, with and without a viewer of the dashboard',
  cli: 'run time of the command line',
  import: 'rate and memory of an import, beside pipelined puts',
  'follower-reads': 'CPU time of reads at the leader and at followers',
  idle: 'frames of an idle node by cluster size, simulated',
  servers: 'write latency by number of servers and protocol',
  playground: 'size, load time and responsiveness of the playground',
  report: "responsiveness of the simulator's report page",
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
