/**
 * Writes and look-ups with a unique and a plain index, one call at a time, beside a replicated PostgreSQL that runs one
 * prepared statement per call.
 */
import assert from 'node:assert/strict';
import pg from 'pg';
import { Cluster } from '../lib/cluster.js';
import { closedLoop, during, summarize, withoutFailures } from '../lib/load.js';
import { startPostgres } from '../lib/postgres.js';
import { untilQuiet } from '../lib/processes.js';
import { alternate, medians, ratios } from '../lib/statistics.js';
import { showSpread, table } from '../lib/table.js';
import { email, team, userOf } from './users.js';

const SCHEMA = `
  create table users (id text primary key, email text unique, team integer, record json);
  create index on users (team)`;
const PUT = {
  name: 'put',
  text: 'insert into users values ($1, $2, $3, $4) on conflict (id) do update set email = $2, team = $3, record = $4',
};
const FIND = { name: 'find', text: 'select id, record from users where email = $1' };

/** The look-ups find the records that the puts have added. */
const loads = {
  async 'put of a new record'(store) {
    await store.put(`${store.records}`, userOf(store.records));
    store.records += 1;
  },
  async 'get in the unique index'(store) {
    const number = Math.floor(Math.random() * store.records);
    assert.equal(await store.keyByEmail(userOf(number).email), `${number}`);
  },
};

export async function besidePostgres({ turns, turnMs, warmUp }) {
  const stores = [await kvorumStore(), await postgresStore()];
  const row = table(['One call in flight', 'Kvorum ops/s', 'PostgreSQL ops/s', 'Kvorum ÷ PostgreSQL (quartiles)']);
  for (const [name, call] of Object.entries(loads)) {
    const measure = async (store, ms) => {
      await untilQuiet(stores.flatMap(({ pids }) => pids));
      return summarize(withoutFailures(await closedLoop(1, during(ms), () => call(store))));
    };
    for (const store of stores) await measure(store, warmUp * 1000);
    const results = await alternate(stores, turns, (store) => measure(store, turnMs));
    row(name, ...results.map((each) => medians(each).perSecond), showSpread(ratios(...results)));
  }
  await Promise.all(stores.map(({ stop }) => stop()));
}

async function kvorumStore() {
  const cluster = await Cluster.start();
  const users = (await cluster.connect()).bucket('users', { indexes: { email, team } });
  return {
    pids: cluster.pids,
    records: 0,
    put: (key, user) => users.put(key, user),
    keyByEmail: async (address) => (await users.index('email').get(address)).key,
    stop: () => cluster.stop(),
  };
}

async function postgresStore() {
  const { url, pids, stop } = await startPostgres();
  const client = new pg.Client(url);
  await client.connect();
  await client.query(SCHEMA);
  return {
    pids,
    records: 0,
    put: (key, user) => client.query({ ...PUT, values: [key, user.email, user.team, user] }),
    keyByEmail: async (address) => (await client.query({ ...FIND, values: [address] })).rows[0].id,
    stop: () => client.end().then(stop),
  };
}
