/** Transactions whose every run meets another write, against a real cluster. */
import { encodeUtf8 } from '@kvorum/common';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Reservation } from '../../src/core/internal.ts';
import type { Transaction } from '../../src/index.ts';
import { transactionPartsOf } from '../../src/internal.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;

it('reserves rarely while a client contends only with itself', { tags: 'release' }, async () => {
  const own = await cluster.connect();
  const acquire = vi.spyOn(Reservation.prototype, 'acquire');
  onTestFinished(() => acquire.mockRestore());
  const increment = async (tx: Transaction) => tx.put('self', `${Number((await tx.get('self'))?.text ?? 0) + 1}`);
  await Promise.all(Array.from({ length: 100 }, () => own.transaction(increment)));
  expect((await own.get('self'))?.text).toBe('100');
  expect(acquire.mock.calls.length).toBeGreaterThan(0);
  expect(acquire.mock.calls.length).toBeLessThan(50);
});

it('reports the reads and commits to onServed, and no reservation', async () => {
  const onServed = vi.fn();
  await client.transaction(
    async (tx) => {
      await tx.get('served');
      if (tx.attempt === 1) await client.outsideTransaction(() => client.put('served', 'outside'));
      tx.put('served', 'inside');
    },
    { onServed },
  );
  expect(onServed).toHaveBeenCalledTimes(4);
});

it.each([[['one']], [['a', 'b', 'c', 'd', 'e']]])('commits although %j is written during every run', async (keys) => {
  const writes: Promise<unknown>[] = [];
  await client.transaction(
    async (tx) => {
      await Promise.all(keys.map((key) => tx.get(key)));
      writes.push(...keys.map((key) => client.outsideTransaction(() => client.add(key, 1))));
      await client.get('pause');
      for (const key of keys) tx.add(key, 1000);
    },
    { attempts: 20 },
  );
  await Promise.all(writes);
  const sums = (await client.getMany(keys)).map((found) => Number(found?.text));
  expect(sums).toEqual(keys.map(() => 1000 + writes.length / keys.length));
});

it('commits although the send window is full of writes that wait for its reservation', async () => {
  const writes: Promise<unknown>[] = [];
  await client.transaction(
    async (tx) => {
      await tx.get('{flood}');
      writes.push(
        ...Array.from({ length: 4 }, () =>
          client.outsideTransaction(() => client.put('{flood}', new Uint8Array(600_000), { timeoutMs: 60_000 })),
        ),
      );
      await client.get('pause');
      await tx.get('{flood}/more');
      tx.put('{flood}/done', '');
    },
    { attempts: 20 },
  );
  await Promise.all(writes);
  expect(await client.get('{flood}/done')).toBeDefined();
});

it('still conflicts with a function that awaits its own write', async () => {
  const transaction = client.transaction(
    async (tx) => {
      await tx.get('own');
      await client.outsideTransaction(() => client.put('own', 'outside'));
      tx.put('own', 'inside');
    },
    { attempts: 3 },
  );
  await expect(transaction).rejects.toMatchObject(refusal('conflict', /3 attempts/));
  expect((await client.get('own'))?.text).toBe('outside');
});

it('reads the TTLs and leases of keys that keep changing, at one instant', async () => {
  const parts = transactionPartsOf(client);
  const lease = await client.lease({ ttlMs: 3_600_000 });
  const keys = ['ttl', 'leased', 'plain', 'other', 'absent'].map(encodeUtf8);
  const writeAll = () =>
    client
      .atomic()
      .put('ttl', 'v', { ttlMs: 3_600_000 })
      .put('leased', 'v', { lease })
      .put('plain', 'v')
      .put('other', 'v')
      .commit();
  const readAll = () => writeAll().then(() => Promise.all(keys.map((key) => parts.read(key, true))));
  const reads = await parts.snapshot(keys, readAll, { withTtl: true, mayPause: true });
  expect(reads.map(({ found, expiresInMs = 0 }) => [found?.value.length, expiresInMs > 1_000_000])).toEqual([
    [1, true],
    [1, true],
    [1, false],
    [1, false],
    [undefined, false],
  ]);
  await expect(parts.snapshot(keys, readAll, { withTtl: true, mayPause: false })).rejects.toMatchObject({
    code: 'conflict',
  });
  await lease.revoke();
});
