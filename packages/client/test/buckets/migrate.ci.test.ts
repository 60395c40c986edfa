/** `bucket.migrate` with several batches, and beside what else happens in a cluster. */
import { split } from '@kvorum/test-support/split';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import type { Bucket, Client } from '../../src/index.ts';
import { collect, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const increment = (count: number): number => count + 1;

async function zeros(owner: Client, name: string, count: number): Promise<Bucket<number>> {
  const bucket = owner.bucket<number>(name);
  const atomic = (from: number) => {
    const batch = owner.atomic().in(bucket);
    for (let at = from; at < Math.min(count, from + 500); at += 1) batch.put(`k${10_000 + at}`, 0);
    return batch.commit();
  };
  for (let from = 0; from < count; from += 500) await atomic(from);
  return bucket;
}

async function distinctValuesOf(bucket: Bucket<number>): Promise<number[]> {
  return [...new Set((await collect(bucket.scan())).map(({ value }) => value))];
}

it('goes on after batches in which nothing changes', async () => {
  const counts = await zeros(client, 'sparse', 1000);
  const last = vi.fn((count: number, key: string) => (key === 'k10999' ? 1 : count));
  expect(await counts.migrate({ last })).toEqual({ seen: 1000, changed: 1, deleted: 0 });
  expect(last).toHaveBeenCalledTimes(1000);
});

it('lets the other instances wait until one has done the work', async () => {
  const counts = await zeros(client, 'together', 1500);
  const instances = await Promise.all([1, 2, 3].map(() => cluster.connect()));
  const results = instances.map(async (instance) => {
    const { changed } = await instance.bucket('together').migrate({ increment });
    expect(await distinctValuesOf(counts)).toEqual([1]);
    return changed;
  });
  expect((await Promise.all(results)).reduce((sum, changed) => sum + changed)).toBe(1500);
});

it('takes over from an instance that has stopped', async () => {
  const counts = await zeros(client, 'stopped', 1500);
  // The rival commits one batch between two of this instance.
  const rival = () => counts.migrate({ increment }, { onProgress: () => Promise.reject(new Error('crash')) });
  const onProgress = vi.fn().mockImplementationOnce(() => expect(rival()).rejects.toThrow('crash'));
  expect((await counts.migrate({ increment }, { onProgress })).changed).toBeLessThan(1500);
  expect(await distinctValuesOf(counts)).toEqual([1]);
});

it('neither undoes nor revives what a writer has changed since the scan', async () => {
  const counts = await zeros(client, '{stale}', 600);
  const write = () => Promise.all([counts.put('k10550', 10), counts.delete('k10560')]);
  await counts.migrate({ increment }, { onProgress: vi.fn().mockImplementationOnce(write) });
  expect([await distinctValuesOf(counts), await counts.count()]).toEqual([[1, 11], 599]);
});

it('finishes beside writers that never leave a record alone', async () => {
  const counts = await zeros(client, 'hot', 20);
  let isMigrating = true;
  let writes = 0;
  const writers = [1, 2].map(async () => {
    const own = (await cluster.connect()).bucket<number>('hot');
    for (; isMigrating; writes += 1) await own.update('k10007', (count) => count! + 1);
  });
  await vi.waitUntil(() => writes > 0, { interval: 1, timeout: 60_000 });
  await counts.migrate({ large: (count: number) => count + 1_000_000 }).finally(() => (isMigrating = false));
  await Promise.all(writers);
  expect(await distinctValuesOf(counts)).toEqual([1_000_000, 1_000_000 + writes]);
});

it('halves a batch whose results are too large for one commit', async () => {
  const counts = await zeros(client, 'large', 8);
  expect(await counts.migrate({ grow: () => 'x'.repeat(500_000) })).toMatchObject({ changed: 8 });
});

it('continues across a split and the loss of a leader', async () => {
  await using own = await startTestCluster({ nodes: 3, partitions: 1 });
  const counts = await zeros(await own.connect({ timeoutMs: 60_000 }), 'split', 1200);
  const onProgress = vi
    .fn()
    .mockImplementationOnce(() => split(own.client, 3))
    .mockImplementationOnce(async () => own.restart(await own.leaderOf('split/k11100')));
  expect(await counts.migrate({ increment }, { onProgress })).toMatchObject({ changed: 1200 });
  expect(await distinctValuesOf(counts)).toEqual([1]);
});
