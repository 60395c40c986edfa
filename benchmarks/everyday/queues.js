/** The BullMQ queues of a small application, each with a worker that has the default locks and stall checks. */
import { EventEmitter, once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { HOST } from '../lib/processes.js';

export const QUEUES = 17;
const CONCURRENCY = 5;
const JOB_TIMEOUT_MS = 90_000;
const LOST_LOCK = /could not renew lock|missing lock|lock mismatch/i;

/** `operation` adds a job to the next queue, and resolves when the job is completed. */
export async function openQueues(port, { tagged = false } = {}) {
  const connection = { host: HOST, port };
  const names = Array.from({ length: QUEUES }, (_, number) => (tagged ? `{q${number}}` : `q${number}`));
  const counts = { added: 0, completed: 0, stalled: 0, lostLocks: 0, otherErrors: 0 };
  const completions = new EventEmitter().setMaxListeners(0);
  const work = async ({ data }) => {
    if (data.workMs > 0) await delay(data.workMs);
  };
  const queues = names.map((name) => new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } }));
  const workers = names.map((name) => new Worker(name, work, { connection, concurrency: CONCURRENCY }));
  for (const worker of workers) {
    worker.on('completed', ({ data }) => {
      counts.completed += 1;
      completions.emit(`${data.number}`);
    });
    worker.on('stalled', () => (counts.stalled += 1));
    worker.on('error', ({ message }) => {
      counts[LOST_LOCK.test(message) ? 'lostLocks' : 'otherErrors'] += 1;
      process.stderr.write(`worker of ${worker.name}: ${message}\n`);
    });
  }

  const runJob = (workMs) => {
    const number = counts.added;
    counts.added += 1;
    const completed = once(completions, `${number}`, { signal: AbortSignal.timeout(workMs + JOB_TIMEOUT_MS) });
    return Promise.all([completed, queues[number % QUEUES].add('job', { number, workMs })]);
  };
  // The first job of a queue sends the scripts and creates the queue's keys.
  while (counts.added < QUEUES) await runJob(0);
  return {
    counts,
    runJob,
    operation: () => runJob(0),
    async close() {
      await Promise.all(workers.map((worker) => worker.close()));
      await Promise.all(queues.map((queue) => queue.obliterate({ force: true })));
      await Promise.all(queues.map((queue) => queue.close()));
    },
  };
}
