/**
 * The latency of a transaction over two partitions against that of a put, with one call in flight. Without a pause
 * between calls, a transaction also competes with the second phase of the one before.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import { during, millisecondsOf, randomKey } from '../lib/load.js';
import { alternate, median, medians, ratios } from '../lib/statistics.js';
import { showSpread, table } from '../lib/table.js';

const VALUE = new Uint8Array(100);
const pausesMs = { 'Idle: 5 ms between calls': 5, 'Back to back': 0 };

export async function spanning(cluster, { keys, turns, turnMs }) {
  const client = await cluster.connect();
  const groupOf = (key) => groupOfKey(client.layout, encodeUtf8(key));
  const calls = [(a) => client.put(a, VALUE), (a, b) => client.atomic().put(a, VALUE).put(b, VALUE).commit()];
  const row = table(['One call in flight', 'Put, p50 ms', 'Two partitions, p50 ms', 'Ratio (quartiles)']);
  for (const [name, pauseMs] of Object.entries(pausesMs)) {
    const measure = async (call) => {
      const latencies = [];
      for (const hasTime = during(turnMs); hasTime();) {
        const [a, b] = [randomKey(keys), randomKey(keys)];
        if (groupOf(a) === groupOf(b)) continue;
        latencies.push(await millisecondsOf(() => call(a, b)));
        if (pauseMs > 0) await delay(pauseMs);
      }
      return { medianMs: median(latencies) };
    };
    await alternate(calls, 1, measure);
    const [puts, transactions] = await alternate(calls, turns, measure);
    row(
      name,
      medians(puts).medianMs,
      medians(transactions).medianMs,
      showSpread(ratios(transactions, puts, 'medianMs')),
    );
  }
}
