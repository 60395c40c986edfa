/**
 * The workers and producers of four queue libraries, with default settings, at one node of a real cluster that has outages.
 * A producer prints `added N` or `failed N` for each job, and a worker `ran N`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import { isEnabled, PYTHON } from './support/installed-clients.ts';

const PROGRAMS = fileURLToPath(new URL('support/outage', import.meta.url));
const LIBRARIES: Record<string, (role: string) => string[]> = {
  Celery: (role) => [PYTHON, 'celery_jobs.py', role],
  Sidekiq: (role) => [...(role === 'worker' ? ['sidekiq', '-r'] : ['ruby']), './sidekiq_jobs.rb'],
  BullMQ: (role) => [process.execPath, 'bull-jobs.js', 'bullmq', role],
  Bull: (role) => [process.execPath, 'bull-jobs.js', 'bull', role],
};

function startApp(bench: Bench, name: string, port: number) {
  let log = '';
  const children = ['worker', 'producer'].map((role) => {
    const [file, ...args] = LIBRARIES[name](role);
    const env = { ...process.env, REDIS_URL: `redis://${HOST}:${port}` };
    // A process group of its own lets the test end a worker's children too.
    const child = spawn(file, args, { cwd: PROGRAMS, env, detached: true });
    const exited = once(child, 'exit');
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
    bench.atEnd(async () => {
      if (child.exitCode === null) process.kill(-(child.pid as number), 'SIGKILL');
      await exited;
    });
    return child;
  });
  const jobs = (verb: string) => Array.from(log.matchAll(new RegExp(`^${verb} (\\d+)`, 'gm')), ([, n]) => Number(n));
  return {
    name,
    jobs,
    log: () => log,
    errors: () => log.match(/(?:TRYAGAIN|UNKNOWN) .*/g) ?? [],
    async runsNewJobs() {
      const last = jobs('added').at(-1) ?? 0;
      const hasExited = () => children.some(({ exitCode }) => exitCode !== null);
      const hasRun = () => jobs('ran').some((number) => number > last + 10);
      const fail = () => expect.fail(`${name} has stopped:\n${log.replace(/^added.*\n/gm, '').slice(-5000)}`);
      await expect
        .poll(() => hasRun() || hasExited(), { timeout: WAIT_MS_MAX })
        .toBe(true)
        .catch(fail);
      if (hasExited()) fail();
    },
  };
}

it.runIf(isEnabled(PYTHON, '-c', 'import celery, redis') && isEnabled('sidekiq', '--version'))(
  'queues live through a minute without a quorum, and through restarts of all nodes',
  async () => {
    const bench = testBench();
    const { cluster, ports, start } = await formRedisCluster(bench, 3, { partitions: 4 });
    const client = await cluster.connect();
    const apps = Object.keys(LIBRARIES).map((name) => startApp(bench, name, ports[0]));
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
