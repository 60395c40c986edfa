/**
 * Many leases, each with a key, while the server that leads the most groups is killed. They are counted after more than
 * one TTL, so a lease survives only if it was renewed under the new leaders.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { inParallel, millisecondsOf } from '../lib/load.js';
import { show, table } from '../lib/table.js';

const PREFIX = 'leased/';
const OUTSTANDING = 200;
const TTLS_WAITED = 1.5;

export async function leases(cluster, { leases: count, leaseTtlMs: ttlMs }) {
  const client = await cluster.connect();
  const held = [];
  const create = async (number) => {
    const lease = await client.lease({ ttlMs });
    held.push(lease);
    await client.put(`${PREFIX}${number}`, 'alive', { lease });
  };
  const tookMs = await millisecondsOf(() => inParallel(OUTSTANDING, (next) => next < count, create));
  const led = await cluster.leaderships();
  await cluster.kill(led.indexOf(Math.max(...led)));
  await delay(TTLS_WAITED * ttlMs);
  let keys = 0;
  for await (const entry of client.scan({ prefix: PREFIX })) if (entry.text === 'alive') keys += 1;
  const row = table(['Leases', 'Result']);
  row(`Created/s, of ${show(count)} with a TTL of ${show(ttlMs)} ms`, (count / tookMs) * 1000);
  row('Groups whose leader was killed', Math.max(...led));
  const lost = held.filter(({ signal }) => signal.aborted).length;
  row(`Leases and keys lost after ${TTLS_WAITED} TTLs`, [lost, count - keys]);
}
