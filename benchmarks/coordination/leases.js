/**
 * Many leases, each with a key, while the server that leads the most groups is killed. They are counted after more than one TTL, so a
 * lease survives only if it was renewed under the new leaders.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@kvorum/client';
import { inParallel } from './in-parallel.js';
import { metricOf } from './metrics.js';
import { printTable, show } from './report.js';

const PREFIX = 'leased/';
const OUTSTANDING = 200;
const TTLS_WAITED = 1.5;

export async function leases({ servers, pids }, { leases: count, 'lease-ttl-ms': ttlMs }) {
  const client = await connect({ servers });
  const held = [];
  const startMs = performance.now();
  await inParallel(
    OUTSTANDING,
    (next) => next < count,
    async (number) => {
      const lease = await client.lease({ ttlMs });
      held.push(lease);
      await client.put(`${PREFIX}${number}`, 'alive', { lease });
    },
  );
  const createdPerSecond = (count / (performance.now() - startMs)) * 1000;
  const led = await metricOf(servers, 'group_leader\\{.*\\}');
  const mostLed = Math.max(...led);
  process.kill(pids[led.indexOf(mostLed)], 'SIGKILL');
  await delay(TTLS_WAITED * ttlMs);
  let keys = 0;
  for await (const entry of client.scan({ prefix: PREFIX })) if (entry.text === 'alive') keys += 1;
  const lost = held.filter(({ signal }) => signal.aborted).length;
  await client.close();
  printTable(
    `${show(count)} leases with a TTL of ${show(ttlMs)} ms, ${TTLS_WAITED} TTLs after a leader was killed`,
    ['store', 'created/s', 'groups that lost their leader', 'leases lost', 'keys lost'],
    [['Kvorum', createdPerSecond, mostLed, lost, count - keys]],
  );
}
