import type { Layout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { layoutOf, ScriptedCluster } from './scripted-cluster.ts';

const HOSTS = ['db-1', 'DB-1', 'fd00::2', 'fd00:0::2', 'n1', 'n1'];

function layoutWith(members: number[]): Layout {
  const layout = layoutOf(1, [1, 2, 3, 4, 5, 6], [members]);
  const nodes = layout.nodes.map((node, index) => ({ ...node, address: { host: HOSTS[index] ?? '', port: node.id } }));
  return { ...layout, nodes };
}

function clusterWith(members: number[]): ScriptedCluster {
  const cluster = new ScriptedCluster(layoutWith(members));
  cluster.reportOf = () => ({ leader: 1, ballot: 2, decidedIndex: 9, appliedIndex: 9 });
  cluster.fieldsOf = () => ({ spares: [{ address: 'db-4:7', instance: 'i7' }] });
  return cluster;
}

it.each([
  ['db-1', [1, 2]],
  ['fd00::2', [3, 4]],
  ['[FD00::2]', [3, 4]],
  ['n1', [1]],
  ['n1.', [5, 6]],
  ['db-4', []],
])('canStop resolves %s to the members %j', async (name, nodes) => {
  expect(await clusterWith([1, 3, 5]).api.canStop(name)).toEqual({ canStop: true, nodes, blockers: [] });
});

it('canStop rejects an unknown host', async () => {
  await expect(clusterWith([1, 3, 5]).api.canStop('db-9')).rejects.toMatchObject({ code: 'bad-request' });
});

it('canStop refuses a host with a majority, although it agrees for each of its nodes', async () => {
  const { api } = clusterWith([1, 2, 3]);
  const verdicts = await Promise.all(['n1', 'n2', 'db-1'].map((name) => api.canStop(name)));
  expect(verdicts.map(({ canStop }) => canStop)).toEqual([true, true, false]);
});

it('the plans of a drain and of a recovery name a host that gets a majority', async () => {
  const cluster = clusterWith([1, 3, 5]);
  expect(await cluster.api.plan({ type: 'rebalance' })).not.toHaveProperty('majorityHosts');
  cluster.onChange = () => ({ type: 'layout', layout: layoutWith([1, 2, 4]) });
  expect((await cluster.api.plan({ type: 'drain', nodes: ['n5'] })).majorityHosts).toEqual(['db-1']);
  cluster.down.add(3).add(5);
  expect((await cluster.api.planRecovery()).majorityHosts).toEqual(['db-1']);
});
