import type { Layout } from '@kvorum/common';
import { computeLayout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { describePlan } from '../../src/cluster/changes/change-plan.ts';
import { viewCluster } from '../../src/cluster/status/cluster-view.ts';
import { parseNodeStatus } from '../../src/cluster/status/node-status.ts';

function layoutOf(size: number, partitions: number, replication = 3, protocol?: string): Layout {
  const nodes = Array.from({ length: size }, (_, at) => ({
    id: at + 1,
    address: { host: `h${at}`, port: 1 },
    instance: `i${at}`,
  }));
  return { ...computeLayout('c', nodes, { partitions, replication, protocol }), clusterVersion: 8 };
}

/** The first member of each group leads it. */
function viewOf(layout: Layout, saturatedNode?: number) {
  const answers = layout.nodes.map(({ id }) => {
    const groups = layout.groups
      .filter(({ members }) => members.includes(id))
      .map(({ id: group, members }) => ({ group, members, leader: members[0], leading: members[0] === id }));
    const status = parseNodeStatus(JSON.stringify({ node: id, groups, saturated: id === saturatedNode }));
    return { id, address: '', status, trouble: undefined };
  });
  return viewCluster(layout, answers, 0);
}

const leaderOf = ({ groups }: Layout): number => groups[1].members[0];

it.each([
  [4, 1, 12],
  [7, 2, 12],
  [14, 1, 14],
  [20, 1, 16],
  [16, 5, 20],
  [40, 12, 48],
])('%i nodes with %i partitions are advised to split into %i, and stay healthy', (nodes, partitions, count) => {
  const { advice, health } = viewOf(layoutOf(nodes, partitions));
  expect(advice).toEqual([expect.stringMatching(`^no data is placed on n.*"kvorum cluster set partitions ${count}"$`)]);
  expect(health.level).toBe('healthy');
});

it.each([
  ['every node holds data', layoutOf(3, 1)],
  ['a lab protocol cannot split', layoutOf(4, 1, 3, 'raft')],
  ['a change is in progress', { ...layoutOf(4, 1), goal: { rebalance: true } }],
])('there is no advice if %s', (_, layout) => {
  expect(viewOf(layout).advice).toEqual([]);
});

it('names the steps that come before a split', () => {
  expect(viewOf(layoutOf(3, 1, 1)).advice[0]).toMatch(/set replication 3", or, .*set partitions 12"/);
});

it('advises a split for a saturated leader, if other nodes could lead', () => {
  const whole: Layout = { ...layoutOf(3, 1), singleLeader: { isDefault: true } };
  const leader = leaderOf(whole);
  expect(viewOf(whole, leader).advice).toEqual([expect.stringMatching(`n${leader} stays saturated.*partitions 12"$`)]);
  expect(viewOf({ ...whole, singleLeader: {} }, leader).advice[0]).toMatch(/partitions 12" and .*leaders even"$/);
  expect(viewOf(whole, whole.groups[1].members[1]).advice).toEqual([]);
  for (const layout of [layoutOf(1, 1, 1), layoutOf(3, 12)])
    expect(viewOf(layout, leaderOf(layout)).advice).toEqual([]);
});

it('the plan that adds a node says that the node will get no data', () => {
  const adviceOf = (partitions: number) =>
    describePlan({ layout: layoutOf(3, partitions), statuses: new Map() }, layoutOf(4, partitions)).advice;
  expect(adviceOf(1)).toMatch(/^no data is placed on n\d.*set partitions 12"$/);
  expect(adviceOf(12)).toBeUndefined();
});
