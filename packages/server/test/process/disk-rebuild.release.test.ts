/** A follower that the majority has outgrown catches up by itself once the data fits its volume again. */
import { expect, it } from 'vitest';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { fill } from '@kvorum/test-support/servers/disks';
import { onVolumes, usedShare } from '@kvorum/test-support/servers/volumes';

const VALUE = 'v'.repeat(50_000);
const KEYS = 600;
const keyOf = (number: number): string => `k/${number % 5}/${number}`;

it.for([
  { partitions: 1, restarts: false },
  { partitions: 3, restarts: true },
])('a full follower rebuilds its replicas after deletes: %o', async ({ partitions, restarts }, { skip }) => {
  const { cluster, client, disks } = await onVolumes(skip, [128, 128, 16], partitions);
  const [, , small = ''] = disks;
  for (let from = 0; from < KEYS; from += 10)
    await Promise.all(Array.from({ length: 10 }, (_, place) => client.put(keyOf(from + place), VALUE)));
  await cluster.server(2).logged(/the replicas of this node need about/);
  if (restarts) {
    fill(small);
    await cluster.server(2).end('SIGKILL');
    cluster.start(2);
  }

  for (const fifth of [0, 1, 2, 3]) await client.deletePrefix(`k/${fifth}/`);
  await cluster.server(2).logged(/recovery complete/);
  await until('free space', WAIT_MS_MAX, () => usedShare(small) < 0.8);

  // The rebuilt node survives a restart, and is needed for the majority.
  await cluster.server(2).end('SIGKILL');
  cluster.start(2);
  await cluster.healthy();
  await cluster.server(0).end('SIGKILL');
  await client.put('resumed', VALUE);
  expect((await client.get(keyOf(4)))?.text).toBe(VALUE);
  expect(await client.get(keyOf(3))).toBeUndefined();
  expect(await cluster.server(2).status()).toMatchObject({ diskLow: false, diskFull: false });
});
