/** The BullMQ queues of a small application, each with a worker that has the default locks and stall checks. */
import { EventEmitter, once } from 'node:events';
import { Queue, Worker } from 'bullmq';
import { HOST } from '../lib/processes.js';

const QUEUES = 17;
const CONCURRENCY = 5;
const JOB_TIMEOUT_MS = 90_000;

/** `operation` adds a job to the next queue, and resolves when the job is completed. */
export async function openQueues({ redisPort }) {
  const connection = { host: HOST, port: redisPort };
  const names = Array.from({ length: QUEUES }, (_, number) => `q${number}`);
  let added = 0;
  const completions = new EventEmitter().setMaxListeners(0);
  const queues = names.map((name) => new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } }));
  const workers = names.map(
    (name) => new Worker(name, async () => undefined, { connection, concurrency: CONCURRENCY }),
  );
  for (const worker of workers) {
    worker.on('completed', ({ data }) => completions.emit(`${data.number}`));
    worker.on('error', ({ message }) => process.stderr.write(`worker of ${worker.name}: ${message}\n`));
  }

  const runJob = () => {
    const number = added;
    added += 1;
    const completed = once(completions, `${number}`, { signal: AbortSignal.timeout(JOB_TIMEOUT_MS) });
    return Promise.all([completed, queues[number % QUEUES].add('job', { number })]);
  };
  // The first job of a queue sends the scripts and creates the queue's keys.
  while (added < QUEUES) await runJob();
  return {
    operation: runJob,
    async close() {
      await Promise.all(workers.map((worker) => worker.close()));
      await Promise.all(queues.map((queue) => queue.obliterate({ force: true })));
      await Promise.all(queues.map((queue) => queue.close()));
    },
  };
}
