/**
 * The coordination loads through Kvorum's public client with its defaults: `node kvorum-load.js SERVER,SERVER`. See sides.js.
 * etcd-load.go does the same for etcd. Clients are kept between loads, and watches are opened before the clock starts.
 */
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { quantile } from '../driver.js';
import { inParallel } from './in-parallel.js';

const KEYS = 100_000;

const servers = process.argv[2].split(',');
const writer = await connect({ servers });
const clients = [];
const anyTag = () => `{${Math.floor(Math.random() * KEYS)}}`;

const loads = {
  watch,
  lock,
  put: (load) => write(load, (value) => writer.put(`${anyTag()}/a`, value)),
  transaction: (load) =>
    write(load, (value) => {
      const tag = anyTag();
      return writer.atomic().put(`${tag}/a`, value).put(`${tag}/b`, value).commit();
    }),
};

for await (const line of createInterface({ input: process.stdin })) {
  const load = JSON.parse(line);
  while (clients.length < (load.clients ?? 0)) clients.push(await connect({ servers }));
  process.stdout.write(`${JSON.stringify(await loads[load.kind](load))}\n`);
}
await Promise.all([writer, ...clients].map((client) => client.close()));

/** Every watcher must get every put. With a rate, puts start on schedule and each event is timed; otherwise they run flat out. */
async function watch({ watchers, clients: count, puts, outstanding, rate, valueBytes }) {
  const prefix = 'watched/';
  const watches = Array.from({ length: watchers }, (_, place) => clients[place % count].watch({ prefix }));
  await Promise.all(watches.map(({ ready }) => ready));
  const calledMs = new Float64Array(puts);
  const latencies = [];
  const put = (number) => {
    const value = new Uint8Array(valueBytes);
    new DataView(value.buffer).setUint32(0, number);
    calledMs[number] = performance.now();
    return writer.put(`${prefix}${number}`, value);
  };
  const consume = async (watch) => {
    const batches = watch.batches();
    for (let left = puts; left > 0;) {
      for (const event of (await batches.next()).value) {
        if (event.type === 'reset') throw new Error('a watcher fell too far behind; use fewer --puts');
        if (event.type !== 'put') continue;
        left -= 1;
        if (rate === undefined) continue;
        const number = new DataView(event.value.buffer, event.value.byteOffset).getUint32(0);
        latencies.push(performance.now() - calledMs[number]);
      }
    }
  };
  const startMs = performance.now();
  const writing = rate === undefined ? inParallel(outstanding, (next) => next < puts, put) : atRate(rate, puts, put);
  await Promise.all([writing, ...watches.map(consume)]);
  const perSecond = perSecondSince(startMs, watchers * puts);
  await Promise.all(watches.map((each) => each.close()));
  return { perSecond, p50Ms: quantile(latencies, 0.5), p99Ms: quantile(latencies, 0.99) };
}

async function atRate(rate, count, each) {
  const startMs = performance.now();
  const calls = [];
  for (let number = 0; number < count; number += 1) {
    const waitMs = startMs + (number * 1000) / rate - performance.now();
    if (waitMs > 0) await delay(waitMs);
    calls.push(each(number));
  }
  await Promise.all(calls);
}

/** A handover is an acquisition by another contender than the last holder. */
async function lock({ clients: count, ms }) {
  const startMs = performance.now();
  let holder;
  let handovers = 0;
  const contend = async (client) => {
    const mutex = client.mutex('contended');
    while (performance.now() < startMs + ms) {
      const held = await mutex.acquire();
      if (holder !== client) handovers += 1;
      holder = client;
      await held.release();
    }
  };
  await Promise.all(clients.slice(0, count).map(contend));
  return { perSecond: perSecondSince(startMs, handovers) };
}

async function write({ outstanding, ms, valueBytes }, once) {
  const value = new Uint8Array(valueBytes);
  const startMs = performance.now();
  const hasTime = () => performance.now() < startMs + ms;
  return { perSecond: perSecondSince(startMs, await inParallel(outstanding, hasTime, () => once(value))) };
}

function perSecondSince(startMs, count) {
  return (count / (performance.now() - startMs)) * 1000;
}
