/**
 * Load of a store, in a process of its own: `fork('load.js', [store, servers])`. Takes loads as messages, one at a time, and answers each with
 * what became of it. Closed loop: so many operations are outstanding all the time. Open loop: so many begin in a second, whatever became of
 * those before; how long one took is counted from when it should have begun, so that a store that stands still is not spared
 * (Gil Tene calls the other way coordinated omission).
 */
import { randomFillSync } from 'node:crypto';
import { performance, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';

const [store, servers] = process.argv.slice(2);
const { connect } = await import(URL.canParse(store) ? store : `./stores/${store}.js`);
const clients = [];
/** Of the operations of a mixed load. */
const READ_SHARE = 0.9;
const SCAN_KEYS = 100;
const FAILURE_PAUSE_MS = 1;
const FILLERS = 1000;
const CONNECTED_AT_ONCE = 50;
const INTRODUCING_PUTS = 50;
let turn = 0;

const operations = {
  put: (client, key, value) => client.put(key, value),
  get: (client, key) => client.get(key),
  mixed: (client, key, value) => (Math.random() < READ_SHARE ? client.get(key) : client.put(key, value)),
  cas: (client, key, value) => client.cas(key, value),
  scan: (client, key) => client.scan(key, SCAN_KEYS),
};

let collectedMs = 0;
new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) collectedMs += duration;
}).observe({ entryTypes: ['gc'] });

process.on('message', async (load) => {
  if (load === 'stop') {
    await Promise.all(clients.map((client) => client.close()));
    process.disconnect();
    return;
  }
  await haveConnected(load.connected);
  const [cpu, collected] = [process.cpuUsage(), collectedMs];
  const result = await (load.operation === 'fill'
    ? fill(load)
    : load.rate === undefined
      ? closedLoop(load)
      : openLoop(load));
  const { user, system } = process.cpuUsage(cpu);
  process.send({ ...result, cpuUs: user + system, collectedMs: collectedMs - collected });
});
await haveConnected(1);
process.send('ready');

/** So many clients, each of which has seen all servers. */
async function haveConnected(count = 1) {
  for (const client of clients.splice(count)) await client.close();
  while (clients.length < count) {
    const next = Math.min(CONNECTED_AT_ONCE, count - clients.length);
    clients.push(...(await Promise.all(Array.from({ length: next }, () => connect(JSON.parse(servers))))));
    if (count > 1) await Promise.all(clients.slice(-next).map(introduce));
  }
}

/** Writes to all servers and groups, so that connections and sessions are not made while it is measured. */
function introduce(client) {
  return Promise.all(
    Array.from({ length: INTRODUCING_PUTS }, (_, key) => client.put(`first-${key}`, Uint8Array.of(1))),
  );
}

/** One of them, by turns. */
function nextClient() {
  turn = (turn + 1) % clients.length;
  return clients[turn];
}

function randomValue(bytes) {
  return randomFillSync(new Uint8Array(bytes));
}

/** With `zipf` the n-th key is asked for 1/n times as often as the first. */
function chooser({ keys, zipf }) {
  return zipf ? () => `key-${Math.floor(keys ** Math.random()) - 1}` : () => `key-${Math.floor(Math.random() * keys)}`;
}

/** How long each operation took that succeeded, milliseconds, and how many failed, by their codes. */
class Results {
  latencies = [];
  failures = {};

  failed(error) {
    const code = error.code ?? error.message;
    this.failures[code] = (this.failures[code] ?? 0) + 1;
  }
}

/** Puts each key from `from` on once. */
async function fill({ from = 0, keys, valueBytes }) {
  const value = randomValue(valueBytes);
  let next = from;
  const loop = async () => {
    for (let key = next; key < keys; key = next) {
      next += 1;
      await clients[0].put(`key-${key}`, value);
    }
  };
  await Promise.all(Array.from({ length: FILLERS }, loop));
  return {};
}

async function closedLoop(load) {
  const [results, key, value] = [new Results(), chooser(load), randomValue(load.valueBytes)];
  const operation = operations[load.operation];
  const startMs = performance.now();
  const endMs = startMs + load.ms;
  const loop = async (_, caller) => {
    // With fewer callers than clients, they take turns so that every connection is used.
    const own = load.outstanding < clients.length ? undefined : clients[caller % clients.length];
    for (let now = performance.now(); now < endMs;) {
      try {
        await operation(own ?? nextClient(), key(), value);
        const done = performance.now();
        results.latencies.push(done - now);
        now = done;
      } catch (error) {
        results.failed(error);
        await delay(FAILURE_PAUSE_MS);
        now = performance.now();
      }
    }
  };
  await Promise.all(Array.from({ length: load.outstanding }, loop));
  return { ...results, tookMs: performance.now() - startMs };
}

async function openLoop(load) {
  const [results, key, value] = [new Results(), chooser(load), randomValue(load.valueBytes)];
  const operation = operations[load.operation];
  const startMs = performance.now();
  const endMs = startMs + load.ms;
  let ended = 0;
  const onFailure = (error) => {
    results.failed(error);
    ended += 1;
  };
  const begin = (dueMs) => {
    operation(nextClient(), key(), value).then(() => {
      results.latencies.push(performance.now() - dueMs);
      ended += 1;
    }, onFailure);
  };
  let begun = 0;
  for (let now = startMs; now < endMs; now = performance.now()) {
    for (const due = ((now - startMs) * load.rate) / 1000; begun < due; begun += 1)
      begin(startMs + (begun * 1000) / load.rate);
    // Not all the time: the servers need the processor, too.
    await delay(1);
  }
  // What is answered late counts, and so does the time until then.
  while (ended < begun) await delay(1);
  return { ...results, tookMs: performance.now() - startMs };
}
