/**
 * Many keys whose TTLs end at the same moment. A watcher sees them expire while another client writes one put at a time. Lateness
 * counts from the earliest moment at which a key may expire, so it includes the latency of the key's put and of its event.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { quantile } from '../driver.js';
import { inParallel } from './in-parallel.js';
import { electionsOf } from './metrics.js';
import { printTable, show } from './report.js';

const PREFIX = 'expiring/';
const OUTSTANDING = 200;
/** The deadline leaves time to write this many keys per millisecond, and a margin. */
const KEYS_PER_MS = 8;
const MARGIN_MS = 2000;
const EXPIRY_MS_MAX = 60_000;

export async function expiry({ servers }, { keys }) {
  const [client, prober] = await Promise.all([connect({ servers }), connect({ servers })]);
  const value = new Uint8Array(100);
  const deadlineMs = performance.now() + keys / KEYS_PER_MS + MARGIN_MS;
  const leftMs = () => Math.ceil(deadlineMs - performance.now());
  await inParallel(
    OUTSTANDING,
    (next) => next < keys,
    (number) => {
      if (leftMs() < MARGIN_MS / 4) throw new Error('the keys could not be written before their deadline');
      return client.put(`${PREFIX}${number}`, value, { ttlMs: leftMs() });
    },
  );
  const watch = client.watch({ prefix: PREFIX, signal: AbortSignal.timeout(leftMs() + EXPIRY_MS_MAX) });
  await watch.ready;
  const electionsBefore = await electionsOf(servers);
  const lateness = [];
  const latencies = [];
  const observe = async () => {
    for await (const { type } of watch) {
      if (type === 'reset') throw new Error('the watcher fell too far behind; use fewer --keys');
      if (type === 'expired' && lateness.push(performance.now() - deadlineMs) === keys) return;
    }
    throw new Error(`only ${lateness.length} keys have expired`);
  };
  const probe = async () => {
    await inParallel(
      1,
      (next) => next < 100 && leftMs() > 0,
      (number) => prober.put(`probe/${number}`, value),
    );
    await delay(Math.max(0, leftMs()));
    do {
      const startMs = performance.now();
      await prober.put(`probe/${latencies.length}`, value);
      latencies.push(performance.now() - startMs);
    } while (lateness.length < keys);
  };
  await Promise.all([observe(), probe()]);
  const elections = (await electionsOf(servers)) - electionsBefore;
  await Promise.all([client.close(), prober.close()]);
  printTable(
    `${show(keys)} keys expire together`,
    ['store', 'elections', 'first late by ms', 'median', 'last', 'puts meanwhile', 'put p99 ms', 'slowest put'],
    [
      [
        'Kvorum',
        elections,
        ...[lateness[0], quantile(lateness, 0.5), lateness.at(-1)],
        ...[latencies.length, quantile(latencies, 0.99), Math.max(...latencies)],
      ],
    ],
  );
}
