/** Writes through the client inside the function of a transaction or an update. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { collect, refusal, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const ESCAPES = refusal('bad-request', /tx\.put.*outsideTransaction/);
const counts = client.bucket<number>('counts');

const enclosers = {
  transaction: (work: () => Promise<unknown>) => client.transaction((tx) => tx.get('outer').then(work)),
  update: (work: () => Promise<unknown>) => counts.update('outer', () => work().then(() => 1)),
};

function signal(): { promise: Promise<void>; resolve: () => void } {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((settle) => (resolve = settle));
  return { promise, resolve };
}

it.each(Object.entries(enclosers))('refuses every write inside the function of %s', async (name, enclose) => {
  const view = client.namespace(`${name}/`);
  const buckets = [view.bucket('plain'), view.bucket('indexed', { indexes: { n: { key: (n) => n } } })];
  const { version } = await view.put('k', '1');
  const writes = [
    () => client.put(`${name}/k`, '2'),
    () => view.put('k', '2', { ttlMs: 60_000 }),
    () => view.cas('k', { expected: '1' }, '2'),
    () => view.add('k', 1),
    () => view.delete('k'),
    () => view.deletePrefix('k'),
    () => view.touch('k', 60_000),
    () => view.persist('k'),
    () => view.revert('k', version),
    () => view.revertPrefix('k', { to: '1s' }),
    () => view.atomic().put('k', '2').commit(),
    () => view.transaction((tx) => tx.put('k', '2')),
    () => view.mutex('m').run(() => view.put('k', '2')),
    ...buckets.flatMap((bucket) => [
      () => bucket.put('k', 2),
      () => bucket.create('k', 2),
      () => bucket.cas('k', { expectedVersion: 0 }, 2),
      () => bucket.update('k', () => 2),
      () => bucket.delete('k'),
      () => bucket.touch('k', 60_000),
      () => bucket.persist('k'),
      () => bucket.revert('k', version),
      () => bucket.clear(),
      () => bucket.migrate({}),
      () => view.atomic().in(bucket).put('k', 2).commit(),
    ]),
    () => buckets[1].reindex(),
  ];
  for (const write of writes) await expect(enclose(write), String(write)).rejects.toMatchObject(ESCAPES);
  expect(await collect(view.scan())).toMatchObject([{ keyText: 'k', version }]);
});

it.each(Object.entries(enclosers))('allows reads, other clients and explicit writes in %s', async (name, enclose) => {
  await using other = await cluster.connect();
  await enclose(async () => {
    await other.add(`explicit-${name}`, 1);
    await client.outsideTransaction(async () => {
      await client.add(`explicit-${name}`, 1);
      await client.transaction((tx) => tx.add(`explicit-${name}`, 1));
    });
    await client.atomic().get('a').commit();
    await client.transaction((tx) => tx.get('a'));
    await client
      .bucket('unbuilt', { indexes: { n: { key: (n) => n } } })
      .index('n')
      .getAll(1);
    await expect(other.transaction(() => client.put('a', '1'))).rejects.toMatchObject(ESCAPES);
    await expect(client.put('a', '1')).rejects.toMatchObject(ESCAPES);
  });
  expect((await client.get(`explicit-${name}`))?.text).toBe('3');
});

it('refuses a write that follows a read which the function has left pending', async () => {
  let write: Promise<unknown> | undefined;
  await client.transaction((tx) => {
    write = tx.get('a').then(() => client.put('pending', '1').catch((error: unknown) => error));
  });
  expect(await write).toMatchObject(ESCAPES);
});

it('lets concurrent code write, and work that has outlived its attempt', async () => {
  const [hasBegun, mayWrite] = [signal(), signal()];
  const concurrent = hasBegun.promise.then(() => client.add('free', 1));
  let outliving: Promise<unknown> | undefined;
  await client.transaction(() => {
    outliving = mayWrite.promise.then(() => client.add('free', 1));
  });
  await client.transaction(async () => {
    hasBegun.resolve();
    mayWrite.resolve();
    await Promise.all([concurrent, outliving]);
  });
  expect((await client.get('free'))?.text).toBe('2');
});

it("lets listeners write, also if a transaction's function has caused their event", async () => {
  const lease = await client.lease({ ttlMs: 60_000 });
  const writes: Promise<unknown>[] = [];
  const write = () => void writes.push(client.add('listeners', 1));
  lease.signal.addEventListener('abort', write);
  await client.transaction(async () => {
    const changed = signal();
    await using mirror = await client.mirror('mirrored/');
    mirror.onChange(write);
    mirror.onChange(changed.resolve);
    await client.outsideTransaction(() => client.put('mirrored/a', '1'));
    await Promise.all([changed.promise, once(lease.signal, 'abort'), lease.revoke()]);
    await Promise.all(writes);
  });
  expect((await client.get('listeners'))?.text).toBe('2');
});

it("starts no attempt for the library's own transactions", async () => {
  const run = vi.spyOn(AsyncLocalStorage.prototype, 'run');
  onTestFinished(() => run.mockRestore());
  const indexed = client.bucket('untracked', { indexes: { n: { key: (n) => n } } });
  await indexed.put('a', 1);
  await indexed.reindex();
  await client.atomic().put('untracked', '1').commit();
  expect(run.mock.calls.flatMap(([attempts]) => attempts)).toEqual([]);
});

it('stops tracking the asynchronous context when the last attempt ends', async () => {
  // Test files share their modules, and another file may have left a function hanging.
  const { outsideAttempts, runAsAttempt } = await import('../../src/calls/boundary/enclosing-attempts.ts?unshared');
  const [run, disable] = (['run', 'disable'] as const).map((name) => vi.spyOn(AsyncLocalStorage.prototype, name));
  onTestFinished(() => void vi.restoreAllMocks());
  const mayEnd = signal();
  const last = runAsAttempt({}, () => mayEnd.promise);
  await expect(runAsAttempt({}, () => Promise.reject(new Error('declined')))).rejects.toThrow('declined');
  expect(disable).not.toHaveBeenCalled();
  mayEnd.resolve();
  await last;
  outsideAttempts(() => undefined);
  expect([run.mock.calls.length, disable.mock.calls.length]).toEqual([2, 1]);
});
