/**
 * How look-ups in an index scale with the size of a bucket, and what indexes add to a write. The sides of each row take
 * alternating turns, and every answer is checked.
 */
import assert from 'node:assert/strict';
import { Argument } from 'commander';
import { besidePostgres } from './indexes/beside-postgres.js';
import { email, team, TEAM_SIZE, userOf } from './indexes/users.js';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { inParallel, millisecondsOf } from './lib/load.js';
import { untilQuiet } from './lib/processes.js';
import { slowDownSyncs, slowSyncOption } from './lib/slow-syncs.js';
import { alternate, median, medians, ratios } from './lib/statistics.js';
import { print, showSpread, table } from './lib/table.js';

const SMALL = 1000;
const CALLS_PER_TURN = 100;
const FILLED_AT_ONCE = 1000;
/** A prime. Its multiples visit every record once, and seldom two neighbours in a row. */
const STRIDE = 7919;

const lookUps = {
  async get(users, number) {
    assert.equal((await users.index('email').get(userOf(number).email)).key, `${number}`);
  },
  async [`getAll, ${TEAM_SIZE} records`](users, number) {
    assert.equal((await users.index('team').getAll(userOf(number).team)).length, TEAM_SIZE);
  },
  async [`scan, limit ${TEAM_SIZE}`](users, number) {
    const records = [];
    for await (const record of users.index('team').scan({ from: userOf(number).team, limit: TEAM_SIZE }))
      records.push(record);
    assert.equal(records.length, TEAM_SIZE);
  },
};

const parts = { scaling, postgres: besidePostgres };
const PARTS = `
Parts:
  scaling   look-ups at two sizes, and writes with and without indexes
  postgres  writes and look-ups beside a replicated PostgreSQL, which must be installed`;

const command = benchmark('indexes', 'Measures look-ups in an index, and writes with indexes.')
  .addArgument(new Argument('[parts...]', 'default: all').choices(Object.keys(parts)))
  .option('--records <n>', 'of the large bucket in scaling', positiveInteger, 100_000)
  .option('--turns <n>', 'of each side, for each row', positiveInteger, 7)
  .option('--turn-ms <ms>', 'length of a turn in postgres', positiveInteger, 1200)
  .option('--warm-up <seconds>', 'of each store before a row of postgres', positiveInteger, 10)
  .addOption(slowSyncOption)
  .addHelpText('after', PARTS)
  .parse();
const flags = command.opts();

if (flags.slowSync) slowDownSyncs();
for (const name of command.args.length > 0 ? command.args : Object.keys(parts)) await parts[name](flags);

async function scaling({ records }) {
  // Each size has its own cluster, so that the small bucket is not part of a large tree.
  const clusters = await Promise.all([Cluster.start(), Cluster.start()]);
  const buckets = [await filled(clusters[0], SMALL), await filled(clusters[1], records)];
  await untilQuiet(clusters.flatMap(({ pids }) => pids));
  const row = table(['Look-up', `ms among ${SMALL}`, `ms among ${records}`, 'Large ÷ small (quartiles)']);
  for (const [name, lookUp] of Object.entries(lookUps)) row(name, ...(await compareSizes(buckets, lookUp)));
  await compareWrites(await clusters[0].connect());
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

async function filled(cluster, size) {
  const client = await cluster.connect({ timeoutMs: 60_000 });
  const plain = client.bucket('users');
  const hasMore = (number) => number < size;
  await inParallel(FILLED_AT_ONCE, hasMore, (number) => plain.put(`${number}`, userOf(number)));
  const users = client.bucket('users', { indexes: { email, team } });
  const ms = await millisecondsOf(() => users.reindex());
  print(`reindex() built two indexes of ${size} records in ${(ms / 1000).toFixed(1)} s`);
  return { users, size };
}

/** Returns the figures of a row. */
async function compareSizes(buckets, lookUp) {
  const sideOf = ({ users, size }) => {
    let number = 0;
    return () => {
      number = (number + STRIDE) % size;
      return lookUp(users, number);
    };
  };
  const results = await inTurns(buckets.map(sideOf));
  return [...results.map((turns) => medians(turns).ms), showSpread(ratios(results[1], results[0], 'ms'))];
}

async function compareWrites(client) {
  const kinds = { none: undefined, unique: { email }, 'unique and another': { email, team } };
  const sideOf = ([name, indexes]) => {
    const users = client.bucket(name, { indexes });
    let number = 0;
    return () => {
      number += 1;
      return users.put(`${number}`, userOf(number));
    };
  };
  const results = await inTurns(Object.entries(kinds).map(sideOf));
  const row = table(['Indexes', 'ms per put', 'Against none (quartiles)']);
  for (const [at, name] of Object.keys(kinds).entries())
    row(name, medians(results[at]).ms, showSpread(ratios(results[at], results[0], 'ms')));
}

/** Times each side's call, one at a time, after a turn that warms up. */
async function inTurns(calls) {
  const measure = async (call) => {
    const times = [];
    while (times.length < CALLS_PER_TURN) times.push(await millisecondsOf(call));
    return { ms: median(times) };
  };
  await alternate(calls, 1, measure);
  return alternate(calls, flags.turns, measure);
}
