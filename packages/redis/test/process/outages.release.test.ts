/**
 * The workers and producers of four queue libraries, with default settings, at one node of a real cluster that has
 * outages. A producer prints `added N` or `failed N` for each job, and a worker `ran N`.
 */
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import { isEnabled, PYTHON } from './support/installed-clients.ts';
import { startApp } from './support/queue-app.ts';

const LIBRARIES: Record<string, (role: string) => string[]> = {
  Celery: (role) => [PYTHON, 'celery_jobs.py', role],
  Sidekiq: (role) => [...(role === 'worker' ? ['sidekiq', '-r'] : ['ruby']), './sidekiq_jobs.rb'],
  BullMQ: (role) => [process.execPath, 'bull-jobs.js', 'bullmq', role],
  Bull: (role) => [process.execPath, 'bull-jobs.js', 'bull', role],
};

it.runIf(isEnabled(PYTHON, '-c', 'import celery, redis') && isEnabled('sidekiq', '--version'))(
  'job queues recover from a minute without a quorum, and from restarts of all nodes',
  async () => {
    const bench = testBench();
    const { cluster, ports, start } = await formRedisCluster(bench, 3, { partitions: 4 });
    const client = await cluster.connect();
    const variables = { REDIS_URL: `redis://${HOST}:${ports[0]}` };
    const apps = Object.entries(LIBRARIES).map(([name, commandOf]) =>
      startApp(bench, name, 'outage', ['worker', 'producer'].map(commandOf), variables),
    );
    const allRun = () => Promise.all(apps.map((app) => app.runsNewJobs()));
    const recoverAfter = async (timeoutMs: number) => {
      await expect(client.put('quorum', '', { timeoutMs })).rejects.toThrow(/deadline/);
      [1, 2].forEach(start);
      await cluster.healthy();
      await allRun();
      for (const { name, jobs } of apps) {
        const [added, failed, ran] = ['added', 'failed', 'ran'].map(jobs);
        print(`${name}: ${added.length} added, ${failed.length} failed, ${ran.length - new Set(ran).size} ran twice`);
      }
    };
    await allRun();

    // These have writes in flight when the quorum is lost, in one partition and in several.
    let isCounting = true;
    const counters = [['a'], ['b', 'c', 'd', 'e']].map(async (keys) => {
      using redis = await RespClient.open(ports[0]);
      for (let count = 1; isCounting; count += 1)
        expect(await redis.pipeline(keys.map((key) => ['incr', key]))).toEqual(keys.map(() => `:${count}\r\n`));
    });
    const loseQuorum = async () => {
      await allRun();
      await Promise.all([1, 2].map((place) => cluster.node(place).kill()));
      await recoverAfter(60_000);
    };
    await Promise.all([...counters, loseQuorum().finally(() => (isCounting = false))]);
    expect(apps.map((app) => app.log()).join()).not.toContain('Connection to broker lost');
    // Only Sidekiq's client has a timeout.
    for (const { name, jobs } of apps) if (name !== 'Sidekiq') expect(jobs('failed'), name).toEqual([]);

    await cluster.endAll('SIGKILL');
    start(0);
    await recoverAfter(25_000);
    expect(apps.flatMap((app) => app.errors())).toEqual([]);

    await cluster.endAll('SIGTERM');
    start(0);
    // After a much shorter restart, also of Redis, kombu 5.2 can stop polling.
    await recoverAfter(25_000);
    expect(apps.flatMap((app) => app.errors()).join()).not.toContain('TRYAGAIN');
  },
);
