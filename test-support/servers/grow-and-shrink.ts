/**
 * Takes a cluster from one node to three, to six and back to three, under load. Stateless.
 *
 * One server is killed while it receives a replica, and another while it leads a group that moves.
 */
import type { Client } from '@kvorum/client';
import type { Layout } from '@kvorum/common';
import { expect } from 'vitest';
import { SNAPSHOT_BULK_MIB, writeBulk } from './bulk.ts';
import type { ClusterNode } from './cluster-node.ts';
import type { Cluster } from './cluster.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';
import { Load, loadClient } from './load.ts';

/** The `clients` were given only the founder's address. The `spares` wait already. */
export async function growAndShrink(
  cluster: Cluster,
  founder: ClusterNode,
  spares: readonly [ClusterNode, ClusterNode],
  clients: readonly Client[],
): Promise<void> {
  const expectBulk = await writeBulk(await founder.connect(), SNAPSHOT_BULK_MIB);
  const before = await founder.connect();
  const watch = before.watch({ key: 'watched' });
  await watch.ready;
  const { cursor } = watch;
  await watch.close();
  await before.put('watched', 'early');
  await before.delete('watched');
  const load = Load.withCounters(cluster.bench, clients);
  await load.progressOfEach();

  const early = [founder, ...spares];
  await founder.change('add', ...spares.map(({ endpoint }) => endpoint));
  await founder.change('set', 'replication', '3');
  expectBalanced(await founder.settledOn(early));
  await load.progressOfEach();

  const late = await Promise.all([cluster.spare(founder), cluster.spare(spares[0]), cluster.spare(spares[1])]);
  const [contact] = late;
  await Promise.all([
    spares[0].change('add', ...late.map(({ endpoint }) => endpoint)),
    copyInProgress(late).then(({ target }) => crash(target, founder)),
  ]);
  expectBalanced(await contact.settledOn([...early, ...late]));
  await load.progressOfEach();

  await Promise.all([
    contact.change('drain', 'n1'),
    copyInProgress([...spares, ...late]).then(async ({ group }) => {
      const leader = await cluster.leaderOf(group);
      await crash(leader, leader === contact ? founder : contact);
    }),
  ]);
  await load.progressOfEach();
  await contact.change('drain', ...spares.map(({ endpoint }) => endpoint));

  // A drained node serves the current layout until it is stopped.
  expectBalanced(await founder.settledOn(late));
  for (const { server } of early) expect(await server.end('SIGTERM')).toMatchObject({ code: 0 });
  await load.progressOfEach();

  const reader = await contact.connect();
  await load.check(loadClient(reader));
  await expectBulk(reader);
  await reader.put('watched', 'late');
  const events: string[] = [];
  for await (const { type } of reader.watch({ key: 'watched', from: cursor }))
    if (type !== 'synced' && events.push(type) === 3) break;
  expect(events).toEqual(['put', 'delete', 'put']);
  expect(await reader.verify()).toMatchObject({ differing: 0 });
  for (const { server } of late) expect(await server.status()).toMatchObject({ badFrames: 0 });
}

/** Waits until one of the servers is receiving a snapshot. */
function copyInProgress(nodes: readonly ClusterNode[]): Promise<{ target: ClusterNode; group: number }> {
  return until('copy in progress', WAIT_MS_MAX, async () => {
    for (const target of nodes) {
      const copy = (await target.server.status()).groups.find(({ copiedBytes = 0 }) => copiedBytes > 0);
      if (copy !== undefined) return { target, group: copy.group };
    }
    return undefined;
  });
}

/** Kills the server and restarts it. The witness confirms that the change was still in progress. */
async function crash(node: ClusterNode, witness: ClusterNode): Promise<void> {
  await node.kill();
  expect((await witness.layout()).goal).toBeDefined();
  await node.start().address();
}

/** Every group has three members, and the replicas per node differ by at most one. */
function expectBalanced({ nodes, groups }: Layout): void {
  expect(groups.map(({ members }) => members.length)).toEqual(groups.map(() => 3));
  const replicas = nodes.map(({ id }) => groups.filter(({ members }) => members.includes(id)).length);
  expect(Math.max(...replicas) - Math.min(...replicas)).toBeLessThanOrEqual(1);
}
