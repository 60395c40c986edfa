/** Whatever ends a record, its entries go too, and nobody calls `reindex()`. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, describe, expect, it } from 'vitest';
import type { Client } from '../../src/index.ts';
import { collect } from '../shared-cluster.ts';
import { entriesOf, indexes, schema } from './support.ts';

const NAMES = Array.from({ length: 12 }, (_, at) => `user${at}`);
const POLL = { timeout: 20_000 };

/** The entries of the bucket, and the marks and orphans of the cluster. */
async function leftOf(client: Client, bucket: string) {
  const { groups } = await client.inspect(client.servers[0]);
  const backlog = groups.map(({ unsettledRecords = 0, orphanedEntries = 0 }) => unsettledRecords + orphanedEntries);
  return { entries: await entriesOf(client, bucket), backlog: backlog.reduce((sum, count) => sum + count) };
}

describe.each([1, 4])('with %i partitions', async (partitions) => {
  const cluster = await startTestCluster({ nodes: 1, partitions });
  afterAll(() => cluster.close());
  const { client } = cluster;
  const expectNothingLeft = (name: string) =>
    expect.poll(() => leftOf(client, name), POLL).toEqual({ entries: [], backlog: 0 });

  async function fill(name: string, options = {}) {
    const users = client.bucket(name, { schema, indexes });
    await users.reindex();
    await Promise.all(NAMES.map((key) => users.put(key, { email: key, team: 'red' }, options)));
    return users;
  }

  it('clear() leaves nothing', async () => {
    await (await fill('cleared')).clear();
    await expectNothingLeft('cleared');
  });

  it('an expiry leaves nothing, although the entries have longer TTLs', async () => {
    await fill('expired', { ttlMs: 100 });
    await expectNothingLeft('expired');
  });

  it('the end of a lease leaves nothing', async () => {
    const lease = await client.lease({ ttlMs: 60_000 });
    await fill('leased', { lease });
    await lease.revoke();
    await expectNothingLeft('leased');
  });

  it('a purge waits for the sweep, which would otherwise record indexed values after it', async () => {
    await fill('purged');
    await client.deletePrefix('purged/');
    await client.cluster.purgeHistory({ wait: false });
    expect(await leftOf(client, 'purged')).toEqual({ entries: [], backlog: 0 });
    expect(await collect(client.history({ prefix: 'purged#index#' }))).toEqual([]);
  });

  it.each([{ key: 'people/ada' }, { prefix: 'people/ad' }])(
    'a purge of %j covers its entries alone',
    async (target) => {
      const people = client.bucket('people', { schema, indexes });
      await people.reindex();
      const watch = client.watch({ prefix: 'people#index#' });
      await watch.ready;
      const from = watch.cursor;
      watch.close();
      for (const key of ['ada', 'bob']) {
        for (const email of [`${key}first`, `${key}second`]) await people.put(key, { email, team: 'red' });
        await people.delete(key);
      }
      await expectNothingLeft('people');
      const namesWith = async (text: string) =>
        (await collect(client.history({ prefix: '' }))).flatMap(({ keyText }) =>
          keyText.includes(text) ? keyText : [],
        );
      const others = await namesWith('bob');
      expect(others).toContain('people#index#uemail,sbobfirst,');

      await client.cluster.purgeHistory(target);
      expect([await namesWith('ada'), await namesWith('bob')]).toEqual([[], others]);
      for await (const event of client.watch({ prefix: 'people#index#', from })) {
        if (event.type === 'reset') break;
        expect(event.keyText).not.toContain('ada');
      }
    },
  );

  it('the entries that an unaware writer has put go with their records, at the latest after a look-up', async () => {
    const users = await fill('imported');
    for (const name of NAMES) {
      await client.put(`imported/new-${name}`, JSON.stringify({ email: `new${name}` }));
      await client.put(`imported#index#uemail,snew${name},`, `new-${name}`);
    }
    // The records are deleted only after a pass of the sweep has found them present.
    const witness = 'imported#index#uemail,switness,';
    await client.put(witness, 'absent');
    await expect.poll(() => client.get(witness), POLL).toBeUndefined();
    await client.deletePrefix('imported/');
    await users.index('email').get('nobody');
    await users.index('team').getAll('none');
    await expectNothingLeft('imported');
  });
});
