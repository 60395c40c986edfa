/**
 * Kvorum as a store for a driver: the servers and the client library of one checkout, and the loads of watches and
 * locks.
 */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { defaultLimits, defaultTimings } from '@kvorum/common';
import { Cluster, THIS_CHECKOUT } from '../lib/cluster.js';
import { during, inParallel, millisecondsOf, openLoop } from '../lib/load.js';

const LOAD_PROCESS = path.join(import.meta.dirname, '../lib/load-process.js');
const WATCHED = 'watched/';

/** Takes the options of a cluster, the number of clients that will be `connected`, and their `timeoutMs`. */
export async function start({ connected = 1, timeoutMs, checkout, ...options } = {}) {
  const flags = connected > defaultLimits.clientConnectionsMax ? ['--connections-max', 2 * connected] : [];
  const cluster = await Cluster.start({ ...options, checkout, flags });
  return {
    cluster,
    pids: cluster.pids,
    clients: [clientOf({ ...cluster.access, timeoutMs }, checkout)],
    // A group flushes its state once it has been quiet for a whole interval.
    postponesMs: 2 * defaultTimings.flushIntervalMs,
    async counts() {
      const metric = await cluster.metrics();
      return { syncs: metric('log_sync_duration_seconds_count'), collectedMs: metric('gc_seconds_total') * 1000 };
    },
    stop: () => cluster.stop(),
  };
}

export function clientOf(access, checkout = THIS_CHECKOUT) {
  return { name: 'Kvorum', command: [process.execPath, LOAD_PROCESS, JSON.stringify({ access, checkout })] };
}

export async function connect({ access, checkout }) {
  const library = await import(pathToFileURL(path.join(checkout, 'packages/client/dist/index.js')).href);
  return library.connect(access);
}

export const loads = { watch, lock };

/**
 * The first client writes, and every watcher must get every put. With a rate, puts start on schedule and each event is
 * timed; otherwise they run in a closed loop. Watches are opened before the clock starts.
 */
async function watch([writer, ...clients], { watchers, puts, outstanding, rate, valueBytes }) {
  const watches = Array.from({ length: watchers }, (_, n) => clients[n % clients.length].watch({ prefix: WATCHED }));
  await Promise.all(watches.map(({ ready }) => ready));
  const calledMs = new Float64Array(puts);
  const latencies = [];
  const put = (number) => {
    const value = new Uint8Array(valueBytes);
    new DataView(value.buffer).setUint32(0, number);
    calledMs[number] = performance.now();
    return writer.put(`${WATCHED}${number}`, value);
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
  const hasMore = (next) => next < puts;
  const write = async () => {
    if (rate === undefined) await inParallel(outstanding, hasMore, put);
    else if ((await openLoop(rate, hasMore, put)).count < puts) throw new Error('a put failed; use a lower --rate');
  };
  const tookMs = await millisecondsOf(() => Promise.all([write(), ...watches.map(consume)]));
  await Promise.all(watches.map((each) => each.close()));
  return { count: watchers * puts, tookMs, latencies };
}

/** Counts handovers: acquisitions by another contender than the last holder. */
async function lock(clients, { ms }) {
  const hasTime = during(ms);
  let holder;
  let count = 0;
  const contend = async (client) => {
    const mutex = client.mutex('contended');
    while (hasTime()) {
      const held = await mutex.acquire();
      if (holder !== client) count += 1;
      holder = client;
      await held.release();
    }
  };
  const tookMs = await millisecondsOf(() => Promise.all(clients.map(contend)));
  return { count, tookMs };
}
