/**
 * Takes a cluster from one node to three, to six and back to three, under load. Stateless.
 *
 * One server is killed while it receives a replica, and another while it leads a group that moves.
 */
import type { Client } from '@kvorum/client';
import type { Layout } from '@kvorum/common';
import { expect } from 'vitest';
import { CheckedLoad, SNAPSHOT_BULK_MIB, writeBulk } from './checked-load.ts';
import { until } from './deadline.ts';
import type { ElasticCluster, Server } from './elastic-cluster.ts';
import { WAIT_MS_MAX } from './elastic-cluster.ts';

/** The `clients` were given only the founder's address. The `spares` wait already. */
export async function growAndShrink(
  cluster: ElasticCluster,
  founder: Server,
  spares: readonly [Server, Server],
  clients: readonly Client[],
): Promise<void> {
  const expectBulk = await writeBulk(await cluster.connect(founder), SNAPSHOT_BULK_MIB);
  const load = new CheckedLoad(cluster.bench, clients);
  await load.progress();

  const early = [founder, ...spares];
  await founder.change('add', ...spares.map(({ address }) => address));
  await founder.change('set', 'replication', '3');
  expectBalanced(await founder.settledOn(early));
  await load.progress();

  const late = await Promise.all([cluster.spare(founder), cluster.spare(spares[0]), cluster.spare(spares[1])]);
  const [contact] = late;
  await Promise.all([
    spares[0].change('add', ...late.map(({ address }) => address)),
    copyInProgress(late).then(({ target }) => crash(target, founder)),
  ]);
  expectBalanced(await contact.settledOn([...early, ...late]));
  await load.progress();

  await Promise.all([
    contact.change('drain', 'n1'),
    copyInProgress([...spares, ...late]).then(async ({ group }) => {
      const leader = await leaderOf(group, [...early, ...late]);
      await crash(leader, leader === contact ? founder : contact);
    }),
  ]);
  await load.progress();
  await contact.change('drain', ...spares.map(({ address }) => address));

  // A drained node serves the current layout until it is stopped.
  expectBalanced(await founder.settledOn(late));
  for (const server of early) expect(await server.process.end('SIGTERM')).toMatchObject({ code: 0 });
  await load.progress();

  const reader = await cluster.connect(contact);
  await load.check(reader);
  await expectBulk(reader);
  expect(await reader.verify()).toMatchObject({ differing: 0 });
  for (const server of late) expect(await server.process.status()).toMatchObject({ badFrames: 0 });
}

/** Waits until one of the servers is receiving a snapshot. */
function copyInProgress(servers: readonly Server[]): Promise<{ target: Server; group: number }> {
  return until('copy in progress', WAIT_MS_MAX, async () => {
    for (const target of servers) {
      const copy = (await target.process.status()).groups.find(({ copiedBytes = 0 }) => copiedBytes > 0);
      if (copy !== undefined) return { target, group: copy.group };
    }
    return undefined;
  });
}

function leaderOf(group: number, servers: readonly Server[]): Promise<Server> {
  return until(`leader of group ${group}`, WAIT_MS_MAX, async () => {
    const statuses = await Promise.all(servers.map((server) => server.process.status()));
    return servers.find((_, index) => statuses[index]?.groups.some((each) => each.group === group && each.leading));
  });
}

/** Kills the server and restarts it. The witness confirms that the change was still in progress. */
async function crash(server: Server, witness: Server): Promise<void> {
  await server.kill();
  expect((await witness.layout()).goal).toBeDefined();
  server.restart();
  await server.process.address();
}

/** Every group has three members, and the replicas per node differ by at most one. */
function expectBalanced({ nodes, groups }: Layout): void {
  expect(groups.map(({ members }) => members.length)).toEqual(groups.map(() => 3));
  const replicas = nodes.map(({ id }) => groups.filter(({ members }) => members.includes(id)).length);
  expect(Math.max(...replicas) - Math.min(...replicas)).toBeLessThanOrEqual(1);
}
