/**
 * BullMQ on the Redis port of three nodes, beside one Redis that syncs every write. In each turn the jobs are added first, and then one
 * worker processes them. A second queue on the port has a long backlog.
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
  .option('--concurrency <n>', 'of the worker', positiveInteger, 100)
  .option('--jobs <n>', 'in a turn', positiveInteger, 5000)
  .option('--backlog <n>', 'jobs that wait in the second queue', positiveInteger, 100_000)
  .option('--partitions <n>', 'of the cluster', positiveInteger, 12)
  .option('--turns <n>', 'of each side, after two to warm up', positiveInteger, 5)
  .parse()
  .opts();

const cluster = await Cluster.start({ partitions: flags.partitions, flags: ['--redis-port', 0] });
const { redisPort } = await cluster.status(0);
const redis = await startRedisServer();
const queueAt = (port, name) => new Queue(name, { connection: { host: HOST, port } });
const queues = [queueAt(redisPort, 'short'), queueAt(redis.port, 'short'), queueAt(redisPort, 'long')];
await add(queues[2], flags.backlog);

await alternate(queues, 2, measure);
const [short, ofRedis, long] = await alternate(queues, flags.turns, measure);
const row = table(['Queue', 'Added jobs/s', 'Processed jobs/s', 'Processed ÷ the row above (quartiles)']);
for (const [name, turns, above] of [
  ['Redis', ofRedis],
  ['Kvorum', short, ofRedis],
  [`Kvorum, ${flags.backlog} waiting`, long, short],
])
  row(name, medians(turns).added, medians(turns).perSecond, above ? showSpread(ratios(turns, above)) : '');
await Promise.all(queues.map((queue) => queue.close()));
await Promise.all([cluster.stop(), redis.stop()]);

async function add(queue, jobs) {
  for (let left = jobs; left > 0; left -= BULK_JOBS) await queue.addBulk(Array(Math.min(left, BULK_JOBS)).fill(JOB));
}

async function measure(queue) {
  const { jobs, concurrency } = flags;
  const addMs = await millisecondsOf(() => add(queue, jobs));
  const worker = new Worker(queue.name, async () => undefined, { ...queue.opts, concurrency, autorun: false });
  await worker.waitUntilReady();
  let completed = 0;
  const ms = await millisecondsOf(
    () =>
      new Promise((resolve, reject) => {
        worker.on('completed', () => (completed += 1) === jobs && resolve()).on('error', reject);
        worker.run().catch(reject);
      }),
  );
  await worker.close();
  await untilQuiet([...cluster.pids, ...redis.pids]);
  return { added: (1000 * jobs) / addMs, perSecond: (1000 * jobs) / ms };
}
