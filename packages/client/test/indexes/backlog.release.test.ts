/** Look-ups behind more unrepaired records than a client remembers. */
import { describe, expect, it, vi } from 'vitest';
import { sharedCluster } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf } from './support.ts';

const cluster = await sharedCluster();
const RECORDS = 10_500;
const patient = { timeoutMs: 60_000 };

describe('a backlog', () => {
  it('is searched whole while it cannot be repaired, and is repaired by a client that can', async () => {
    const { client } = cluster;
    const options = { indexes: { email: indexes.email } };
    const email = client.bucket('users', options).index('email');
    await client.bucket('users', options).reindex();
    await client.cluster.setQuota('users#', { keys: 1 });
    const put = (at: number) => client.put(`users/${at}`, `{"email":"e${at}"}`, patient);
    for (let start = 0; start < RECORDS; start += 500)
      await Promise.all(Array.from({ length: 500 }, (_, at) => put(start + at)));
    for (const at of [0, RECORDS - 1]) expect((await email.get(`e${at}`, patient))?.key).toBe(String(at));
    expect(await keysOf(email.scan({ ...patient, limit: 3 }))).toEqual(['0', '1', '10']);
    expect(await email.count(patient)).toBe(RECORDS);

    await client.cluster.setQuota('users#', null);
    const other = await cluster.connect(patient);
    expect(await other.bucket('users', options).index('email').get('none')).toBeUndefined();
    await vi.waitFor(async () => expect(await entriesOf(client, 'users')).toHaveLength(RECORDS), { timeout: 60_000 });
  }, 120_000);
});
