/**
 * BullMQ on the Redis port of three nodes, beside one Redis that syncs every write. In each turn the jobs are added
 * first, and then one worker at each of the queue's ports processes them.
 */
import { Queue, Worker } from 'bullmq';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { millisecondsOf } from './lib/load.js';
import { HOST, untilQuiet } from './lib/processes.js';
import { startRedisServer } from './lib/redis-server.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';

const JOB = { name: 'mail', data: { to: 'user@example.com', text: 'x'.repeat(100) }, opts: { removeOnComplete: true } };
const BULK_JOBS = 500;

const flags = benchmark('queues', 'Measures BullMQ on the Redis port. Needs redis-server.')
  .option('--concurrency <n>', 'of each worker', positiveInteger, 100)
  .option('--jobs <n>', 'in a turn', positiveInteger, 5000)
  .option('--backlog <n>', 'jobs that wait in the long queue', positiveInteger, 100_000)
  .option('--partitions <n>', 'of the cluster', positiveInteger, 12)
  .option('--turns <n>', 'of each side, after two to warm up', positiveInteger, 5)
  .parse()
  .opts();

const cluster = await Cluster.start({ partitions: flags.partitions, flags: ['--redis-port', 0] });
const nodes = await Promise.all([0, 1, 2].map(async (node) => (await cluster.status(node)).redisPort));
const redis = await startRedisServer();
const at = (port) => ({ connection: { host: HOST, port } });
const sides = [
  ['Redis', 'short', [redis.port]],
  ['Kvorum', 'short', [nodes[0]], 'Redis'],
  ['Kvorum, with a tag', '{q}', [nodes[0]], 'Redis'],
  ['With a tag, workers at three nodes', '{r}', nodes, 'Kvorum, with a tag'],
  [`No tag, ${flags.backlog} waiting`, 'long', [nodes[0]], 'Kvorum'],
].map(([title, name, ports, base]) => ({ title, queue: new Queue(name, at(ports[0])), ports, base }));
await add(sides.at(-1).queue, flags.backlog);

await alternate(sides, 2, measure);
const turns = await alternate(sides, flags.turns, measure);
const row = table([
  'Queue',
  'Added jobs/s',
  'Processed jobs/s',
  'Compared with',
  'Ratio of processed jobs (quartiles)',
]);
for (const [index, { title, base = '' }] of sides.entries()) {
  const [{ added, perSecond }, ofBase] = [medians(turns[index]), turns[sides.findIndex((side) => side.title === base)]];
  row(title, added, perSecond, base, ofBase ? showSpread(ratios(turns[index], ofBase)) : '');
}
await Promise.all(sides.map(({ queue }) => queue.close()));
await Promise.all([cluster.stop(), redis.stop()]);

async function add(queue, jobs) {
  for (let left = jobs; left > 0; left -= BULK_JOBS) await queue.addBulk(Array(Math.min(left, BULK_JOBS)).fill(JOB));
}

async function measure({ queue, ports }) {
  const { jobs, concurrency } = flags;
  const addMs = await millisecondsOf(() => add(queue, jobs));
  const workers = ports.map(
    (port) => new Worker(queue.name, async () => undefined, { ...at(port), concurrency, autorun: false }),
  );
  await Promise.all(workers.map((worker) => worker.waitUntilReady()));
  let completed = 0;
  const ms = await millisecondsOf(
    () =>
      new Promise((resolve, reject) => {
        for (const worker of workers) {
          worker.on('completed', () => (completed += 1) === jobs && resolve()).on('error', reject);
          worker.run().catch(reject);
        }
      }),
  );
  await Promise.all(workers.map((worker) => worker.close()));
  await untilQuiet([...cluster.pids, ...redis.pids]);
  return { added: (1000 * jobs) / addMs, perSecond: (1000 * jobs) / ms };
}
