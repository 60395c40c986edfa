/**
 * The load of the soak benchmark. A _visit_ is a short use of one feature, under a name that is never used again. What
 * it writes is deleted or expires within seconds, except for one short script, which the cluster keeps for a day.
 */
import { Redis } from 'ioredis';
import { HOST } from '../lib/processes.js';
import { httpVisits } from './http-visits.js';
import { buildIndexes, indexVisits } from './index-visits.js';
import { nativeVisits } from './native-visits.js';
import { redisVisits } from './redis-visits.js';

const VISITS = [...nativeVisits, ...indexVisits, ...httpVisits, ...redisVisits];
const VISIT_MS_MAX = 30_000;

/**
 * `next` makes the next kind of visit, and each round of visits goes to the next server. The `resident` client and one
 * Redis connection per server stay connected, so that what a connection accumulates shows too.
 */
export async function openVisits(cluster, resident) {
  const targetOf = async (index) => {
    const { redisPort } = await cluster.status(index);
    return { address: cluster.addresses[index], resident, redisPort, redis: new Redis(redisPort, HOST) };
  };
  const targets = await Promise.all(cluster.founders.map(targetOf));
  await buildIndexes(resident);
  let count = 0;
  return {
    next() {
      const visit = VISITS[count % VISITS.length];
      const target = targets[Math.floor(count / VISITS.length) % targets.length];
      count += 1;
      return withinDeadline(visit.name, visit(target, `visit-${count}`));
    },
    close: () => Promise.all(targets.map(({ redis }) => redis.quit())),
  };
}

/** A visit that waits for a lost event must not hold up the run. */
function withinDeadline(kind, visit) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(reject, VISIT_MS_MAX, new Error(`overdue ${kind}`));
    visit.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
