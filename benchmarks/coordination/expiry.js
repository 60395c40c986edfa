/**
 * Many keys whose TTLs end at the same moment. A watcher sees them expire while another client writes one put at a
 * time. Lateness counts from the earliest moment at which a key may expire, so it includes the latency of the key's put
 * and of its event. As a control, the same client then writes for as long again, with nothing to expire. With `--idle`,
 * nobody writes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ELECTIONS } from '../lib/cluster.js';
import { closedLoop, during, inParallel, summarize } from '../lib/load.js';
import { untilQuiet } from '../lib/processes.js';
import { median } from '../lib/statistics.js';
import { show, showFailures, table } from '../lib/table.js';

const PREFIX = 'expiring/';
const OUTSTANDING = 1000;
/** The deadline leaves time to write this many keys per millisecond, and a margin. */
const KEYS_PER_MS = 2;
const MARGIN_MS = 2000;
const EXPIRY_MS_MAX = 60_000;

export async function expiry(cluster, { keys, idle }) {
  const [client, prober] = await Promise.all([cluster.connect(), cluster.connect()]);
  const value = new Uint8Array(100);
  const deadlineMs = performance.now() + keys / KEYS_PER_MS + MARGIN_MS;
  const leftMs = () => Math.ceil(deadlineMs - performance.now());
  const write = (number) => {
    if (leftMs() < MARGIN_MS / 4) throw new Error('the keys could not be written before their deadline');
    return client.put(`${PREFIX}${number}`, value, { ttlMs: leftMs() });
  };
  await inParallel(OUTSTANDING, (next) => next < keys, write);
  const watch = client.watch({ prefix: PREFIX, signal: AbortSignal.timeout(leftMs() + EXPIRY_MS_MAX) });
  await watch.ready;
  const before = await cluster.metrics();
  const lateness = [];
  const observe = async () => {
    for await (const { type } of watch) {
      if (type === 'reset') throw new Error('the watcher fell too far behind; use fewer --keys');
      if (type === 'expired' && lateness.push(performance.now() - deadlineMs) === keys) return;
    }
    throw new Error(`only ${lateness.length} keys have expired`);
  };
  let probes = 0;
  const put = () => prober.put(`probe/${probes++}`, value);
  const probe = async () => {
    await closedLoop(1, () => probes < 100 && leftMs() > 0, put);
    await delay(Math.max(0, leftMs()));
    return closedLoop(1, () => !idle && lateness.length < keys, put);
  };
  const [, puts] = await Promise.all([observe(), probe()]);
  const after = await cluster.metrics();
  await untilQuiet(cluster.pids);
  const control = await closedLoop(1, during(idle ? 0 : lateness.at(-1)), put);
  const afterControl = await cluster.metrics();
  const latencyOf = (run) => [summarize(run).p99Ms, summarize(run).longestMs];
  const row = table(['Expiry', 'Result']);
  row(`Lateness of ${show(keys)} keys: first, median, last (ms)`, [lateness[0], median(lateness), lateness.at(-1)]);
  row('Puts meanwhile: succeeded, failed', [puts.count, showFailures(puts.failures)]);
  row('Their latency: p99, longest (ms)', latencyOf(puts));
  row('Elections', after(ELECTIONS) - before(ELECTIONS));
  row('Control without expiry: p99, longest put (ms)', latencyOf(control));
  row('Elections in the control', afterControl(ELECTIONS) - after(ELECTIONS));
}
