/**
 * Watches, locks, transactions, TTLs and leases: `npm run bench -- coordination [PART...] [FLAGS]`. Three servers of each store run
 * on this machine with their defaults, so both acknowledge a write once a quorum has synced it.
 */
import { rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { latency, lock, transaction, watch } from './coordination/comparisons.js';
import { expiry } from './coordination/expiry.js';
import { leases } from './coordination/leases.js';
import { startEtcd, startKvorum } from './coordination/sides.js';

/** In the order in which they run: `leases` kills a server. */
const parts = {
  watch: { run: watch, compares: true, summary: 'events/s to many watchers of one prefix' },
  latency: { run: latency, compares: true, summary: 'time from a put to its event, with one watcher and with many' },
  lock: { run: lock, compares: true, summary: 'handovers/s of one mutex' },
  transaction: { run: transaction, compares: true, summary: 'two-key transactions against puts' },
  expiry: { run: expiry, compares: false, summary: 'elections, lateness and put latency while keys expire together' },
  leases: { run: leases, compares: false, summary: 'leases that are lost when a leader is killed' },
};

const numbers = {
  turns: [5, 'measurements of each store, which alternate, after one to warm up'],
  'turn-ms': [2000, 'length of a turn, except in watch'],
  partitions: [12, "partitions of Kvorum's cluster"],
  watchers: [1000, 'watchers of the prefix'],
  clients: [10, 'clients over which the watchers are spread'],
  puts: [500, 'puts of a turn in watch'],
  rate: [50, 'puts/s in latency with many watchers; one watcher gets ten times as many'],
  outstanding: [100, 'writes in flight in watch and transaction'],
  contenders: [5, 'contenders for the mutex, each with a client of its own'],
  keys: [100_000, 'keys that expire together'],
  leases: [10_000, 'leases, each with one key'],
  'lease-ttl-ms': [10_000, 'TTL of these leases'],
};

const usage = `Usage: npm run bench -- coordination [PART...] [FLAGS]

Parts (default: all):
${Object.entries(parts)
  .map(([name, { summary }]) => `  ${name.padEnd(18)}${summary}`)
  .join('\n')}

Flags:
  ${'--without-etcd'.padEnd(18)}measure only Kvorum; etcd needs its server, Go and its Go sources
${Object.entries(numbers)
  .map(([name, [value, help]]) => `  ${`--${name} N`.padEnd(18)}${help} (${value})`)
  .join('\n')}
`;

function fail(message) {
  process.stderr.write(`error: ${message}\n\n${usage}`);
  process.exit(1);
}

function readArguments() {
  const options = { help: { type: 'boolean', short: 'h' }, 'without-etcd': { type: 'boolean' } };
  for (const [name, [value]] of Object.entries(numbers)) options[name] = { type: 'string', default: `${value}` };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return fail(error.message);
  }
}

const { values: flags, positionals } = readArguments();
if (flags.help) {
  process.stdout.write(usage);
  process.exit(0);
}
for (const name of positionals) if (!Object.hasOwn(parts, name)) fail(`there is no part "${name}"`);
for (const name of Object.keys(numbers)) {
  if (!/^[1-9]\d*$/.test(flags[name])) fail(`--${name} must be a whole number above 0`);
  flags[name] = Number(flags[name]);
}
const chosen = Object.entries(parts).filter(([name]) => positionals.length === 0 || positionals.includes(name));

const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-coordination-'));
process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

const kvorum = await startKvorum(directory, flags.partitions);
const comparing = chosen.filter(([, { compares }]) => compares);
const stores = comparing.length === 0 || flags['without-etcd'] ? [kvorum] : [kvorum, await startEtcd(directory)];
for (const [, { run }] of comparing) await run(stores, flags);
for (const store of stores.slice(1)) await store.stop();
for (const [, { run, compares }] of chosen) if (!compares) await run(kvorum, flags);
await kvorum.stop();
