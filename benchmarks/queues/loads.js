/**
 * One turn of each load of the queue benchmark. A _side_ has a `store`, the `name` of its queue, and the `clients` at
 * which its workers run.
 */
import { EventEmitter, once } from 'node:events';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { closedLoop, millisecondsOf, paced, summarize, withoutFailures } from '../lib/load.js';

const JOB = { name: 'mail', data: { to: 'user@example.com', text: 'x'.repeat(100) }, opts: { removeOnComplete: true } };
const BULK_JOBS = 500;
const PACED = { rate: 10, seconds: 4, concurrency: 5, timeoutMs: 60_000 };
const LONE_CALLS = 5000;
const CROWD = { connections: 96, calls: 20_000, keys: 10_000 };
/** So many keys that a lone command meets every partition, whichever node leads it. */
const LONE_KEYS = 100;
const INCREMENT = "return redis.call('HINCRBY', KEYS[1], 'count', 1)";

/** Returns the number of jobs added per second. */
export async function addJobs(side, jobs) {
  const queue = await openQueue(side);
  const ms = await millisecondsOf(async () => {
    for (let left = jobs; left > 0; left -= BULK_JOBS) await queue.addBulk(Array(Math.min(left, BULK_JOBS)).fill(JOB));
  });
  await queue.close();
  return (1000 * jobs) / ms;
}

/** Adds the jobs first, and then lets the workers process them. */
export async function backlog(side, { jobs, concurrency }) {
  const added = await addJobs(side, jobs);
  const workers = await openWorkers(side, concurrency);
  let completed = 0;
  const processAll = () =>
    new Promise((resolve, reject) => {
      for (const worker of workers) {
        worker.on('error', reject).on('completed', () => {
          completed += 1;
          if (completed === jobs) resolve();
        });
        worker.run().catch(reject);
      }
    });
  const figures = await withCosts(side, jobs, async () => ({
    added,
    perSecond: (1000 * jobs) / (await millisecondsOf(processAll)),
  }));
  await Promise.all(workers.map((worker) => worker.close()));
  return figures;
}

/** Adds jobs at a fixed rate while a worker waits for them. A latency ends when the job is completed. */
export async function pacedJobs(side) {
  const { rate, seconds, concurrency, timeoutMs } = PACED;
  const queue = await openQueue(side);
  const [worker] = await openWorkers(side, concurrency);
  // Each job that waits listens for an error, and a slow store has many.
  const completions = new EventEmitter().setMaxListeners(0);
  worker.on('completed', ({ data }) => completions.emit(`${data.number}`));
  const running = worker.run();
  const runJob = (number) =>
    Promise.all([
      once(completions, `${number}`, { signal: AbortSignal.timeout(timeoutMs) }),
      queue.add(JOB.name, { number }, JOB.opts),
    ]);
  // The first job of a connection sends the scripts.
  await runJob(-1);
  const figures = await withCosts(side, rate * seconds, async () => {
    const { medianMs } = summarize(withoutFailures(await paced(rate, seconds, runJob)));
    return { medianMs };
  });
  await Promise.all([worker.close(), running, queue.close()]);
  return figures;
}

/** A SET reads nothing, so no command that writes can be faster. */
export function loneSet(side) {
  return lone(side, async (redis) => () => redis.set(randomKey('text', LONE_KEYS), Math.random()));
}

export function loneHset(side) {
  return lone(side, async (redis) => () => redis.hset(randomKey('hash', LONE_KEYS), 'field', Math.random()));
}

export function loneEval(side) {
  return lone(side, async (redis) => () => redis.eval(INCREMENT, 1, randomKey('counters', LONE_KEYS)));
}

/** An operation reads one entry of a stream, and acknowledges it. */
export function loneConsumer(side) {
  return lone(side, async (redis) => {
    await redis.del('stream');
    await redis.xgroup('CREATE', 'stream', 'group', '$', 'MKSTREAM');
    await Promise.all(Array.from({ length: LONE_CALLS }, () => redis.xadd('stream', '*', 'text', JOB.data.text)));
    return async () => {
      const [[, [[id]]]] = await redis.xreadgroup('GROUP', 'group', 'consumer', 'COUNT', 1, 'STREAMS', 'stream', '>');
      await redis.xack('stream', 'group', id);
    };
  });
}

/** Many connections send HSETs, and each waits for its reply. */
export async function crowdOfHsets(side) {
  const { connections, calls, keys } = CROWD;
  const { bestClients } = side.store;
  const open = (_, place) => new Redis({ ...bestClients[place % bestClients.length].connection, lazyConnect: true });
  const crowd = Array.from({ length: connections }, open);
  await Promise.all(crowd.map((redis) => redis.connect()));
  let started = 0;
  const keepSending = async (redis) => {
    while (started++ < calls) await redis.hset(randomKey('crowd', keys), 'field', Math.random());
  };
  const figures = await withCosts(side, calls, async () => ({
    perSecond: (1000 * calls) / (await millisecondsOf(() => Promise.all(crowd.map(keepSending)))),
  }));
  await Promise.all(crowd.map((redis) => redis.quit()));
  return figures;
}

function randomKey(prefix, count) {
  return `${prefix}:${Math.floor(Math.random() * count)}`;
}

/** One connection waits for each reply. `prepare` resolves to the operation. */
async function lone(side, prepare) {
  const redis = new Redis({ ...side.clients[0].connection, lazyConnect: true });
  await redis.connect();
  const operation = await prepare(redis);
  let started = 0;
  const hasMore = () => started++ < LONE_CALLS;
  const figures = await withCosts(side, LONE_CALLS, async () =>
    summarize(withoutFailures(await closedLoop(1, hasMore, operation))),
  );
  await redis.quit();
  return figures;
}

/** Adds the servers' costs per operation to the figures of `run`. They include what the servers spend while idle. */
async function withCosts({ store }, operations, run) {
  const before = await store.usage();
  const figures = await run();
  const after = await store.usage();
  const mainUs = after.mainUs?.map((us, node) => us - before.mainUs[node]);
  return {
    ...figures,
    cpuMs: (after.cpuUs - before.cpuUs) / 1000 / operations,
    busiestMs: mainUs === undefined ? undefined : Math.max(...mainUs) / 1000 / operations,
    nodeTurns: (after.turns - before.turns) / operations,
  };
}

async function openQueue({ name, clients: [{ connection, backend }] }) {
  const queue = new Queue(name, { connection }, backend);
  await queue.waitUntilReady();
  return queue;
}

async function openWorkers({ name, clients }, concurrency) {
  const workers = clients.map(
    ({ connection, backend }) =>
      new Worker(name, async () => undefined, { connection, concurrency, autorun: false }, backend),
  );
  await Promise.all(workers.map((worker) => worker.waitUntilReady()));
  return workers;
}
