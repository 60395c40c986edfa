/** Transactions whose function returns while reads are pending. An unhandled rejection fails this file. */
import { expect, it } from 'vitest';
import type { Transaction } from '../../src/index.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();
const bucket = client.bucket('b');
await client.put('b/invalid', 'not JSON');

const leaks: Record<string, [(tx: Transaction) => Promise<unknown>, RegExp]> = {
  'a write after a read': [async (tx) => tx.put('credit', String(await tx.get('a').then(Boolean))), /wrote after/],
  'a write after a read of its own write': [(tx) => tx.get('debit').then(() => tx.delete('a')), /wrote after/],
  'a write after a chain of reads': [
    async (tx) => {
      for (const key of ['a', 'b', 'c']) await tx.get(key);
      tx.add('credit', 1);
      await tx.get('d');
      tx.add('credit', 1);
    },
    /wrote after/,
  ],
  'a write to a bucket': [async (tx) => tx.in(bucket).put('k', await tx.in(bucket).get('k')), /wrote after/],
  'a read that fails': [
    async (tx) => tx.put('credit', String(await tx.in(bucket).get('invalid').then(Boolean))),
    /invalid/,
  ],
  'a read whose failure is rethrown': [
    (tx) =>
      tx
        .in(bucket)
        .get('invalid')
        .catch((cause) => Promise.reject(new Error('wrapped', { cause }))),
    /invalid/,
  ],
  'a read whose failure would be caught': [(tx) => tx.in(bucket).get('invalid').catch(String), /invalid/],
  'an endless loop of reads': [
    async (tx) => {
      for (;;) await tx.get('a');
    },
    /kept reading/,
  ],
};

it.each(Object.entries(leaks))('commits nothing after %s', async (_, [leak, message]) => {
  const running = client.transaction((tx) => {
    tx.put('debit', '1');
    void leak(tx);
  });
  await expect(running).rejects.toMatchObject({ ...refusal('', message), code: expect.any(String) as unknown });
  expect(await client.getMany(['debit', 'credit'])).toEqual([undefined, undefined]);
});

it('waits for pending reads, and commits if no write follows', async () => {
  const seen: unknown[] = [];
  await client.transaction((tx) => {
    tx.put('kept', '1');
    void tx.get('b/invalid').then((found) => seen.push(found?.text));
  });
  expect(seen).toEqual(['not JSON']);
  expect(await client.get('kept')).toBeDefined();
});

it('ignores the late writes of a function that has thrown', async () => {
  let late: Promise<void> | undefined;
  const running = client.transaction((tx) => {
    late = tx.get('a').then(() => tx.put('credit', '1'));
    throw new Error('mine');
  });
  await expect(running).rejects.toThrow('mine');
  await late;
  expect(await client.get('credit')).toBeUndefined();
});
