/** The queue of `update` calls, and the TTL of a key that `update` creates. */
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { WAITING_UPDATES_MAX } from '../../src/records/transactions/update-queue.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const counts = client.bucket<number>('counts');
const increment = (count = 0): number => count + 1;

/** A callback that stays pending until `finish`. */
function pending() {
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const change = vi.fn((count?: number) => finished.then(() => increment(count)));
  return {
    change,
    finish,
    started: () => vi.waitFor(() => expect(change).toHaveBeenCalled(), { interval: 1, timeout: 60_000 }),
  };
}

it('runs each update of a key once, in call order, through any bucket', async () => {
  const change = vi.fn(increment);
  const results = await Promise.all(
    Array.from({ length: 100 }, (_, index) =>
      index % 2 === 0 ? counts.update('a/b', change) : client.bucket<number>('counts/a').update('b', change),
    ),
  );
  expect(results).toEqual(results.map((_, index) => index + 1));
  expect(change).toHaveBeenCalledTimes(100);
});

it('continues after a callback that throws', async () => {
  const error = new Error('no');
  const fail = (): number => {
    throw error;
  };
  const changes = [increment, fail, () => Promise.reject(error), increment];
  const outcomes = await Promise.allSettled(changes.map((change) => counts.update('throws', change)));
  expect(outcomes).toMatchObject([{ value: 1 }, { reason: error }, { reason: error }, { value: 2 }]);
});

it('drops a waiting update that is cancelled or times out, and delays no other key', async () => {
  const { change, finish } = pending();
  const abort = new AbortController();
  const dropped = vi.fn(increment);
  const first = counts.update('waits', change);
  const cancelled = counts.update('waits', dropped, { signal: abort.signal });
  const late = counts.update('waits', dropped, { timeoutMs: 20 });
  const last = counts.update('waits', increment);
  abort.abort();
  await expect(cancelled).rejects.toMatchObject(refusal('cancelled'));
  await expect(late).rejects.toMatchObject(refusal('unavailable', /earlier updates/));
  expect(await counts.update('other', increment)).toBe(1);
  finish();
  expect(await Promise.all([first, last])).toEqual([1, 2]);
  expect(dropped).not.toHaveBeenCalled();
});

it('ends an update whose callback hangs by its signal or timeout', async () => {
  const { change, started } = pending();
  const abort = new AbortController();
  const cancelled = counts.update('ended', change, { signal: abort.signal });
  await started();
  abort.abort();
  await expect(cancelled).rejects.toMatchObject(refusal('cancelled'));
  const late = counts.update('ended', change, { timeoutMs: 100 });
  const next = counts.update('ended', increment);
  await expect(late).rejects.toMatchObject(refusal('unavailable'));
  expect(await next).toBe(1);
});

it('lets the next update overtake a slow callback, and loses no write', async () => {
  await using impatient = await cluster.connect({ timeoutMs: 1000 });
  const bucket = impatient.bucket<number>('counts');
  const { change, finish } = pending();
  const slow = bucket.update('slow', change);
  expect(await bucket.update('slow', increment)).toBe(1);
  finish();
  expect(await slow).toBe(2);
});

it('runs an update that a callback of the same key starts', async () => {
  await using patient = await cluster.connect({ timeoutMs: 3_600_000 });
  const bucket = patient.bucket<number>('counts');
  const inner = () => patient.outsideTransaction(() => bucket.update('nested', () => 10));
  const outer = bucket.update('nested', async (count) => (count ?? (await inner())) + 1);
  expect(await outer).toBe(11);
});

it('fails all waiting updates together in an outage', async () => {
  await using own = await startTestCluster({ nodes: 1, partitions: 1 });
  const cutOff = await own.connect({ timeoutMs: 500 });
  own.partition([cutOff]);
  const bucket = cutOff.bucket<number>('counts');
  const outcomes = await Promise.allSettled(Array.from({ length: 1000 }, () => bucket.update('n', increment)));
  expect(outcomes).toMatchObject(outcomes.map(() => ({ reason: { retryable: true, outcome: 'not-applied' } })));
});

it('bounds the waiting updates, and rejects them when the client closes', async () => {
  const own = await cluster.connect({ timeoutMs: 3_600_000 });
  const bucket = own.bucket<number>('counts');
  const { change, started } = pending();
  void bucket.update('full', change).catch(() => undefined);
  await started();
  const codes = Array.from({ length: WAITING_UPDATES_MAX }, () =>
    bucket.update('full', increment).catch(({ code }: { code: string }) => code),
  );
  await expect(bucket.update('full', increment)).rejects.toMatchObject(refusal('busy'));
  await own.close({ force: true });
  expect(new Set(await Promise.all(codes))).toEqual(new Set(['closed']));
});

it('finishes the waiting updates in a graceful close', async () => {
  const own = await cluster.connect();
  const updates = [1, 2, 3].map(() => own.bucket<number>('counts').update('closing', increment));
  await own.close();
  expect(await Promise.all(updates)).toEqual([1, 2, 3]);
});

it('with keepTtl, gives the TTL of the call or bucket only to a new key', async () => {
  const limits = client.bucket<number>('limits', { ttlMs: 60_000 });
  await limits.update('bucket', increment, { keepTtl: true });
  await limits.update('call', increment, { keepTtl: true, ttlMs: 120_000 });
  await limits.update('call', increment, { keepTtl: true, ttlMs: 600_000 });
  await limits.update('call', increment, { keepTtl: true });
  const ttls = await Promise.all(['bucket', 'call'].map((key) => limits.ttl(key)));
  expect(ttls.map((ttl) => Math.round((ttl?.expiresInMs ?? 0) / 60_000))).toEqual([1, 2]);
});
