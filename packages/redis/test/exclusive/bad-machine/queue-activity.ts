/** A BullMQ producer and worker that find their node through Sentinel, with the options of the manual. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { Activity } from './activity.ts';
import type { Machine, Site } from './machine.ts';
import { REDIS_PORT } from './machine.ts';

const NAME = 'kvorum';
/** A job whose fetch lost its reply waits for both of these, which are 30 s by default. */
const STALLED_JOBS = { lockDuration: 5000, stalledInterval: 5000, maxStalledCount: 100 };

/** Waits until all Sentinels name the same machine. */
export async function primaryOf(machines: readonly Machine[]): Promise<Machine> {
  const sentinels = machines.map(({ host }) => new Redis(REDIS_PORT, host).on('error', () => undefined));
  const primary = await until('agreed primary', WAIT_MS_MAX, async () => {
    const answers = await Promise.all(sentinels.map((each) => each.call('SENTINEL', 'get-master-addr-by-name', NAME)));
    return machines.find(({ host }) => answers.every((address) => address?.[0] === host));
  });
  for (const sentinel of sentinels) sentinel.disconnect();
  return primary;
}

/** A step adds a job, and ends when the worker starts one. */
export async function queue({ victim, others }: Site): Promise<Activity> {
  const connection = {
    name: NAME,
    sentinels: [victim, ...others].map(({ host }) => ({ host, port: REDIS_PORT })),
    failoverDetector: true,
    connectTimeout: 2000,
    sentinelCommandTimeout: 1000,
    disconnectTimeout: 200,
    retryStrategy: (attempt) => Math.min(50 * attempt, 2000),
    sentinelReconnectStrategy: () => 1000,
    maxRetriesPerRequest: null,
  };
  const acknowledged: string[] = [];
  const processed = new Set<string>();
  const starts = new EventEmitter();
  const producer = new Queue('jobs', { connection });
  const processJob = async ({ name }): Promise<void> => {
    processed.add(name);
    starts.emit('job');
  };
  const worker = new Worker('jobs', processJob, { connection, ...STALLED_JOBS });
  for (const part of [producer, worker]) part.on('error', (error) => process.stderr.write(`BullMQ: ${error}\n`));
  await Promise.all([producer.waitUntilReady(), worker.waitUntilReady()]);
  return {
    async step(attempt) {
      const jobId = `job-${attempt}`;
      await Promise.all([once(starts, 'job'), producer.add(jobId, {}, { jobId })]);
      acknowledged.push(jobId);
    },
    async check() {
      await until('completion of every job', WAIT_MS_MAX, async () => {
        const completed = new Set(await producer.getRanges(['completed'], 0, -1));
        const open = acknowledged.filter((id) => !processed.has(id) || !completed.has(id));
        assert.deepEqual(open, []);
        return true;
      });
    },
  };
}
