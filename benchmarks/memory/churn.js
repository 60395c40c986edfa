/**
 * Clients, leases, locks and watches come and go at a fixed rate, always under new names. The live heap must level off.
 */
import assert from 'node:assert/strict';
import { connect } from '@kvorum/client';
import { during, openLoop } from '../lib/load.js';
import { quantile } from '../lib/statistics.js';
import { show, showFailures } from '../lib/table.js';

const VISITS_PER_SECOND = 2;
/** Large enough to fill the log tails and the change rings within ten minutes at the smallest budget. */
const VALUE = 'v'.repeat(4000);
/** Allowed between the medians of the last two quarters. Sessions accumulate for ten minutes. */
const GROWTH_MIB_MAX = 1;

export async function churn(cluster, report, { minutes }) {
  const resident = await cluster.connect();
  const samples = [];
  for (let minute = 1; minute <= minutes; minute += 1) {
    const { count, failures } = await openLoop(VISITS_PER_SECOND, during(60_000), async (n) => {
      const visitor = await connect(cluster.access);
      const [first, second] = n % 2 === 0 ? [visitor, resident] : [resident, visitor];
      // This watch ends only with its connection.
      void visitor
        .watch({ prefix: `never/${minute}-${n}/` })
        [Symbol.asyncIterator]()
        .next()
        .catch(() => undefined);
      await visit(first, second, `${minute}-${n}`).finally(() => visitor.close());
    });
    samples.push(await report(`minute ${minute}: ${count} clients, ${showFailures(failures)} failed`));
  }
  const quarter = Math.ceil(minutes / 4);
  for (const index of cluster.founders) {
    const median = (from, to) =>
      quantile(
        samples.slice(from, to).map((mib) => mib[index]),
        0.5,
      );
    const growthMib = median(-quarter) - median(-2 * quarter, -quarter);
    assert.ok(growthMib <= GROWTH_MIB_MAX, `the heap of server ${index} still grows, by ${show(growthMib)} MiB`);
  }
}

/** One lease is revoked and one expires, a lock changes hands, and a watch gets an event. */
async function visit(first, second, name) {
  const lease = await first.lease({ ttlMs: 10_000 });
  await first.put(`workers/${name}`, VALUE, { lease });
  for await (const { type } of second.watch({ key: `workers/${name}`, start: 'state' })) if (type === 'synced') break;
  const held = await first.mutex(name).acquire();
  const [next] = await Promise.all([second.mutex(name).acquire(), held.release(), lease.revoke()]);
  await next.release();
  await second.lease({ ttlMs: 2000, renew: false });
}
