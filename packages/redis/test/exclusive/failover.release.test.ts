/** BullMQ and pub/sub under load on three real servers, also while each node is killed and restarted. */
import { beforeAll, expect, it } from 'vitest';
import { Caller } from '@kvorum/test-support/redis/caller';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { print } from '@kvorum/test-support/servers/print';
import { Workers } from '@kvorum/test-support/servers/workers';
import { BullMq } from '../process/support/bullmq.ts';
import { Messages } from '../process/support/messages.ts';

const PLACES = [0, 1, 2];
const CONCURRENCY = 100;
const THINK_MS = 100;
const ADDS_AT_ONCE = completeOr(100, 20);
const JOBS_AT_ONCE = completeOr(CONCURRENCY, 20);
const TIMEOUT_MS = 900_000;

const JOBS = completeOr(10_000, 900);
/** More than the 1,000 that BullMQ promotes in one script. */
const DELAYED_JOBS = completeOr(5000, 1200);

const shared = sharedBench();
let servers: Awaited<ReturnType<typeof formRedisCluster>>;

beforeAll(async () => {
  servers = await formRedisCluster(shared, PLACES.length, { partitions: 'default' });
}, 2 * WAIT_MS_MAX);

/** Fails only if the count stops rising, however slow the machine is. */
async function untilReaches(what: string, goal: number, count: () => number): Promise<void> {
  for (let last = count(); last < goal; last = count())
    await until(`more than ${last} of ${goal} ${what}`, WAIT_MS_MAX, () => count() > last);
}

it('completes delayed jobs of 2 KiB that fall due together', { timeout: TIMEOUT_MS }, async () => {
  const [producerPort, workerPort] = servers.ports as [number, number];
  const app = new BullMq(testBench(), 'delayed');
  const queue = app.queue(producerPort);
  const [data, opts] = [{ text: 'x'.repeat(2048) }, { timestamp: Date.now(), delay: 1 }];
  const jobs = seedsUpTo(DELAYED_JOBS).map(() => ({ name: 'job', data, opts }));
  await queue.addBulk(jobs);
  expect(await queue.getDelayedCount()).toBe(jobs.length);

  let completed = 0;
  app
    .worker(workerPort, async (job) => void expect(job.data).toEqual(data), { concurrency: CONCURRENCY })
    .on('completed', () => (completed += 1));
  await untilReaches('completed jobs', jobs.length, () => (app.errors.length > 0 ? Infinity : completed));
  expect(app.errors).toEqual([]);
  expect(await queue.getCompletedCount()).toBe(jobs.length);
});

it(
  'completes each acknowledged job, and delivers each acknowledged message, while the nodes are killed in turn',
  { timeout: TIMEOUT_MS },
  async () => {
    const { cluster, ports, start } = servers;
    const bench = testBench();
    const app = new BullMq(bench, 'failover');
    const processed = new Set<string>();
    // A job whose worker lost the reply that assigned it returns as a stalled one.
    const recovery = { lockDuration: 15_000, stalledInterval: 1000, maxStalledCount: 100, runRetryDelay: 100 };
    app.worker(ports[1], async ({ id }) => void processed.add(id as string), {
      concurrency: JOBS_AT_ONCE,
      ...recovery,
    });

    const [producer, spareProducer] = [app.queue(ports[0]), app.queue(ports[2])];
    const acknowledged: string[] = [];
    let [sent, refused] = [0, 0];
    const addUpTo = (goal: number, queue = producer) =>
      seedsUpTo(ADDS_AT_ONCE).map(async () => {
        while (sent - refused < goal && refused < goal) {
          const jobId = `job-${(sent += 1)}`;
          await queue.add('job', {}, { jobId }).then(
            () => acknowledged.push(jobId),
            () => (refused += 1),
          );
        }
      });
    const steps = (): number => acknowledged.length + processed.size;

    const messages = new Messages(bench);
    const subscribers = await Promise.all(ports.map((port) => messages.subscribe(port)));
    const publisher = new Caller(bench, ports, 0);
    const publishing = new Workers(bench);
    publishing.repeat('publisher', THINK_MS, async () => messages.publish((await publisher.next()).send));

    for (const place of PLACES) {
      const goalAt = (share: number): number => Math.round((JOBS * (place + share)) / PLACES.length);
      await Promise.all(addUpTo(goalAt(1 / 2)));
      await untilReaches('processed jobs', goalAt(0) + 1, () => processed.size);
      await subscribers[place].expectAll();
      const adding = addUpTo(goalAt(1));
      await untilReaches('acknowledged jobs', acknowledged.length + 1, () => acknowledged.length);
      const stepsBefore = steps();
      await cluster.node(place).kill();
      // The producer waits for its node, and a worker that has kept up with it would have nothing to do.
      if (place === 0) adding.push(...addUpTo(goalAt(1), spareProducer));
      await untilReaches('steps of the surviving producer or worker', stepsBefore + ADDS_AT_ONCE, steps);
      await publishing.progress();
      start(place);
      await cluster.healthy();
      subscribers[place] = await messages.subscribe(ports[place]);
      await Promise.all(adding);
    }
    await publishing.progress();
    await publishing.stop();
    for (const subscriber of subscribers) await subscriber.expectAll();

    expect(acknowledged).toHaveLength(JOBS);
    await untilReaches('processed jobs', JOBS, () => acknowledged.filter((id) => processed.has(id)).length);
    const redis = ioredisAt({ bench, port: ports[0] });
    const incomplete = async (): Promise<string[]> => {
      const completed = new Set(await redis.zrange('bull:failover:completed', 0, -1));
      return acknowledged.filter((id) => !completed.has(id));
    };
    await expect.poll(incomplete, { interval: 500 }).toEqual([]);
    print(`${JOBS} jobs acknowledged, ${refused} refused; ${messages.acknowledged} messages acknowledged`);
  },
);
