/**
 * The node turns of Redis calls that follow each other, with a single leader, counted in virtual time. They include the
 * turns of the heartbeats. A commit that raises a limit must say why.
 */
import { once } from 'node:events';
import { Queue, Worker } from 'bullmq';
import { expect, it, onTestFinished } from 'vitest';
import { startSingleLeader } from './support/single-leader.ts';

const CALLS = 40;
const JOB_INTERVAL_MS = 100;

function start() {
  const { run, cluster, time, leader } = startSingleLeader(12);
  const { world } = run;
  const turnsOf = (process: number) => world.metrics(process).buckets('turn_duration_seconds').at(-1) ?? 0;
  const allTurns = () => world.processes.reduce((sum, process) => sum + turnsOf(process), 0);
  /** Returns the turns per operation, after as many operations to warm up. */
  async function turnsPer(operation: () => Promise<unknown>): Promise<number> {
    const repeat = async () => {
      for (let done = 0; done < CALLS; done += 1) await operation();
    };
    await time.pass(3000);
    await time.until(repeat());
    const before = allTurns();
    await time.until(repeat());
    return (allTurns() - before) / CALLS;
  }
  function startWorker(concurrency: number) {
    const connection = cluster.connectionTo(leader);
    const queue = new Queue('q', { connection, defaultJobOptions: { removeOnComplete: true } });
    const worker = new Worker('q', () => Promise.resolve(), { connection, concurrency, autorun: false });
    onTestFinished(async () => void (await time.until(Promise.all([queue.close(), worker.close(true)]))));
    return { queue, worker };
  }
  return { time, redis: cluster.redisAt(leader, { enableReadyCheck: false }), turnsPer, startWorker };
}

it.each([
  { name: 'HSET', words: ['hset', 'hash', 'field', '1'], turnsMax: 6.5 },
  { name: 'script that writes', words: ['eval', "return redis.call('incr', KEYS[1])", '1', 'n'], turnsMax: 6.5 },
  { name: 'MGET across partitions', words: ['mget', 'a', 'b', 'c', 'd'], turnsMax: 3.5 },
])('a lone $name takes at most $turnsMax turns', async ({ words: [name, ...args], turnsMax }) => {
  const { redis, turnsPer } = start();
  expect(await turnsPer(() => redis.call(name, ...args))).toBeLessThanOrEqual(turnsMax);
});

it('a job from a backlog takes at most 15 turns', async () => {
  const { time, turnsPer, startWorker } = start();
  const { queue, worker } = startWorker(1);
  await time.until(queue.addBulk(Array(3 * CALLS).fill({ name: 'job', data: {} })));
  const nextJob = () => {
    if (!worker.isRunning()) void worker.run();
    return once(worker, 'completed');
  };
  expect(await turnsPer(nextJob)).toBeLessThanOrEqual(15);
});

it('a job that finds its worker waiting takes at most 94 turns', { tags: 'release' }, async () => {
  const { turnsPer, startWorker } = start();
  const { queue, worker } = startWorker(5);
  void worker.run();
  const interval = () => new Promise((resolve) => setTimeout(resolve, JOB_INTERVAL_MS));
  const runJob = () => Promise.all([once(worker, 'completed'), queue.add('job', {}), interval()]);
  expect(await turnsPer(runJob)).toBeLessThanOrEqual(94);
});
