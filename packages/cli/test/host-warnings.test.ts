import type { NodeStatus } from '@kvorum/client';
import { viewCluster } from '@kvorum/client/internal';
import type { Layout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { planLines, recoveryLines } from '../src/cluster/change-text.ts';

/** One node for each letter, which names its host. */
function risks(hosts: string, members: number[], down: number[] = [], spareHosts = ''): string[] {
  const nodes = [...hosts].map((host, port) => ({ id: port + 1, address: { host, port }, instance: `i${port}` }));
  const groups = [{ id: 0, members, protocol: 'sequence-paxos' }];
  const layout: Layout = { clusterId: 'c', epoch: 1, clusterVersion: 3, routing: 'tag', nodes, groups };
  const spares = [...spareHosts].map((host) => ({ address: `${host}:99` }));
  const status = { diskStalled: false, suspected: [], groups: [], spares, raw: {} } as unknown as NodeStatus;
  const answers = nodes.map(({ id }) => ({
    id,
    address: '',
    status: down.includes(id) ? undefined : status,
    trouble: undefined,
  }));
  return viewCluster(layout, answers, 0).findings.flatMap(({ kind, text }) => (kind === 'warning' ? text : []));
}

it('status has no warning for a spread group, or for a cluster on one host', () => {
  expect([...risks('aabbcc', [1, 3, 5]), ...risks('aabbcc', [1, 2, 3, 4, 5]), ...risks('aaa', [1, 2, 3])]).toEqual([]);
});

it.each([
  ['aabbcc', [1, 2, 3], 'kvorum cluster rebalance'],
  ['aab', [1, 2, 3], 'run members on three hosts'],
  ['aaaabc', [1, 2, 3, 5, 6], 'add nodes on the other hosts'],
])('status warns of a majority on one host of %s, with the members %j', (hosts, members, remedy) => {
  expect(risks(hosts, members)).toEqual([expect.stringMatching(`^the loss of host a would cost a quorum.*${remedy}`)]);
});

it('status names a host, and says that healing waits, only once all its nodes are down', () => {
  const facts = (down: number[]) => risks('aabbcc', [1, 3, 5], down).map((risk) => risk.split(';')[0]);
  const ofNodes = 'the loss of n1 or n3 would cost a quorum (1 group at risk)';
  expect(facts([5])).toEqual([ofNodes]);
  expect(facts([5, 6])).toEqual([
    'all nodes of host c are down (n5, n6)',
    ofNodes,
    'self-healing has no target for the replicas of n5',
  ]);
});

it('status says that healing waits while every spare would give its host a majority', () => {
  const ofHealing = (hosts: string, spareHosts: string) =>
    risks(hosts, [1, 2, 3], [3], spareHosts).filter((risk) => risk.startsWith('self-healing'));
  expect(ofHealing('abc', 'ab')).toEqual([
    expect.stringMatching(/waits, because .* one host a majority of the groups of n3; start a spare on a host that/),
  ]);
  expect([ofHealing('abc', 'ad'), ofHealing('abc', 'c'), ofHealing('aaa', 'a')]).toEqual([[], [], []]);
});

it('a plan that leaves a majority on one host is printed with a warning', () => {
  const majorityHosts = ['a', 'b'];
  const warning = expect.stringMatching(/^Warning: .* the loss of host a or b would cost a quorum/);
  expect(
    planLines({ type: 'drain', nodes: [] }, { changed: true, nodes: [], moves: [], majorityHosts }),
  ).toContainEqual(warning);
  expect(recoveryLines({ clusterId: 'c', lost: [], groups: [], majorityHosts })).toContainEqual(warning);
});
