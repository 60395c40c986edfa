/**
 * The bulk work on a bucket with four indexes, beside a replicated PostgreSQL. Every answer is checked.
 * From `filter` on, PostgreSQL computes in its server what Kvorum computes in the client.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { open } from 'kvorum/local';
import pg from 'pg';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { inParallel, millisecondsOf } from './lib/load.js';
import { startPostgres } from './lib/postgres.js';
import { MIB, temporaryDirectory, untilQuiet, watchMemory } from './lib/processes.js';
import { alternate, medians } from './lib/statistics.js';
import { table } from './lib/table.js';

const LOADED_AT_ONCE = 100;
const HOT_UPDATES = 200;
const TIMEOUT_MS = 120_000;
const SCHEMA = `
  create table orders (id text primary key, buyer text, show text, status text, total int, at int);
  create index on orders (at);
  create index on orders (status, at);
  create index on orders (buyer, at);
  create index on orders (show, at);
  create table hot (n int);
  insert into hot values (0)`;

const flags = benchmark('records', 'Measures bulk work on records with indexes, beside PostgreSQL.')
  .option('--records <n>', 'of the bucket', positiveInteger, 50_000)
  .option('--partitions <n>', 'of the cluster', positiveInteger)
  .option('--open', 'use the single server of open() instead of a cluster')
  .parse()
  .opts();

const ids = Array.from({ length: flags.records }, () => randomUUID());
const orderOf = (at) => ({
  buyer: `u${at % 1000}`,
  show: `s${at % 20}`,
  status: at % 2 === 1 ? 'paid' : 'pending',
  total: at % 300,
  at,
});
const countWhere = (matches) => ids.filter((_, at) => matches(orderOf(at))).length;
const isRare = ({ total, at }) => total === 1 && at % 7 === 0;
const paid = countWhere(({ status }) => status === 'paid');
const indexes = {
  at: { key: (order) => order.at },
  status: { key: (order) => [order.status, order.at] },
  buyer: { key: (order) => [order.buyer, order.at] },
  show: { key: (order) => [order.show, order.at] },
};

const { client, pids, stop } = await (flags.open ? startOpened() : startCluster());
const orders = client.bucket('orders', { indexes });
const wider = client.bucket('orders', { indexes: { ...indexes, total: { key: (order) => order.total } } });
const postgres = await startPostgres();
const pool = new pg.Pool({ connectionString: postgres.url, max: 16 });
await pool.query(SCHEMA);
/** Runs a prepared statement. */
const sql = (name, text, values) => pool.query({ name, text, values });
const rowCount = async (...statement) => (await sql(...statement)).rowCount;
const repeat = (outstanding, calls, call) => inParallel(outstanding, (number) => number < calls, call);

/** Each side resolves to `expected`. */
const rows = {
  load: {
    expected: ids.length,
    kvorum: () => repeat(LOADED_AT_ONCE, ids.length, (at) => orders.put(ids[at], orderOf(at))),
    postgres: () =>
      repeat(LOADED_AT_ONCE, ids.length, (at) =>
        sql('load', 'insert into orders values ($1, $2, $3, $4, $5, $6)', [ids[at], ...Object.values(orderOf(at))]),
      ),
    after: () => pool.query('vacuum analyze orders'),
  },
  page: {
    turns: 500,
    expected: Math.min(20, paid),
    kvorum: async () =>
      (await orders.index('status').page({ prefix: ['paid'], reverse: true, limit: 20 })).records.length,
    postgres: () => rowCount('page', "select * from orders where status = 'paid' order by at desc limit 20"),
  },
  count: {
    turns: 5,
    expected: paid,
    kvorum: () => orders.index('status').count({ prefix: ['paid'] }),
    postgres: async () => (await sql('count', "select count(*)::int from orders where status = 'paid'")).rows[0].count,
  },
  scan: {
    turns: 5,
    expected: paid,
    async kvorum() {
      let found = 0;
      for await (const { value } of orders.index('status').scan({ prefix: ['paid'] }))
        if (value.status === 'paid') found += 1;
      return found;
    },
    postgres: () => rowCount('scan', "select * from orders where status = 'paid' order by at"),
  },
  filter: {
    turns: 9,
    expected: countWhere((order) => order.show === 's1' && isRare(order)),
    async kvorum() {
      let found = 0;
      let page;
      do {
        page = await orders.index('show').page({ prefix: ['s1'], limit: 50, cursor: page?.cursor, filter: isRare });
        found += page.records.length;
      } while (page.cursor !== undefined);
      return found;
    },
    postgres: () =>
      rowCount('filter', "select * from orders where show = 's1' and total = 1 and at % 7 = 0 order by at"),
  },
  'hot-update': {
    turns: 5,
    expected: HOT_UPDATES,
    kvorum: () => repeat(HOT_UPDATES, HOT_UPDATES, () => client.bucket('hot').update('a', (n = 0) => n + 1)),
    postgres: () => repeat(HOT_UPDATES, HOT_UPDATES, () => sql('hot', 'update hot set n = n + 1')),
  },
  'add-index': {
    expected: ids.length,
    kvorum: async () => (await wider.reindex()).written,
    postgres: () => pool.query('create index concurrently on orders (total)').then(() => ids.length),
  },
  backfill: {
    expected: ids.length,
    kvorum: async () => (await wider.migrate({ cents: (order) => ({ ...order, cents: order.total * 100 }) })).changed,
    async postgres() {
      await pool.query('alter table orders add cents int');
      return rowCount('backfill', 'update orders set cents = total * 100');
    },
  },
};

const printRow = table(['Work', 'Kvorum ms', 'PostgreSQL ms', 'Speed in % of PostgreSQL', 'Client MiB', 'Server MiB']);
for (const [name, row] of Object.entries(rows)) {
  await untilQuiet([...pids, ...postgres.pids]);
  const peaks = [watchMemory([process.pid]), watchMemory(pids)];
  const measure = async (side) => ({ ms: await millisecondsOf(async () => assert.equal(await side(), row.expected)) });
  const results = await alternate([row.kvorum, row.postgres], row.turns ?? 1, measure);
  const [ours, theirs] = results.map((turns) => medians(turns).ms);
  printRow(name, ours, theirs, (100 * theirs) / ours, ...peaks.map((peakBytes) => peakBytes() / MIB));
  await row.after?.();
}
await Promise.all([stop(), pool.end().then(postgres.stop)]);

async function startCluster() {
  const cluster = await Cluster.start({ partitions: flags.partitions });
  return { client: await cluster.connect({ timeoutMs: TIMEOUT_MS }), pids: cluster.pids, stop: () => cluster.stop() };
}

async function startOpened() {
  const directory = temporaryDirectory();
  const opened = await open(directory, { timeoutMs: TIMEOUT_MS });
  const { pid } = JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8'));
  return { client: opened, pids: [pid], stop: () => opened.close() };
}
