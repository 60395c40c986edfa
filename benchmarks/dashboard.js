/**
 * The CPU time of each node of an idle cluster, in alternating periods with and without a dashboard viewer, who polls
 * the first node and follows its keys as the page does. Also how soon the viewer learns that a node was killed.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { during, millisecondsOf, until } from './lib/load.js';
import { meter, untilQuiet } from './lib/processes.js';
import { alternate, mean } from './lib/statistics.js';
import { print, show, table } from './lib/table.js';

const POLL_MS = 500;
const VIEWER_PERCENT_BOUND = 2;
const KILL_SHOWN_MS_BOUND = 2000;

const { nodes, partitions, seconds, times } = benchmark('dashboard', 'Measures the CPU time that a viewer costs.')
  .option('--nodes <n>', 'servers', positiveInteger, 3)
  .option('--partitions <n>', 'data groups', positiveInteger, 12)
  .option('--seconds <n>', 'length of a period', positiveInteger, 10)
  .option('--times <n>', 'periods of each kind', positiveInteger, 3)
  .parse()
  .opts();

const cluster = await Cluster.start({ nodes, partitions });
const request = (route) => fetch(`http://${cluster.addresses[0]}${route}`);
const poll = async () => (await request('/ui/api/cluster')).text();
const isHealthy = async () => JSON.parse(await poll()).health.level === 'healthy';
await until('a healthy cluster', isHealthy, POLL_MS);
await untilQuiet(cluster.pids);

const results = await alternate([false, true], times, cpuPercents);
const row = table(['Node', 'Idle, % of a core', 'With a viewer', `Difference (bound ${VIEWER_PERCENT_BOUND})`]);
for (const index of cluster.founders) {
  const [idle, viewed] = results.map((periods) => mean(periods.map((percents) => percents[index])));
  row(index === 0 ? 'Viewed' : 'Other', idle, viewed, viewed - idle);
}
print(`\nA view has ${show((await poll()).length)} bytes.`);
if (nodes > 1) {
  await cluster.kill(nodes - 1);
  const shownMs = await millisecondsOf(() => until('a warning', async () => !(await isHealthy()), POLL_MS));
  print(`It shows a killed node after ${show(shownMs)} ms (bound ${show(KILL_SHOWN_MS_BOUND)}).`);
}
await cluster.stop();

/** The percentage of a core that each server uses during one period. */
async function cpuPercents(isViewed) {
  if (isViewed) await (await request('/v1/kv?prefix=&limit=10')).text();
  const changes = isViewed ? (await request('/v1/watch?prefix=')).body : undefined;
  const [used, startMs] = [meter(cluster.pids), performance.now()];
  for (const hasTime = during(seconds * 1000); hasTime();) await Promise.all([isViewed && poll(), delay(POLL_MS)]);
  const percents = used('cpuUs').map((us) => (100 * us) / 1000 / (performance.now() - startMs));
  await changes?.cancel();
  return percents;
}
