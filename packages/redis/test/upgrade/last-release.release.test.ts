/**
 * A BullMQ queue with a worker at each node, and a load of the library, through an upgrade from the last release and a
 * change to a single leader. The cluster also has quotas and a consumer group.
 */
import type { Client } from '@kvorum/client';
import { Queue, Worker } from 'bullmq';
import { expect, it } from 'vitest';
import { planRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load, loadClient, sharedKeys } from '@kvorum/test-support/servers/load';
import { HOST } from '@kvorum/test-support/servers/platform';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { OUTAGE, startGroupLoad } from './group-load.ts';

const BACKLOG = 300;
const JOBS_PER_STEP = 30;
const QUEUE_PREFIX = 'bull:';
const QUEUE_BYTES_MAX = 2 ** 28;
const eventually = (value) => expect.poll(value, { timeout: 2 * WAIT_MS_MAX });

/** Sets a roomy quota on the queue, and fills another. The returned function checks that both still hold. */
async function setQuotas(client: Client) {
  await client.cluster.setQuota(QUEUE_PREFIX, { bytes: QUEUE_BYTES_MAX });
  for (const key of ['full/a', 'full/b']) await client.put(key, 'v');
  await client.cluster.setQuota('full/', { keys: 2 });
  return async () => {
    await expect(client.put('full/c', 'v')).rejects.toThrow('quota exceeded');
    await eventually(() => client.cluster.quotas()).toMatchObject([
      { prefix: QUEUE_PREFIX, bytesMax: QUEUE_BYTES_MAX, keys: expect.toSatisfy((keys) => keys > BACKLOG) },
      { prefix: 'full/', keysMax: 2, keys: 2 },
    ]);
  };
}

it('an upgrade from 0.7 keeps a queue running, and loses no job, entry or quota', async () => {
  const bench = testBench();
  const last = await Release.of('0.7');
  const { cluster, ports, start } = await planRedisCluster(bench, 3);
  ports.forEach((port, place) => cluster.start(place, { program: last.server, flags: ['--redis-port', `${port}`] }));
  await cluster.healthy();
  const load = new Load(bench, [loadClient(await cluster.connect({}, last))], { keyOf: sharedKeys(25), pauseMs: 20 });
  const client = await cluster.connect({}, last);
  const expectQuotas = await setQuotas(client);
  const group = await startGroupLoad(bench, ports);

  const [added, ran] = [new Set(), new Set()];
  const at = (port) => ({ connection: { host: HOST, port } });
  // A restart breaks connections, and can cost a worker the locks of its jobs.
  const recovery = { lockDuration: 10_000, stalledInterval: 5000, maxStalledCount: 10 };
  const queue = new Queue('mail', at(ports[0])).on('error', () => undefined);
  const workers = ports.map((port) =>
    new Worker('mail', async ({ id }) => void ran.add(id), { ...at(port), ...recovery, concurrency: 10 }).on(
      'error',
      () => undefined,
    ),
  );
  bench.atEnd(() => Promise.all([queue.close(), ...workers.map((worker) => worker.close(true))]));
  const backlog = Array.from({ length: BACKLOG }, () => ({ name: 'later', data: {}, opts: { delay: 3_600_000 } }));
  for (const { id } of await queue.addBulk(backlog)) added.add(id);

  /** Adds jobs and entries during a step, and until the workers and consumers have taken more of them after it. */
  const during = async (step) => {
    let isDone = false;
    const produce = async () => {
      while (!isDone) {
        await eventually(() => added.size - ran.size).toBeLessThan(BACKLOG + 2 * JOBS_PER_STEP);
        await queue.add('now', {}, { jobId: `job-${added.size}` }).then(
          ({ id }) => added.add(id),
          ({ message }) => expect(message).toMatch(OUTAGE),
        );
      }
    };
    const append = async () => {
      while (!isDone) await group.add();
    };
    const run = async () => {
      await step();
      await eventually(() => ran.size).toBeGreaterThan(ran.size + JOBS_PER_STEP);
      await group.progress();
      await expectQuotas();
    };
    await Promise.all([produce(), append(), run().finally(() => (isDone = true))]);
  };
  await during(() => load.progress(100));
  for (const place of [1, 0, 2]) {
    await during(async () => {
      await cluster.server(place).end('SIGTERM');
      start(place);
      await cluster.healthy();
    });
  }
  await during(() => outputOf(cluster.node(0).kvorum('cluster', 'finalize')));
  await during(async () => {
    await outputOf(cluster.node(0).kvorum('cluster', 'set', 'leaders', 'single', '--yes'));
    await eventually(async () => (await cluster.server(0).status()).groups.every(({ leading }) => leading)).toBe(true);
  });
  await load.check(cluster.client());
  await group.check();

  await queue.promoteJobs();
  await eventually(() => queue.getJobCounts()).toMatchObject({ completed: added.size, failed: 0, active: 0 });
  expect(ran).toEqual(added);
  const uncountedKeys = async () =>
    (await client.count({ prefix: QUEUE_PREFIX })) - (await client.cluster.quotas())[0].keys;
  await eventually(uncountedKeys).toBe(0);
  expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
});
