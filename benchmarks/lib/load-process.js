/**
 * The load process in Node.js: `node load-process.js TARGET`; see driver.js. Clients are kept between loads.
 * stores/etcd-load.go offers the compared loads through etcd's own client.
 */
import { randomFillSync } from 'node:crypto';
import { createInterface } from 'node:readline';
import { connect, loads } from '../stores/kvorum.js';
import { closedLoop, during, fill, keyOf, openLoop, randomKey } from './load.js';

/** Of the operations of a mixed load. */
const READ_SHARE = 0.9;
const SCAN_KEYS = 100;
const CONNECTED_AT_ONCE = 50;
const INTRODUCING_PUTS = 50;

const target = JSON.parse(process.argv[2]);
const clients = [];

const operations = {
  put: (client, key, value) => client.put(key, value),
  get: (client, key) => client.get(key),
  mixed: (client, key, value) => (Math.random() < READ_SHARE ? client.get(key) : client.put(key, value)),
  cas: (client, key, value) => client.cas(key, { expected: value }, value),
  transaction: (client, key, value) => client.atomic().put(`{${key}}/a`, value).put(`{${key}}/b`, value).commit(),
  spanning: (client, key, value, nextKey) =>
    client.atomic().put(`${key}/a`, value).put(`${nextKey()}/b`, value).commit(),
  transfer: (client, key, value, nextKey) =>
    client.transaction(async (tx) => {
      const keys = [key, keyOtherThan(key, nextKey)];
      await Promise.all(keys.map((each) => tx.get(each)));
      for (const each of keys) tx.put(each, value);
    }),
  async scan(client, from) {
    for await (const entry of client.scan({ from, limit: SCAN_KEYS })) void entry;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const load = JSON.parse(line);
  await resizeClients(load.connected ?? 1);
  const before = process.cpuUsage();
  const result = await (loads[load.operation] ?? run)(clients, load);
  const { user, system } = process.cpuUsage(before);
  process.stdout.write(`${JSON.stringify({ ...result, cpuUs: user + system })}\n`);
}
process.exit();

async function run(clients, { operation: name, from, keys, zipf, valueBytes, outstanding, rate, ms, calls }) {
  const value = randomFillSync(new Uint8Array(valueBytes));
  if (name === 'fill') return { count: await fill(clients[0], { from, keys, value }) };
  const operation = operations[name];
  // With `zipf`, the n-th key is chosen 1/n times as often as the first.
  const key = zipf ? () => keyOf(Math.floor(keys ** Math.random()) - 1) : () => randomKey(keys);
  const call = (number) => operation(clients[number % clients.length], key(), value, key);
  if (rate !== undefined) return openLoop(rate, during(ms), call);
  if (calls !== undefined) {
    const each = async (_, caller) => {
      for (let made = 0; made < calls; made += 1) await call(caller);
    };
    await Promise.all(Array.from({ length: outstanding }, each));
    return { count: outstanding * calls };
  }
  // Fewer callers than clients use the clients in turn, so that every connection is used.
  let next = 0;
  return closedLoop(outstanding, during(ms), outstanding < clients.length ? () => call(next++) : call);
}

function keyOtherThan(key, nextKey) {
  const other = nextKey();
  return other === key ? keyOtherThan(key, nextKey) : other;
}

async function resizeClients(count) {
  for (const client of clients.splice(count)) await client.close();
  while (clients.length < count) {
    const length = Math.min(CONNECTED_AT_ONCE, count - clients.length);
    clients.push(...(await Promise.all(Array.from({ length }, () => connect(target)))));
    if (count > 1) await Promise.all(clients.slice(-length).map(introduce));
  }
}

/** Writes to all servers and groups, so that no connection or session is opened during a measurement. */
function introduce(client) {
  const put = (_, key) => client.put(`first-${key}`, Uint8Array.of(1));
  return Promise.all(Array.from({ length: INTRODUCING_PUTS }, put));
}
