import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { KeySource } from '../../src/records/indexes/key-source.ts';
import { indexes, keysOf, schema } from './support.ts';

it('an index scan that began before the finalize returns every record of one partition', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const users = cluster.client.bucket('users', { schema, indexes });
  const keys = Array.from({ length: 120 }, (_, place) => String(1000 + place));
  await Promise.all(keys.map((key) => users.put(key, { email: key })));

  const open = KeySource.open.bind(KeySource);
  const spy = vi.spyOn(KeySource, 'open').mockImplementation(async (...args) => {
    const source = await open(...args);
    return Object.assign(source, { layout: { ...source.layout, clusterVersion: 7 } });
  });
  onTestFinished(() => spy.mockRestore());
  expect(await keysOf(users.index('email').scan())).toEqual(keys);
});
