import { describe, expect, it } from 'vitest';
import { startTestCluster } from '../src/index.ts';

describe('startTestCluster', () => {
  it.each([1, 3, 5])('serves the real client with %i nodes', async (nodes) => {
    await using cluster = await startTestCluster({ nodes });
    await cluster.client.put('city', 'Lund');
    const found = await (await cluster.connect()).get('city');
    expect(found?.text).toBe('Lund');
    expect(cluster.nodes).toHaveLength(nodes);
    expect(cluster.nodes).toContain(await cluster.leaderOf('city'));
  });

  it('refuses kill and restart without a node', async () => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
    expect(() => cluster.kill()).toThrow('name at least one node');
    expect(() => cluster.restart()).toThrow('name at least one node');
  });

  it('elects another leader after a kill, and keeps the data across a restart of all nodes', async () => {
    await using cluster = await startTestCluster();
    await cluster.client.add('n', 1);
    const leader = await cluster.leaderOf('n');
    cluster.kill(leader);
    expect((await cluster.client.add('n', 1)).served.node).not.toBe(leader);
    cluster.restart(...cluster.nodes);
    expect((await cluster.client.add('n', 1, { timeoutMs: 30_000 })).value).toBe(3n);
  });

  it('serves only the majority side of a split, and both sides after heal', async () => {
    await using cluster = await startTestCluster({ partitions: 2 });
    const minority = await cluster.connect();
    const leader = await cluster.leaderOf('k');
    cluster.partition([leader, minority]);
    expect((await cluster.client.put('k', 'new', { timeoutMs: 30_000 })).served.node).not.toBe(leader);
    await expect(minority.get('k', { timeoutMs: 300 })).rejects.toMatchObject({ code: 'unavailable' });
    cluster.heal();
    expect((await minority.get('k', { timeoutMs: 30_000 }))?.text).toBe('new');
  });

  it('cuts a client off from every node', async () => {
    await using cluster = await startTestCluster({ partitions: 1 });
    cluster.partition([cluster.client]);
    await expect(cluster.client.get('k', { timeoutMs: 100 })).rejects.toMatchObject({ code: 'unavailable' });
    expect(await (await cluster.connect()).get('k')).toBeUndefined();
  });

  it('keeps two clusters apart', async () => {
    await using one = await startTestCluster({ nodes: 1 });
    await using other = await startTestCluster({ nodes: 1 });
    await one.client.put('k', 'v');
    expect(await other.client.get('k')).toBeUndefined();
  });

  it.each([{ nodes: 0 }, { nodes: 1.5 }, { partitions: 65 }, { nodes: 1, replication: 3 }, 5 as never])(
    'refuses %o',
    async (options) => {
      await expect(startTestCluster(options)).rejects.toMatchObject({ code: 'bad-request' });
    },
  );

  it('refuses unknown nodes without killing any, and every call after close', async () => {
    const cluster = await startTestCluster({ nodes: 1 });
    expect(() => cluster.kill(1, 2)).toThrow('no node 2');
    expect(() => cluster.partition([1], [1])).toThrow('listed twice');
    expect(() => cluster.partition(1 as never)).toThrow('one array for each side');
    await cluster.client.put('k', 'v');
    await cluster.close();
    await cluster.close();
    expect(() => cluster.restart(1)).toThrow('closed');
    await expect(cluster.client.get('k')).rejects.toMatchObject({ code: 'closed' });
  });
});
