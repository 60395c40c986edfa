import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SystemClock } from '@kvorum/client';
import { entriesOf, indexes, schema } from './support.ts';

const HOUR_MS = 3_600_000;

it('entries outlive their records after a downtime, which each partition counts by itself', async () => {
  const cluster = await startTestCluster({ nodes: 3, partitions: 4 });
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const users = client.bucket('users', { schema, indexes });
  const hours = [1, 11, 12, 13, 14, 15];
  await Promise.all(hours.map((each) => users.put(`u${each}`, { email: `e${each}` }, { ttlMs: each * HOUR_MS })));

  const clock = vi.spyOn(SystemClock.prototype, 'wallMs').mockImplementation(() => Date.now() + 10 * HOUR_MS);
  onTestFinished(() => clock.mockRestore());
  cluster.restart(1, 2, 3);
  const found = await Promise.all(hours.map((each) => users.index('email').get(`e${each}`)));
  expect(found.map((record) => record?.key)).toEqual([undefined, 'u11', 'u12', 'u13', 'u14', 'u15']);
  const lifetimes = await Promise.all((await entriesOf(client, 'users')).map((entry) => client.ttl(entry)));
  // An entry lives a tenth longer than its record.
  expect(lifetimes.map((lifetime) => (lifetime?.expiresInMs ?? 0) / HOUR_MS)).toEqual(
    hours.slice(1).map((each) => expect.closeTo(1.1 * each - 10, 1) as number),
  );
});
