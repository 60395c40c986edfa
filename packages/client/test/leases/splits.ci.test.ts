/** Leases and locks through the public API, used by clients that have not heard of a split yet. */
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { names } from '@kvorum/test-support/core/rig';
import { split } from '@kvorum/test-support/split';
import type { Client } from '../../src/index.ts';

/** Long enough that no renewal or expiry happens during a test. */
const LONG = { ttlMs: 600_000 };
const KEYS = names(12);

async function setUp() {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  onTestFinished(() => cluster.close());
  return { cluster, admin: cluster.client };
}

const connectAll = (cluster: { connect(): Promise<Client> }, count: number): Promise<Client[]> =>
  Promise.all(Array.from({ length: count }, () => cluster.connect()));

it('extends a lease to the children that get its next keys', async () => {
  const { cluster, admin } = await setUp();
  const { id } = await admin.lease(LONG);
  const [single, atomic, idempotent] = (await connectAll(cluster, 3)) as [Client, Client, Client];
  await split(admin, 4);

  const transaction = atomic.atomic();
  for (const key of KEYS) transaction.put(`atomic/${key}`, '', { lease: id });
  await Promise.all([
    transaction.commit(),
    ...KEYS.map((key) => single.put(`single/${key}`, '', { lease: id })),
    ...KEYS.map((key) => idempotent.put(`idempotent/${key}`, '', { lease: id, idempotencyKey: key })),
  ]);
  expect(await admin.leases.get(id)).toMatchObject({ keyCount: 3 * KEYS.length });
  await admin.leases.revoke(id);
  expect(await admin.count({ prefix: '' })).toBe(0);
});

it('keeps locks listed, guarding and releasable, and a semaphore full', async () => {
  const { cluster, admin } = await setUp();
  const [holder, lister, leaseLister] = (await connectAll(cluster, 3)) as [Client, Client, Client];
  const semaphores = KEYS.map((name) => holder.namespace('app/').semaphore(name, 2, LONG));
  const held = await Promise.all([...semaphores, ...semaphores].map((semaphore) => semaphore.acquire()));
  await split(admin, 4);

  const { locks } = await lister.locks.list();
  expect(locks.map(({ nameText, holders }) => [nameText, holders.length])).toEqual(KEYS.map((k) => [`app/${k}`, 2]));
  const leases = await leaseLister.namespace('app/').leases.list();
  expect(leases.map(({ id }) => id)).toEqual(held.map(({ lease }) => lease.id).sort());
  expect(await Promise.all(semaphores.map((semaphore) => semaphore.tryAcquire()))).toEqual(KEYS.map(() => undefined));

  const app = holder.namespace('app/');
  await Promise.all(held.map((guard, at) => app.put(`${at}`, '', { guard, lease: guard.lease })));
  await Promise.all(held.map((each) => each.release()));
  for (const guard of held) await expect(app.put('late', '', { guard })).rejects.toMatchObject({ code: 'lock-lost' });
  expect([(await admin.locks.list()).locks, await admin.count({ prefix: '' })]).toEqual([[], 0]);
});
