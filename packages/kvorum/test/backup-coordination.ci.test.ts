/** What backup, restore and verify do with TTLs, leases, locks and watches, on clusters in this process. */
import { once } from 'node:events';
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { startTestCluster } from '@kvorum/testing';
import { expect, it } from 'vitest';

const HOUR_MS = 3_600_000;

async function backupOf(client: Client): Promise<() => Readable> {
  const blocks = await Readable.from(client.backup()).toArray();
  return () => Readable.from(blocks);
}

it('keeps TTLs, leaves out leased keys and locks, and repeats no fencing token', async () => {
  await using source = await startTestCluster({ partitions: 3 });
  await source.client.put('plain', '1');
  await source.client.put('timed', '2', { ttlMs: HOUR_MS });
  await source.client.put('leased', '3', { lease: await source.client.lease({ ttlMs: HOUR_MS }) });
  await source.client.mutex('job').acquire();
  expect(await source.client.verify()).toMatchObject({ keys: 3, differing: 0 });
  const backup = await backupOf(source.client);
  let { token } = await source.client.mutex('{job}/later').acquire();

  for (const partitions of [1, 2]) {
    await using target = await startTestCluster({ nodes: 1, partitions });
    const { client } = target;
    expect(await client.restore(backup)).toBe(2);
    expect(await client.ttl('plain')).toMatchObject({ expiresInMs: undefined });
    const remainingMs = (await client.ttl('timed'))?.expiresInMs;
    expect(remainingMs).toBeLessThanOrEqual(HOUR_MS);
    expect(remainingMs).toBeGreaterThan(HOUR_MS / 2);
    expect(await client.get('leased')).toBeUndefined();
    const held = await client.mutex('job').tryAcquire();
    expect(held?.token).toBeGreaterThan(token);
    token = held?.token ?? 0;
  }
});

it('repeats no fencing token in two restores of a backup whose cluster was itself just restored', async () => {
  await using source = await startTestCluster({ nodes: 1, partitions: 1 });
  await source.client.restore(await backupOf(source.client));
  const backup = await backupOf(source.client);
  const firstToken = async (): Promise<number> => {
    await using target = await startTestCluster({ nodes: 1, partitions: 1 });
    await target.client.restore(backup);
    return (await target.client.mutex('job').acquire()).token;
  };
  const earlier = await firstToken();
  expect(await firstToken()).toBeGreaterThan(earlier);
});

it('ends the locks and resets the watches of the cluster that it restores into', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 3 });
  const { client } = cluster;
  const backup = await backupOf(client);
  const held = await client.mutex('job', { ttlMs: 1000 }).acquire();
  const lost = once(held.signal, 'abort');
  await using watch = client.watch({ prefix: '' });
  await watch.ready;

  await client.restore(backup);
  await expect(client.put('{job}/n', '1', { guard: held })).rejects.toMatchObject({ code: 'lock-lost' });
  await lost;
  const isReset = ({ type }: { readonly type: string }): boolean => type === 'reset';
  expect(await Readable.from(watch).some(isReset)).toBe(true);
});
