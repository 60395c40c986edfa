/**
 * Each protocol on real servers, sockets and disks: one is killed and comes back, another stands still, all are killed
 * at once; what clients saw is what the protocol promises.
 */
import type { Call } from '@kvorum/linearizability';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { onlyTo, TestClient } from '@kvorum/test-support/servers/test-client';
import type { Final } from '../../../../simulations/src/checkers/index.ts';
import { convergenceComplaints, sequentialComplaints } from '../../../../simulations/src/checkers/index.ts';
import type { ReplicationProtocol } from '../../src/core/index.ts';
import { protocols } from '../../src/core/index.ts';

const CLIENTS = 8;
const PHASE_OPERATIONS = 60;

const isLinearizable = ({ traits }: ReplicationProtocol): boolean => traits.levels.includes('linearizable');
const [linearizable, weaker] = [true, false].map((is) =>
  [...protocols.values()].filter((protocol) => isLinearizable(protocol) === is).map(({ name }) => name),
) as [string[], string[]];

async function formed(protocol: string, partitions: number): Promise<Cluster> {
  const cluster = await Cluster.form(testBench(), 3, { partitions, formation: ['--protocol', protocol] });
  const [status] = await cluster.statuses();
  const ofKeys = Array.from({ length: partitions }, () => protocol);
  expect(status?.groups.map((group) => group.protocol)).toEqual(['sequence-paxos', ...ofKeys]);
  return cluster;
}

/** Kills and stops servers under the load, which it ends. */
async function suffer(cluster: Cluster, load: Load, protocol: string): Promise<readonly Call[]> {
  await load.progress(PHASE_OPERATIONS);
  // Writes take all members: what is asked meanwhile waits for the one that is away.
  const withoutOne = protocol.startsWith('broadcast') ? 0 : PHASE_OPERATIONS;

  await cluster.server(0).end('SIGKILL');
  await load.progress(withoutOne);
  cluster.start(0);
  await cluster.healthy();
  await load.progress(PHASE_OPERATIONS);

  cluster.server(1).signal('SIGSTOP');
  await load.progress(withoutOne);
  cluster.server(1).signal('SIGCONT');
  await load.progress(PHASE_OPERATIONS);

  await cluster.endAll('SIGKILL');
  cluster.startAll();
  await load.progress(PHASE_OPERATIONS);
  await load.stop();
  return load.calls;
}

it.runIf(isPosix).each(linearizable)('%s is linearizable', async (protocol) => {
  const cluster = await formed(protocol, 2);
  const load = new Load(
    cluster.bench,
    Array.from({ length: CLIENTS }, () => cluster.client()),
  );
  await suffer(cluster, load, protocol);
  load.expectLinearizable();
});

/** What each member has of the keys that were asked for. */
async function finals(members: readonly TestClient[], calls: readonly Call[]): Promise<Final[]> {
  const keys = [...new Set(calls.map(({ key }) => key))];
  return Promise.all(
    keys.map(async (key) => {
      const found = await Promise.all(members.map((member) => member.get(key)));
      return {
        key,
        members: found.map((one, place) => ({ name: `n${place + 1}`, version: one?.version ?? 0, value: one?.value })),
      };
    }),
  );
}

it.runIf(isPosix).each(weaker)('%s converges, and is sequentially consistent if it claims to be', async (protocol) => {
  // Groups that are sequential need not be so together.
  const cluster = await formed(protocol, 1);
  // Only the first server has the flag.
  for (const server of cluster.servers) await server.logged(new RegExp(`^protocol ${protocol} is not linearizable`));
  const only = (place: number): TestClient => {
    const address = cluster.address(place % cluster.nodes.length);
    return new TestClient(cluster.bench, [address], onlyTo(address));
  };
  const load = new Load(
    cluster.bench,
    Array.from({ length: CLIENTS }, (_, place) => only(place)),
  );
  const calls = await suffer(cluster, load, protocol);
  const members = cluster.addresses.map((_, place) => only(place));
  await until('members that have the same', WAIT_MS_MAX, async () => {
    const complaints = convergenceComplaints(calls, await finals(members, calls));
    if (complaints.length > 0) throw new Error(complaints.join('\n'));
    return true;
  });
  const isSequential = protocols.get(protocol)?.traits.levels.includes('sequential') === true;
  // A client of this load has one member.
  if (isSequential) expect(sequentialComplaints(calls, ({ client }) => `${client}`)).toEqual([]);
});
