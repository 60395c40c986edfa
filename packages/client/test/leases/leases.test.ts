/** Leases through the public API, on the in-process cluster. Timing is tested in engine.ci.test.ts. */
import { once } from 'node:events';
import { KvorumError } from '@kvorum/common';
import type { TestCluster } from '@kvorum/testing';
import { ManualClock, startTestCluster } from '@kvorum/testing';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Calls } from '../../src/calls/boundary/calls.ts';
import { lossSignal } from '../../src/coordination/leases/loss-signal.ts';
import { KeptLease } from '../../src/core/leases/kept-lease.ts';
import type { Client } from '../../src/index.ts';

const LONG = { ttlMs: 600_000 };
/** Its home is a group that the cluster does not have. */
const FOREIGN_ID = '000000000007ff';

let cluster: TestCluster;
let client: Client;
let other: Client;

beforeAll(async () => {
  cluster = await startTestCluster({ partitions: 4 });
  client = cluster.client;
  other = await cluster.connect();
});
afterAll(() => cluster.close());

const keysWith = (prefix: string): string[] => Array.from({ length: 16 }, (_, index) => `${prefix}${index}`);

it('deletes its keys in every partition when it is revoked', async () => {
  const lease = await client.lease(LONG);
  const puts = keysWith('many/').map((key, index) =>
    index % 2 === 0 ? client.put(key, 'v', { lease }) : other.put(key, 'v', { lease: lease.id }),
  );
  expect(new Set((await Promise.all(puts)).map(({ served }) => served.group)).size).toBe(4);
  expect(await other.leases.get(lease.id)).toMatchObject({ id: lease.id, ...LONG, keyCount: 16 });
  expect(await other.leases.list()).toContainEqual(expect.objectContaining({ id: lease.id }));
  await lease.revoke();
  await lease.revoke();
  expect(lease.signal.reason).toMatchObject({ code: 'cancelled' });
  expect(lease.heldUntil).toBeLessThanOrEqual(performance.now());
  expect(await other.count({ prefix: 'many/' })).toBe(0);
  for (const key of keysWith('many/'))
    await expect(other.put(key, 'v', { lease: lease.id })).rejects.toMatchObject({ code: 'lease-expired' });
});

it('expires without renewals, and accepts no write once its signal has aborted', async () => {
  const lease = await client.lease({ ttlMs: 1000, renew: false });
  if (!lease.signal.aborted) await once(lease.signal, 'abort');
  await expect(client.put('late', 'v', { lease })).rejects.toMatchObject({ code: 'lease-expired' });
  await vi.waitFor(async () => expect(await client.leases.get(lease.id)).toBeUndefined(), { timeout: 30_000 });
  await lease.revoke();
});

it('is renewed, kept and revoked by its id', async () => {
  const lease = await client.lease({ ...LONG, renew: false });
  const { id, heldUntil } = lease;
  expect(await client.leases.renew(id)).toMatchObject({ id, ...LONG });
  expect(lease.heldUntil).toBeGreaterThan(heldUntil);
  const kept = await other.leases.keep(id);
  expect(await other.leases.revoke(id)).toEqual({ existed: true });
  expect(kept.signal.aborted).toBe(true);
  for (const gone of [id, FOREIGN_ID]) {
    expect(await other.leases.get(gone)).toBeUndefined();
    expect(await other.leases.revoke(gone)).toEqual({ existed: false });
    for (const call of [() => other.leases.renew(gone), () => other.put('k', 'v', { lease: gone })])
      await expect(call()).rejects.toMatchObject({ code: 'lease-expired', outcome: 'not-applied' });
  }
});

it('is revoked when its client closes', async () => {
  const closing = await cluster.connect();
  const lease = await closing.lease(LONG);
  await Promise.all(keysWith('closing/').map((key) => closing.put(key, 'v', { lease })));
  await closing.close();
  expect(lease.signal.reason).toMatchObject({ code: 'closed' });
  expect(await client.count({ prefix: 'closing/' })).toBe(0);
});

it('guards writes with a lock, and ties keys to it', async () => {
  const held = await client.mutex('job', LONG).acquire();
  await client.put('{job}/state', 'busy', { guard: held, lease: held.lease });
  await held.release();
  await expect(client.put('{job}/state', 'late', { guard: held })).rejects.toMatchObject({ code: 'lock-lost' });
  expect(await client.get('{job}/state')).toBeUndefined();
});

it.each<[string, (signal: AbortSignal) => boolean]>([
  ['aborted', (signal) => signal.aborted],
  ['reason', (signal) => signal.reason instanceof KvorumError],
  ['AbortSignal.any', (signal) => AbortSignal.any([signal]).aborted],
])('shows a loss in %s after a pause, before any timer has fired', (_name, isLost) => {
  const clock = new ManualClock();
  const signal = lossSignal(new Calls(clock), new KeptLease(clock, 1024, 1000, 0), (end) => end);
  expect(isLost(signal)).toBe(false);
  vi.spyOn(clock, 'monotonicMs').mockReturnValue(900);
  expect(isLost(signal)).toBe(true);
  expect(() => signal.throwIfAborted()).toThrow('was not renewed');
});

it.each([
  undefined,
  {},
  { ttl: 10 },
  { ...LONG, renew: 'no' },
  ...[0, -1, NaN, 1500.5, '10s', 2 ** 31].map((ttlMs) => ({ ttlMs })),
])('refuses the options %j', async (options) => {
  await expect(client.lease(options as never)).rejects.toMatchObject({ code: 'bad-request', outcome: 'not-applied' });
});

it.each(['', 'lease', '0'.repeat(14), 7])('refuses the id %j', async (id) => {
  await expect(client.leases.get(id as string)).rejects.toMatchObject({ code: 'bad-request' });
});

it('says that a failed read of leases has applied nothing', async () => {
  await using small = await startTestCluster({ nodes: 1, partitions: 1 });
  const { leases } = small.client;
  const { id } = await small.client.lease(LONG);
  small.partition([small.client]);
  const failure = { code: 'unavailable', outcome: 'not-applied' };
  await Promise.all([
    expect(leases.get(id, { timeoutMs: 50 })).rejects.toMatchObject(failure),
    expect(leases.list({ timeoutMs: 50 })).rejects.toMatchObject(failure),
  ]);
});
