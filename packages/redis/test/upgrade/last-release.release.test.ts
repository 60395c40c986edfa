/**
 * A BullMQ queue with a worker at each node, and a load of the library, through an upgrade from the last release, a
 * change to a single leader and a split. The cluster also has quotas, a consumer group and an indexed bucket.
 */
import type { Client } from '@kvorum/client';
import { Queue, Worker } from 'bullmq';
import { expect, it } from 'vitest';
import { planRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { completeOr } from '@kvorum/test-support/sample';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load, loadClient, sharedKeys } from '@kvorum/test-support/servers/load';
import { HOST } from '@kvorum/test-support/servers/platform';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { startBucketLoad } from './bucket-load.ts';
import { OUTAGE, startGroupLoad } from './group-load.ts';

const BACKLOG = 300;
const JOBS_PER_STEP = 30;
const QUEUE_PREFIX = 'bull:';
const QUEUE_BYTES_MAX = 2 ** 28;
const eventually = (value) => expect.poll(value, { timeout: 2 * WAIT_MS_MAX });

/** Sets a roomy quota on the queue, and fills another. */
async function setQuotas(client: Client) {
  await client.cluster.setQuota(QUEUE_PREFIX, { bytes: QUEUE_BYTES_MAX });
  for (const key of ['full/a', 'full/b']) await client.put(key, 'v');
  await client.cluster.setQuota('full/', { keys: 2 });
}

async function expectQuotas(client: Client) {
  await expect(client.put('full/c', 'v')).rejects.toThrow('quota exceeded');
  await eventually(() => client.cluster.quotas()).toMatchObject([
    { prefix: QUEUE_PREFIX, bytesMax: QUEUE_BYTES_MAX, keys: expect.toSatisfy((keys) => keys > BACKLOG) },
    { prefix: 'full/', keysMax: 2, keys: 2 },
  ]);
}

it('an upgrade from 0.8 and a split keep a queue running, and lose no job, entry, record or quota', async () => {
  const bench = testBench();
  const last = await Release.of('0.8');
  const { cluster, ports, start } = await planRedisCluster(bench, 3, { partitions: completeOr(12, 4) });
  ports.forEach((port, place) => cluster.start(place, { program: last.server, flags: ['--redis-port', `${port}`] }));
  await cluster.healthy();
  const load = new Load(bench, [loadClient(await cluster.connect({}, last))], { keyOf: sharedKeys(25), pauseMs: 20 });
  const patient = { timeoutMs: WAIT_MS_MAX };
  const [client, newClient] = [await cluster.connect(patient, last), await cluster.connect(patient)];
  await setQuotas(client);
  const bucket = startBucketLoad(bench, { old: client, new: newClient });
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
      await bucket.progress();
      await expectQuotas(client);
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

  const partitions = 2 * (client.layout!.groups.length - 1);
  await during(async () => {
    const split = cluster.node(0).kvorum('cluster', 'set', 'partitions', `${partitions}`, '--yes');
    expect(await outputOf(split)).toContain(`OK the cluster has ${partitions} partitions`);
  });
  await bucket.check(await cluster.connect(patient));
  await group.check();

  await queue.promoteJobs();
  await eventually(() => queue.getJobCounts()).toMatchObject({ completed: added.size, failed: 0, active: 0 });
  expect(ran).toEqual(added);
  const uncountedKeys = async () =>
    (await client.count({ prefix: QUEUE_PREFIX })) - (await client.cluster.quotas())[0].keys;
  await eventually(uncountedKeys).toBe(0);
  expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
});
