/** `client.transaction()` against a real cluster. */
import fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { runsOf } from '@kvorum/test-support/sample';
import type { Transaction } from '../../src/index.ts';
import { createClient } from '../../src/index.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;

const numberAt = async (tx: Transaction, key: string): Promise<number> => Number((await tx.get(key))?.text ?? 0);

it('loses no update under contention', async () => {
  const increment = async (tx: Transaction): Promise<number> => {
    const next = (await numberAt(tx, 'hot')) + 1;
    tx.put('hot', String(next));
    return next;
  };
  const results = await Promise.all(Array.from({ length: 12 }, () => client.transaction(increment)));
  expect(results.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 12 }, (_, index) => index + 1));
});

it('reads its own writes as the servers then apply them', async () => {
  const step = fc.record({
    type: fc.constantFrom('put', 'add', 'delete', 'get'),
    key: fc.constantFrom('{own}/a', '{own}/b'),
    amount: fc.integer({ min: -9, max: 9 }),
  });
  const keys = ['{own}/a', '{own}/b'];
  const property = fc.asyncProperty(fc.array(step, { maxLength: 6 }), async (steps) => {
    const seen = await client.transaction(async (tx) => {
      for (const { type, key, amount } of steps) {
        if (type === 'put') tx.put(key, String(amount));
        else if (type === 'add') tx.add(key, amount);
        else await tx[type](key);
      }
      return Promise.all(keys.map((key) => tx.get(key)));
    });
    expect(seen.map((found) => found?.text)).toEqual((await client.getMany(keys)).map((found) => found?.text));
  });
  await fc.assert(property, { seed: 1, numRuns: runsOf(40) });
});

it('repeats reads, and retries if a key that was absent has been created', async () => {
  const seen: (string | undefined)[] = [];
  await client.transaction(async (tx) => {
    seen.push((await tx.get('{r}/k'))?.text);
    if (tx.attempt === 1) await client.outsideTransaction(() => client.put('{r}/k', 'new'));
    seen.push((await tx.get('{r}/k'))?.text);
    tx.put('{r}/other', '');
  });
  expect(seen).toEqual([undefined, undefined, 'new', 'new']);
});

it.each(['returns', 'throws'])('retries a read-only body that %s after inconsistent reads', async (ending) => {
  const [from, to] = [`{${ending}}/from`, `{${ending}}/to`];
  await client.put(from, '10');
  const result = await client.transaction(async (tx) => {
    const first = await numberAt(tx, from);
    if (tx.attempt === 1) await client.outsideTransaction(() => client.atomic().add(from, -3).add(to, 3).commit());
    const total = first + (await numberAt(tx, to));
    if (ending === 'throws' && total !== 10) throw new Error('money has appeared');
    return { total, attempt: tx.attempt };
  });
  expect(result).toEqual({ total: 10, attempt: 2 });
});

it('passes on an exception after consistent reads, and writes nothing', async () => {
  const error = new Error('no funds');
  let runs = 0;
  const transaction = client.transaction(async (tx) => {
    runs += 1;
    await tx.get('{x}/a');
    await client.outsideTransaction(() => client.put('{x}/unrelated', ''));
    await tx.get('{x}/b');
    tx.put('{x}/a', '');
    throw error;
  });
  await expect(transaction).rejects.toBe(error);
  expect([runs, await client.get('{x}/a')]).toEqual([1, undefined]);
});

/** A body that always conflicts. */
const doomed = (key: string, onRun: () => void) => async (tx: Transaction) => {
  await tx.get(key);
  await client.outsideTransaction(() => client.add(key, 1));
  tx.put(key, 'never');
  onRun();
};

it('ends with a conflict after the last attempt', async () => {
  const transaction = client.transaction(
    doomed('doomed', () => undefined),
    { attempts: 3 },
  );
  await expect(transaction).rejects.toMatchObject(refusal('conflict', /3 attempts/));
  expect(await client.get('doomed')).toMatchObject({ text: '3' });
});

it('stops retrying when its signal is aborted, its time is up or its client closes', async () => {
  const abort = new AbortController();
  const attempts = Infinity;
  const aborted = client.transaction(
    doomed('aborted', () => abort.abort('why')),
    { attempts, signal: abort.signal },
  );
  await expect(aborted).rejects.toMatchObject({ ...refusal('cancelled'), cause: 'why' });
  const late = client.transaction(
    doomed('late', () => undefined),
    { attempts, timeoutMs: 20 },
  );
  await expect(late).rejects.toMatchObject({ retryable: true });
  const other = await cluster.connect();
  const closed = other.transaction(
    doomed('closed', () => void other.close({ force: true })),
    { attempts },
  );
  await expect(closed).rejects.toMatchObject(refusal('closed'));
});

it('never repeats a commit whose outcome is unknown', async () => {
  const server = await FakeServer.start();
  onTestFinished(() => server.stop());
  await using other = createClient({ servers: server.name, timeoutMs: 50 });
  await other.put('k', '', { timeoutMs: 60_000 });
  server.silentFor.add('execute');
  let runs = 0;
  const transaction = other.transaction((tx) => tx.add('k', (runs += 1)));
  await expect(transaction).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
  expect(runs).toBe(1);
});

it('checks its guard even if it only reads', async () => {
  const held = await client.mutex('g').acquire();
  await client.transaction((tx) => tx.put('{g}/k', '1'), { guard: held });
  await held.release();
  await expect(client.transaction((tx) => tx.get('{g}/k'), { guard: held })).rejects.toMatchObject(
    refusal('lock-lost'),
  );
});

it('refuses late writes and invalid arguments', async () => {
  const ended = await client.transaction((tx) => tx);
  expect(() => ended.put('k', '')).toThrow(/has ended/);
  await expect(client.transaction(undefined as never)).rejects.toMatchObject(refusal('bad-request'));
  await expect(client.transaction(() => 1, { attempts: 0 })).rejects.toMatchObject(refusal('bad-request'));
});

it('is refused under a register protocol, even if it only reads', async () => {
  const server = await FakeServer.start();
  onTestFinished(() => server.stop());
  server.protocol = 'last-writer-wins';
  await using other = createClient({ servers: server.name });
  await expect(other.transaction((tx) => tx.get('k'))).rejects.toMatchObject(
    refusal('unsupported', /last-writer-wins/),
  );
});
