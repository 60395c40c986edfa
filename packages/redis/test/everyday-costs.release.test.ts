/** What a small application costs three nodes with Redis ports: BullMQ and the gateways, counted in virtual time. */
import { once } from 'node:events';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { Queue, Worker } from 'bullmq';
import { expect, it, onTestFinished } from 'vitest';
import { SimulatedGateways } from './support/simulated-gateways.ts';

const IDLE_REQUESTS_PER_SECOND_MAX = 0.1;
const IDLE_WORKERS_SYNCS_PER_SECOND_MAX = 7;
const SYNCS_PER_JOB_MAX = 52;
const SYNCS_PER_TAGGED_JOB_MAX = 16;

const QUEUES = 17;
const JOB_INTERVAL_MS = 100;
/** The period of a worker's check for stalled jobs, and of the choice of a collector. */
const IDLE_SECONDS = 30;

/** Starts the queues, with one worker each. `runJobs` passes one job through each queue. */
async function startQueues(nameOf: (place: number) => string) {
  const cluster = new SimulatedGateways();
  const { time } = cluster;
  const connection = cluster.connectionTo(0);
  const pairs = Array.from({ length: QUEUES }, (_, place) => ({
    queue: new Queue(nameOf(place), { connection, defaultJobOptions: { removeOnComplete: true } }),
    worker: new Worker(nameOf(place), () => Promise.resolve(), { connection, concurrency: 5 }),
  }));
  onTestFinished(async () => {
    await time.until(Promise.all(pairs.flatMap(({ queue, worker }) => [queue.close(), worker.close(true)])));
  });
  async function runJobs(): Promise<void> {
    for (const { queue, worker } of pairs) {
      const interval = new Promise((resolve) => setTimeout(resolve, JOB_INTERVAL_MS));
      await time.until(Promise.all([once(worker, 'completed'), queue.add('job', {}), interval]));
    }
  }
  await runJobs();
  return { cluster, runJobs };
}

it('idle gateways send almost no request, and cause no sync', async () => {
  const cluster = new SimulatedGateways();
  await cluster.time.until(cluster.redisAt(0).set('key', 'value'));
  await cluster.time.pass(35_000);
  const { requests, syncs } = await cluster.countDuring(() => cluster.time.pass(IDLE_SECONDS * 1000));
  expect(requests / IDLE_SECONDS).toBeLessThanOrEqual(IDLE_REQUESTS_PER_SECOND_MAX);
  expect(syncs).toBe(0);
});

it('a plain write costs no count for INFO and no sweep, but the delete of a large list without history frees its pages', async () => {
  const cluster = new SimulatedGateways({ partitions: 2, ports: [0] });
  const { time } = cluster;
  const redis = cluster.redisAt(0);
  const client = cluster.clientAt(0);
  const pages = () => time.until(client.count({ prefix: mapKeyToBytes(hiddenKinds.attachment) }));
  const awaitSweeps = () => time.pass(12_000);
  await time.until(redis.pipeline().select(1).set('{a}', 'old').select(0).set('{a}', 'old').exec());
  await awaitSweeps();
  await time.until(redis.set('{a}2', 'new'));
  expect((await cluster.countDuring(awaitSweeps)).requests).toBe(0);
  expect(await time.until(redis.info('keyspace'))).toMatch(/db0:keys=2,.*db1:keys=1,/s);

  await time.until(client.cluster.setHistory({ exclude: ['list'] }));
  await time.until(redis.rpush('list', ...Array<string>(20).fill('x'.repeat(1000))));
  await awaitSweeps();
  expect(await pages()).toBeGreaterThan(0);
  await time.until(redis.del('list'));
  await awaitSweeps();
  expect(await pages()).toBe(0);
});

it('idle workers stay within their syncs per second', async () => {
  const { cluster } = await startQueues((place) => `q${place}`);
  await cluster.time.pass(3000);
  const { syncs } = await cluster.countDuring(() => cluster.time.pass(IDLE_SECONDS * 1000));
  expect(syncs).toBeGreaterThan(0);
  expect(syncs / IDLE_SECONDS).toBeLessThanOrEqual(IDLE_WORKERS_SYNCS_PER_SECOND_MAX);
});

it.each([
  { kind: 'without', nameOf: (place: number) => `q${place}`, syncsMax: SYNCS_PER_JOB_MAX },
  { kind: 'with', nameOf: (place: number) => `{q${place}}`, syncsMax: SYNCS_PER_TAGGED_JOB_MAX },
])('a single job in a queue $kind a hash tag takes at most $syncsMax syncs', async ({ nameOf, syncsMax }) => {
  const { cluster, runJobs } = await startQueues(nameOf);
  const { syncs } = await cluster.countDuring(async () => {
    await runJobs();
    await runJobs();
  });
  expect(syncs).toBeGreaterThan(0);
  expect(syncs / (2 * QUEUES)).toBeLessThanOrEqual(syncsMax);
});
