/**
 * Job queues and Socket.IO run unchanged on three real servers, with the producer, the worker and the listener at
 * different nodes.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createAdapter } from '@socket.io/redis-adapter';
import Bull from 'bull';
import { FlowProducer } from 'bullmq';
import { Redis } from 'ioredis';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ioredisAt, TTL_MS } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { BullMq } from './support/bullmq.ts';
import { isEnabled, PYTHON } from './support/installed-clients.ts';

const CELERY_APP = fileURLToPath(new URL('support/celery_app.py', import.meta.url));
const DELAY_MS = 300;

const shared = sharedBench();
let [producerPort, workerPort, listenerPort] = [0, 0, 0];

beforeAll(async () => {
  const { ports } = await formRedisCluster(shared, 3, { partitions: 4 });
  [producerPort, workerPort, listenerPort] = ports as [number, number, number];
}, 2 * WAIT_MS_MAX);

describe('a request of full size', { timeout: 300_000 }, () => {
  // With a hash tag, the keys share a partition.
  const [plain, tagged] = ['large', '{large}'];
  const namesOr = (sampled: string) => completeOr([plain, tagged], [sampled]);
  const jobs = (length: number, more = {}) =>
    Array.from({ length }, (_, at) => ({ name: 'job', data: { at }, ...more }));

  it.each(namesOr(tagged))('drains 20,000 jobs of %s beside a worker', async (name) => {
    const app = new BullMq(testBench(), `${name}-drain`);
    const queue = app.queue(producerPort);
    await queue.addBulk(jobs(20_000));
    await once(
      app.worker(workerPort, async () => undefined),
      'completed',
    );
    await queue.drain();
    expect(await queue.getWaitingCount()).toBe(0);
    expect(await queue.getCompletedCount()).toBeLessThan(10_000);
  });

  it.each(namesOr(plain))('adds a flow of 10,000 children to %s', async (name) => {
    const queueName = `${name}-flow`;
    const producer = new FlowProducer({ connection: { host: HOST, port: producerPort } });
    onTestFinished(() => producer.close());
    const { job } = await producer.add({ name: 'parent', queueName, children: jobs(10_000, { queueName }) });
    expect(await job.getDependenciesCount()).toMatchObject({ unprocessed: 10_000 });
  });

  it.each(namesOr(tagged))('adds 10,000 jobs to %s in Bull', async (name) => {
    const queue = new Bull(`${name}-bulk`, { redis: { host: HOST, port: producerPort } });
    onTestFinished(() => queue.close());
    await queue.addBulk(jobs(10_000));
    expect(await queue.getWaitingCount()).toBe(10_000);
  });

  it.each(namesOr(plain))('sets and deletes 100,000 keys with the prefix %s', async (name) => {
    const redis = new Redis(producerPort, HOST);
    onTestFinished(() => redis.disconnect());
    const keys = Array.from({ length: 100_000 }, (_, at) => name + at);
    await redis.mset(keys.flatMap((key) => [key, 'v']));
    expect(await redis.del(keys)).toBe(100_000);
  });
});

describe('BullMQ', () => {
  function start(name: string) {
    const bench = testBench();
    const app = new BullMq(bench, name);
    const [queue, events] = [app.queue(producerPort), app.events(listenerPort)];
    return { bench, app, queue, events };
  }

  it('runs jobs by priority, and a delayed one when it is due', async () => {
    const { app, queue, events } = start('order');
    for (const priority of [3, 1, 2]) await queue.add(`priority ${priority}`, {}, { priority });
    const far = await queue.add('far', {}, { delay: TTL_MS });
    const names: string[] = [];
    app.worker(workerPort, async ({ name }) => (names.push(name), Date.now()));
    await expect.poll(() => queue.getCompletedCount()).toBe(3);

    const near = await queue.add('near', {}, { delay: DELAY_MS });
    expect(await near.waitUntilFinished(events, WAIT_MS_MAX)).toBeGreaterThanOrEqual(near.timestamp + DELAY_MS);
    expect(await far.getState()).toBe('delayed');
    await far.promote();
    await far.waitUntilFinished(events, WAIT_MS_MAX);
    expect(names).toEqual(['priority 1', 'priority 2', 'priority 3', 'near', 'far']);
    expect(app.errors).toEqual([]);
  });

  it('retries a job, and reports each step as an event', async () => {
    const { app, queue, events } = start('retries');
    const seen: string[] = [];
    for (const name of ['active', 'progress', 'delayed', 'completed', 'failed'] as const)
      events.on(name, () => seen.push(name));
    app.worker(workerPort, async (job) => {
      if (job.attemptsMade < job.data.failures) throw new Error('not yet');
      await job.updateProgress(50);
      return job.attemptsMade;
    });
    const options = { attempts: 2, backoff: { type: 'fixed', delay: 20 } };
    await queue.add('recovers', { failures: 1 }, options);
    await expect.poll(() => seen.join(' ')).toBe('active delayed active progress completed');
    seen.length = 0;
    await queue.add('fails', { failures: 2 }, options);
    await expect.poll(() => seen.join(' ')).toBe('active delayed active failed');
    expect(await queue.getJobs(['failed'])).toMatchObject([{ name: 'fails', failedReason: 'not yet' }]);
    expect(app.errors).toEqual([]);
  });

  it('repeats the job of a scheduler', async () => {
    const { app, queue } = start('schedulers');
    app.worker(workerPort, async ({ data }) => data.text);
    await queue.upsertJobScheduler('often', { every: 100, limit: 3 }, { data: { text: 'tick' } });
    await queue.upsertJobScheduler('yearly', { pattern: '0 0 1 1 *', startDate: Date.now() + TTL_MS });
    await expect.poll(() => queue.getCompleted()).toMatchObject(seedsUpTo(3).map(() => ({ returnvalue: 'tick' })));
    expect((await queue.getJobSchedulers()).map(({ key }) => key)).toContain('yearly');
    expect(await queue.removeJobScheduler('yearly')).toBe(true);
    expect(await queue.getDelayedCount()).toBe(0);
    expect(app.errors).toEqual([]);
  });

  it('runs the parent of a flow after its children', async () => {
    const { app, events } = start('flows');
    const node = (value: number, children = []) => ({ name: 'sum', queueName: 'flows', data: { value }, children });
    app.worker(
      workerPort,
      async (job) => Object.values(await job.getChildrenValues()).reduce((a, b) => a + b, job.data.value),
      { concurrency: 4 },
    );
    const leaves = seedsUpTo(20).map((value) => node(value));
    const { job } = await app.flows(producerPort).add(node(1000, [node(100, leaves), node(5)]));
    expect(await job.waitUntilFinished(events, WAIT_MS_MAX)).toBe(1315);
    expect(app.errors).toEqual([]);
  });

  it('gives a stalled job to another worker', async () => {
    const { app, queue, events } = start('stalled');
    const stalled = once(events, 'stalled');
    const job = await queue.add('abandoned', {});
    const stalling = app.worker(listenerPort, null, { lockDuration: DELAY_MS });
    expect(await stalling.getNextJob('token')).toMatchObject({ id: job.id });
    app.worker(workerPort, async () => 'rescued', { stalledInterval: 100 });
    expect(await job.waitUntilFinished(events, WAIT_MS_MAX)).toBe('rescued');
    expect((await stalled)[0]).toMatchObject({ jobId: job.id });
    expect(app.errors).toEqual([]);
  });

  it('lists its workers, trims completed jobs, and obliterates a queue', async () => {
    const { bench, app, queue } = start('upkeep');
    let completed = 0;
    const worker = app.worker(workerPort, async () => undefined, { concurrency: 20, removeOnComplete: { count: 5 } });
    worker.on('completed', () => (completed += 1));
    const jobs = seedsUpTo(200).map((n) => ({ name: 'job', data: { n } }));
    await queue.addBulk(jobs);
    await expect.poll(() => completed).toBe(jobs.length);
    expect(await queue.getJobCounts('completed', 'waiting')).toMatchObject({ completed: 5, waiting: 0 });
    expect(await queue.getWorkers()).toHaveLength(1);

    await worker.close();
    await queue.addBulk(jobs);
    await queue.obliterate();
    expect(await ioredisAt({ bench, port: listenerPort }).keys('bull:upkeep:*')).toEqual([]);
    expect(app.errors).toEqual([]);
  });
});

it('Bull runs jobs with priorities, delays and retries, and reports them to a listener', async () => {
  const bench = testBench();
  const errors: Error[] = [];
  const [producer, worker, listener] = [producerPort, workerPort, listenerPort].map((port) => {
    const queue = new Bull('classic', { redis: { host: HOST, port } }).on('error', (error) => errors.push(error));
    bench.atEnd(() => queue.close());
    return queue;
  });
  const results: string[] = [];
  listener.on('global:completed', (_, result) => results.push(JSON.parse(result)));
  await once(listener, 'registered:global:completed');
  for (const priority of [2, 1]) await producer.add({ text: `priority ${priority}` }, { priority });
  void worker.process(async ({ data, attemptsMade }) => {
    if (attemptsMade < data.failures) throw new Error('not yet');
    return data.text;
  });
  await expect.poll(() => results).toEqual(['priority 1', 'priority 2']);

  const job = await producer.add({ text: 'retried', failures: 1 }, { delay: DELAY_MS, attempts: 2, backoff: 20 });
  expect(await job.finished()).toBe('retried');
  await expect.poll(() => results.slice(2)).toEqual(['retried']);
  expect(await listener.getJobCounts()).toMatchObject({ completed: 3, failed: 0, delayed: 0, waiting: 0 });
  expect(errors).toEqual([]);
});

it("Socket.IO's adapter broadcasts, serves rooms and fetches the sockets of all servers", async () => {
  const bench = testBench();
  const startServer = async (port: number) => {
    const [publisher, subscriber] = [ioredisAt({ bench, port }), ioredisAt({ bench, port })];
    const http = createServer();
    const io = new Server(http, { adapter: createAdapter(publisher, subscriber, { requestsTimeout: WAIT_MS_MAX }) });
    await once(http.listen(0, HOST), 'listening');
    const client = connect(`ws://${HOST}:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] });
    bench.atEnd(async () => {
      client.close();
      await io.close();
      // The adapter does not await its commands, so a disconnection would reject them unhandled.
      await Promise.all([publisher.quit(), subscriber.quit()]);
    });
    const received: string[] = [];
    client.on('news', (text) => received.push(text)).on('question', (answer) => answer(port));
    await new Promise((resolve) => client.once('connect', resolve));
    return { io, id: client.id as string, received };
  };
  const ports = [producerPort, workerPort, listenerPort];
  const servers = await Promise.all(ports.map(startServer));
  const [{ io }, member] = servers;
  const idsOf = (sockets: { id: string }[]) => new Set(sockets.map(({ id }) => id));
  await expect.poll(() => io.sockets.adapter.serverCount()).toBe(servers.length);

  expect(idsOf(await io.fetchSockets())).toEqual(idsOf(servers));
  io.in(member.id).socketsJoin('room');
  expect(idsOf(await io.in('room').fetchSockets())).toEqual(idsOf([member]));
  io.to('room').emit('news', 'inside');
  io.except('room').emit('news', 'outside');
  io.emit('news', 'all');
  await expect
    .poll(() => servers.map(({ received }) => received.join(' ')))
    .toEqual(['outside all', 'inside all', 'outside all']);
  expect(new Set(await io.timeout(WAIT_MS_MAX).emitWithAck('question'))).toEqual(new Set(ports));
});

it.runIf(isEnabled(PYTHON, '-c', 'import celery, redis'))(
  'Celery runs tasks with its broker and its results in databases other than 0',
  async () => {
    const bench = testBench();
    const envOf = (broker: number, backend: number) => ({
      ...process.env,
      CELERY_BROKER_URL: `redis://${HOST}:${broker}/1`,
      CELERY_RESULT_BACKEND: `redis://${HOST}:${backend}/2`,
    });
    // A process group of its own lets the test end the worker's child too.
    const worker = spawn(PYTHON, [CELERY_APP, 'worker'], { env: envOf(workerPort, workerPort), detached: true });
    const closed = once(worker, 'close');
    let log = '';
    for (const stream of [worker.stdout, worker.stderr]) stream.on('data', (chunk) => (log += chunk));
    bench.atEnd(async () => {
      if (worker.exitCode === null) process.kill(-(worker.pid as number), 'SIGKILL');
      await closed;
    });

    const options = { env: envOf(producerPort, listenerPort), timeout: 2 * WAIT_MS_MAX };
    const { stdout } = await promisify(execFile)(PYTHON, [CELERY_APP, 'client'], options).catch((cause) =>
      expect.fail(`${cause}\nThe worker's log:\n${log}`),
    );
    expect(JSON.parse(stdout)).toEqual({
      task: 3,
      countdown: 7,
      retries: 2,
      chain: 12,
      chord: 380,
      failure: 'TypeError',
      ping: [{ 'worker@test': { ok: 'pong' } }],
    });
    expect(log).not.toMatch(/redis\.exceptions/);
    expect(await ioredisAt({ bench, port: listenerPort }).keys('*celery*')).toEqual([]);
  },
);
