/** Keys without a common tag, in a cluster that cannot run transactions across partitions. */
import { expect, it, onTestFinished } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { connect } from '../../src/index.ts';
import { refusal } from '../shared-cluster.ts';

it('refuses writes and snapshots across partitions under a register protocol', async () => {
  const server = Object.assign(await FakeServer.start(), {
    partitions: 4,
    protocol: 'last-writer-wins',
    clusterVersion: 8,
  });
  onTestFinished(() => server.stop());
  const client = await connect({ servers: server.name });
  onTestFinished(() => client.close({ force: true }));
  const keys = ['a', 'b', 'c', 'd', 'e'];
  const commit = keys.reduce((atomic, key) => atomic.put(key, ''), client.atomic()).commit();
  await expect(commit).rejects.toMatchObject(refusal('cross-partition', /^a transaction must/));
  await expect(client.getMany(keys, { snapshot: true })).rejects.toMatchObject(refusal('unsupported'));
});
