/** A namespace needs no right beyond a token for its prefix. */
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { transcriptOf } from '../namespaces/random-program.ts';
import { collect } from '../shared-cluster.ts';

const STEPS = 120;

it('runs a program on a secured cluster with the results of a plain client', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 3, mode: 'secured' });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  for (const seed of seedsUpTo(completeOr(5, 2))) {
    const prefix = `shop-${seed}/`;
    const { token } = await admin.tokens.create({ name: `shop-${seed}`, role: 'writer', prefixes: [prefix] });
    const client = await cluster.connectWith(token);
    await expect(client.count()).rejects.toMatchObject({ code: 'forbidden' });
    const shop = client.namespace(prefix);
    await using empty = await startTestCluster({ nodes: 1, partitions: 3 });
    expect(await transcriptOf(shop, seed, STEPS)).toEqual(await transcriptOf(empty.client, seed, STEPS));

    const [{ time }] = await collect(shop.history({ prefix: '', limit: 1 }));
    const to = new Date(time.getTime() + 1);
    await vi.waitUntil(() => Date.now() > to.getTime());
    await using lease = await shop.lease({ ttlMs: 60_000 });
    await shop.put('leased', 'v', { lease });
    expect(await shop.leases.get(lease.id)).toMatchObject({ keyCount: 1 });
    expect(await shop.revertPrefix('', { to, all: true })).toMatchObject({ keys: [{ keyText: 'leased' }] });
    await shop.deletePrefix('', { all: true });
    expect(await admin.count()).toBe(0);
  }
});
