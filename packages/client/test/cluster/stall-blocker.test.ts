import type { Layout, Move } from '@kvorum/common';
import { expect, it } from 'vitest';
import { describeProgress } from '../../src/cluster/status/change-progress.ts';
import type { NodeStatus } from '../../src/index.ts';
import { parseNodeStatus } from '../../src/cluster/status/node-status.ts';
import { layoutOf } from './scripted-cluster.ts';

const start = layoutOf(2, [1, 2, 3, 4], [[1], [1, 2, 3]]);

function moving(state: Move['state'] | undefined): Layout {
  const move = state && { members: [1, 2, 4], state };
  return {
    ...start,
    goal: { rebalance: true },
    groups: start.groups.map((group) => (group.id === 1 ? { ...group, move } : group)),
  };
}

/** Node 1 leads, and every node has seen no progress for 7 s, unless `nodes` and `replicas` say otherwise. */
function blocker(layout: Layout, nodes: Record<number, object | null> = {}, replicas: Record<number, object> = {}) {
  const statuses = new Map<number, NodeStatus>();
  for (const node of [1, 2, 3, 4].filter((id) => nodes[id] !== null)) {
    const groups = [
      { group: 0, leading: node === 1 },
      { group: 1, leading: node === 1, ...replicas[node] },
    ];
    statuses.set(
      node,
      parseNodeStatus(JSON.stringify({ node, changeIdleMs: 7000, groups, ...nodes[node] })) as NodeStatus,
    );
  }
  return describeProgress({ layout, statuses }).blockedBy;
}

const withoutLink = { 1: { nodes: [{ id: 4, suspected: true }] } };

it('names no blocker while a newcomer receives its snapshot', () => {
  expect(blocker(moving('copying'), { 4: { changeIdleMs: 100 } })).toBeUndefined();
});

it('names a broken link from the leader that has to start or make the move', () => {
  expect(blocker(moving('planned'), withoutLink)).toMatch(
    /^no progress for 7 s: n1, the leader of group 0, cannot reach n4/,
  );
  expect(blocker(moving('copying'), withoutLink)).toMatch(/n1, the leader of group 1, cannot reach n4/);
});

it('does not count a learner towards the quorum', () => {
  expect(blocker(moving('copying'), { 3: null }, { 2: { learner: true } })).toMatch(
    /group 1 has no quorum \(n2 has lost its data, n3 does not answer\)/,
  );
});

it('judges a cancelled move by the members that the group has switched to', () => {
  const switched = { leading: false, configuration: 1, voters: [1, 4, 5] };
  expect(blocker(moving('cancelled'), { 4: null }, { 1: switched })).toMatch(/group 1 has no quorum \(n4 does not/);
});

it('always explains a stalled change', () => {
  expect(blocker(moving('copying'), {}, { 1: { leading: false } })).toMatch(/group 1 has no leader/);
  expect(blocker(moving('copying'))).toMatch(/group 1 waits for n4 to catch up/);
  expect(blocker(moving('cancelled'))).toMatch(/group 1 waits for n1, n2, n3/);
  expect(blocker(moving('planned'))).toMatch(/no move starts/);
  expect(blocker({ ...start, goal: { rebalance: true, replication: 5 } })).toMatch(/too few nodes/);
});

it('does not ask for more nodes when a rebalance has nothing to move', () => {
  expect(blocker(moving(undefined), { 4: null })).toMatch(/the leader of group 0 has not planned the next step/);
});

it('ignores the idle time of nodes that lack the latest layout', () => {
  expect(blocker(moving('cancelled'), { 2: { epoch: 2, changeIdleMs: 0 } })).toBeUndefined();
});

it('does not blame the link to the target of a cancelled move', () => {
  expect(blocker(moving('cancelled'), withoutLink)).toMatch(/group 1 waits for n1, n2, n3/);
});
