/** The command line and the dashboard, given the same answers from seeded random clusters. */
import { parseNodeStatus } from '@kvorum/client';
import { surveyCluster } from '@kvorum/client/internal';
import type { Address, Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { ClusterView } from '@kvorum/dashboard';
import { ClusterObserver } from '@kvorum/dashboard';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { reportStatus } from '../../cli/src/cluster/status-report.ts';

/** What a node may add to its status. `null` stands for a node that is down. */
const TROUBLES = [
  null,
  null,
  null,
  { clusterId: 'other' },
  { diskLow: true },
  { diskLow: true, diskFull: true, diskStalled: true },
  { diskStalled: true },
  { slowDisk: { syncMs: 600, peerSyncMs: 2 } },
  { warnings: ['the certificate expires tomorrow; renew it'] },
  { scrub: { damage: [{ part: 'state', finding: 'table-1 is missing' }] } },
  { quotas: [{ prefix: 'a/', keys: 9, keysMax: 10, bytes: 9 }] },
  { security: { mode: 'secured', tokenTableAgeMs: 60_000 } },
  { security: { mode: 'transitional' } },
  { clusterVersion: 8, clusterVersionMax: 9 },
  { spares: [{ address: 'spare:1' }] },
  { replica: { learner: true } },
  { replica: { leading: false } },
  { replica: { oldestIntentHome: 1, oldestIntentAgeMs: 9000 } },
  { replica: { backup: { everyMs: 1000, missed: 2 } } },
];

const nodeArbitrary = fc.record({
  trouble: fc.oneof({ arbitrary: fc.constant({}), weight: 2 }, fc.constantFrom(...TROUBLES)),
  host: fc.constantFrom('a', 'b', 'c', 'd'),
  suspects: fc.oneof({ arbitrary: fc.constant([]), weight: 3 }, fc.subarray([1, 2, 3, 4, 5, 6])),
});

function clusterOf(specs, partitions: number) {
  const nodes = specs.map(({ host }, at) => ({ id: at + 1, address: { host, port: at + 1 }, instance: `i${at}` }));
  const groups = Array.from({ length: partitions + 1 }, (_, id) => {
    const members = nodes.slice(0, 3).map((_node, place) => ((id + place) % nodes.length) + 1);
    return { id, members, protocol: 'sequence-paxos' };
  });
  const layout: Layout = { clusterId: 'c', epoch: 1, clusterVersion: 8, routing: 'tag', nodes, groups };
  const isDown = (id: number): boolean => specs[id - 1].trouble === null;
  const statusOf = (node: number) => {
    const { trouble, suspects } = specs[node - 1];
    const replicas = groups.flatMap(({ id: group, members }) => {
      const leader = members.find((member) => !isDown(member));
      return members.includes(node) ? { group, members, leader, leading: leader === node, ...trouble.replica } : [];
    });
    const peers = nodes.map(({ id }) => ({ id, suspected: id !== node && (isDown(id) || suspects.includes(id)) }));
    return { node, clusterId: 'c', state: 'member', nodes: peers, groups: replicas, ...trouble };
  };
  const inspect = ({ port }: Address) =>
    isDown(port)
      ? Promise.reject(new KvorumError('unavailable', 'connection refused'))
      : Promise.resolve(parseNodeStatus(JSON.stringify(statusOf(port))));
  // A member takes its own status without a request. A spare asks all members.
  const server = nodes.findLast(({ id }) => !isDown(id) && statusOf(id).clusterId === 'c');
  const status = () => (server === undefined ? { node: 0, state: 'spare' } : statusOf(server.id));
  return { knownLayout: layout, status, inspect };
}

it('both give the same verdict and the same findings', async () => {
  const seen = new Set<string>();
  const specsArbitrary = fc.array(nodeArbitrary, { minLength: 1, maxLength: 6 });
  const agree = fc.asyncProperty(specsArbitrary, fc.integer({ min: 1, max: 4 }), async (specs, partitions) => {
    const cluster = clusterOf(specs, partitions);
    const page = JSON.parse(await new ClusterObserver().view(cluster, cluster, () => true)) as ClusterView;
    const view = await surveyCluster(cluster, cluster.knownLayout, { timeoutMs: 60_000 });
    const { json, lines } = reportStatus(view, (_style, text) => text);
    const texts = page.findings.map(({ text }) => text);
    expect(json.health).toEqual(page.health);
    expect([...(json.outages ?? []).map(({ text }) => text), ...json.warnings]).toEqual(texts);
    for (const text of [page.health.sentence, ...texts]) expect(lines.join('\n')).toContain(text);
    expect(page.health.level === 'healthy').toBe(texts.length === 0);
    for (const name of [page.health.level, ...page.findings.map(({ kind }) => kind)]) seen.add(name);
  });
  await fc.assert(agree, { seed: 1, numRuns: 200 });
  expect([...seen].sort()).toEqual(['degraded', 'fault', 'healthy', 'outage', 'unavailable', 'warning']);
});
