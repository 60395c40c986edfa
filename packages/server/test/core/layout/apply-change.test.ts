import type { Layout } from '@kvorum/common';
import { EPOCH_MAX, NODES_MAX } from '@kvorum/common';
import { newcomersOf } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import type { ResolvedChange } from '../../../src/core/layout/apply-change.ts';
import { applyChange } from '../../../src/core/layout/apply-change.ts';
import { hasStarted } from '../../../src/core/layout/moves.ts';
import {
  changed,
  cluster,
  idsOf,
  loadsOf,
  settle,
  sizesOf,
  spare,
  step,
  viewOf,
  withMembers,
} from '../cluster/changes/layouts.ts';

const add = (...numbers: number[]): ResolvedChange => ({ type: 'add', spares: numbers.map((number) => spare(number)) });
const drain = (...nodes: number[]): ResolvedChange => ({ type: 'drain', nodes });
const factor = (replicas: number): ResolvedChange => ({ type: 'replication', factor: replicas });

function refusalOf(layout: Layout, change: ResolvedChange, down: number[] = []): string {
  const outcome = applyChange(layout, change, viewOf({ down }));
  return 'refusal' in outcome ? `${outcome.refusal.code}: ${outcome.refusal.message}` : 'accepted';
}

it('grows 1 → 3 → 6 and shrinks to 3 nodes without the founder', () => {
  const three = settle(changed(changed(cluster(1, 1), add(2, 3)), factor(3)));
  expect(loadsOf(three)).toEqual([8, 8, 8]);
  const six = settle(changed(three, add(4, 5, 6)));
  expect(loadsOf(six)).toEqual([4, 4, 4, 4, 4, 4]);
  const last = settle(changed(six, drain(1, 2, 3)));
  expect([idsOf(last), sizesOf(last), last.goal]).toEqual([[4, 5, 6], [3], undefined]);
});

it('stores the whole plan in one epoch, and moves nothing yet', () => {
  const layout = changed({ ...cluster(3), failure: 'earlier' }, add(4));
  expect(layout).toMatchObject({ epoch: 2, goal: { rebalance: true }, nodeIds: { founders: 3, last: 4 } });
  expect(layout.failure).toBeUndefined();
  expect(layout.groups.flatMap(newcomersOf)).toEqual([4, 4, 4, 4, 4, 4]);
  expect(layout.groups.some(hasStarted)).toBe(false);
});

it('gives a new id to a node that is added again after its drain', () => {
  const shrunk = settle(changed(cluster(4), drain(4)));
  expect(idsOf(changed(shrunk, add(4)))).toEqual([1, 2, 3, 5]);
});

it('adds a spare once if it is named twice, even if the failure detector reports it down', () => {
  const layout = changed(cluster(3), add(4, 4), { down: [4] });
  expect(loadsOf(settle(layout))).toEqual([6, 6, 6, 6]);
});

it('ends the drain of a node that is added again', () => {
  const layout = settle(changed(step(changed(cluster(4), drain(4))), add(4)));
  expect([idsOf(layout), loadsOf(layout)]).toEqual([
    [1, 2, 3, 4],
    [6, 6, 6, 6],
  ]);
});

it('removes a drained node that was being healed, even if it answers again', () => {
  const health = { dead: [4] };
  expect(idsOf(settle(changed(step(cluster(4), health), drain(4), health)))).toEqual([1, 2, 3]);
});

it('resumes a cancelled add when it is repeated', () => {
  const cancelled = changed(changed(cluster(3), add(4)), { type: 'cancel' });
  expect(loadsOf(settle(changed(cancelled, add(4))))).toEqual([6, 6, 6, 6]);
});

it('evens out leaders without a move', () => {
  const layout = changed(withMembers(cluster(3), [1, 2, 3], [1, 2, 3], [1, 2, 3]), { type: 'rebalance' });
  expect(layout.groups.map(({ members }) => members[0]).sort()).toEqual([1, 2, 3]);
  expect(layout.groups.filter(({ move }) => move)).toEqual([]);
});

it('rebuilds every replica of a replaced node on its spare', () => {
  const layout = changed(cluster(6), { type: 'replace', node: 2, spare: spare(7) }, { down: [2] });
  expect(layout.groups.flatMap(newcomersOf)).toEqual([7, 7, 7, 7]);
  expect(idsOf(settle(layout, { down: [2] }))).toEqual([1, 3, 4, 5, 6, 7]);
});

it('cancelling a drain cancels started moves, drops planned ones and keeps the node', () => {
  const running = step(changed(cluster(4), drain(4)));
  const layout = changed(running, { type: 'cancel' });
  expect(layout.groups.map(({ move }) => move?.state)).toEqual(
    running.groups.map((group) => (hasStarted(group) ? 'cancelled' : undefined)),
  );
  expect([layout.goal, layout.failure]).toEqual([undefined, expect.stringContaining('cancelled')]);
  expect(loadsOf(settle(layout))).toEqual([6, 6, 6, 6]);
});

it.each<ResolvedChange>([
  add(7),
  drain(2),
  factor(5),
  { type: 'rebalance' },
  { type: 'cancel' },
  { type: 'replace', node: 2, spare: spare(7) },
])('repeating $type changes nothing, during the change or after it', (change) => {
  const health = { down: [2] };
  const during = step(changed(withMembers(cluster(6), [1, 2, 3], [1, 2, 3], [1, 3, 4]), change, health), health);
  expect(changed(during, change, health)).toBe(during);
  const after = settle(during, health);
  expect(changed(after, change, health)).toBe(after);
});

describe('refuses', () => {
  const three = cluster(3);
  const lab = {
    ...three,
    groups: three.groups.map((group) => (group.id > 0 ? { ...group, protocol: 'raft' } : group)),
  };
  const many = Array.from({ length: NODES_MAX - 2 }, (_, index) => index + 4);

  it.each<[string, Layout, ResolvedChange, number[], RegExp]>([
    ['the last epoch', { ...three, epoch: EPOCH_MAX }, add(4), [], /^out-of-range/],
    ['a lab protocol', lab, add(4), [], /^unsupported: this cluster runs raft/],
    ['a drain below the factor', three, drain(3), [], /leave 2 nodes, fewer than the replication factor 3; add/],
    ['a drain below the coming factor', changed(cluster(3, 1), factor(3)), drain(3), [], /replication factor 3/],
    ['a drain onto a node that is down', cluster(4), drain(4), [1], /no live node can take .*n1/],
    ['an unknown node', cluster(4), drain(9), [], /n9 is not a node of this cluster/],
    ['factor 0', three, factor(0), [], /at least 1/],
    ['an even factor', three, factor(2), [], /is even.*choose 1 or 3/],
    ['a factor above the live nodes', cluster(5), factor(5), [5], /needs 5 nodes, but the cluster has 4 live/],
    ['too many nodes', three, add(...many), [], /at most 256 nodes/],
    ['a move without a quorum', cluster(3, 1), drain(3), [3], /no live majority \(down: n3\).*cluster recover/],
    ['to replace a live node', three, { type: 'replace', node: 2, spare: spare(4) }, [], /n2 still answers/],
  ])('%s', (_, layout, change, down, message) => {
    expect(refusalOf(layout, change, down)).toMatch(message);
  });
});

describe('recover', () => {
  const before = withMembers(cluster(5), [1, 2, 3], [3, 4, 5], [1, 4, 5]);
  const down = [1, 2];
  const recover = {
    type: 'recover',
    epoch: 1,
    lost: down,
    revision: 70,
    groups: [{ group: 0, members: [3] }],
  } as const;

  it('restarts the group from its source, and restores replication once it has a leader', () => {
    const layout = settle(changed(before, recover, { down }), { down });
    expect(layout.epoch).toBeGreaterThan(2 ** 20);
    expect(layout.groups[0]).toMatchObject({
      members: [3],
      configuration: 2 ** 20,
      recovery: { revision: 70, source: 3 },
      move: { state: 'planned' },
    });
    const groups = layout.groups.map((group) => (group.recovery ? { ...group, recovery: { revision: 70 } } : group));
    const after = settle({ ...layout, groups }, { down });
    expect([idsOf(after), sizesOf(after), after.goal]).toEqual([[3, 4, 5], [3], undefined]);
  });

  it('lowers the replication factor to the number of live nodes', () => {
    expect(changed(withMembers(cluster(3), [1, 2, 3]), recover, { down }).goal?.replication).toBe(1);
  });

  it('does not count a learner towards a live majority', () => {
    const groups = [{ group: 0, members: [3], learners: [2] }];
    const layout = changed(withMembers(cluster(3), [1, 2, 3]), { ...recover, lost: [1], groups }, { down: [1] });
    expect(layout.groups[0]).toMatchObject({ members: [3], recovery: { source: 3 } });
  });

  it.each<[string, Partial<Extract<ResolvedChange, { type: 'recover' }>>, RegExp]>([
    ['a stale epoch', { epoch: 0 }, /layout has changed/],
    ['a lost node that answers', { lost: [1, 4] }, /n4: still answering/],
    ['a group with a live majority', { groups: [{ group: 2, members: [4] }] }, /majority of group 2 is alive/],
    ['no group', { groups: [] }, /every group has a live majority/],
    ['an unknown group', { groups: [{ group: 9, members: [3] }] }, /invalid/],
    ['a member named twice', { groups: [{ group: 0, members: [3, 3] }] }, /invalid/],
    ['an unknown survivor', { groups: [{ group: 0, members: [9] }] }, /n9 is not a node/],
    ['a lost survivor', { groups: [{ group: 0, members: [2] }] }, /on n2: down or lost/],
  ])('refuses %s', (_, fields, message) => {
    expect(refusalOf(before, { ...recover, ...fields }, down)).toMatch(message);
  });
});

it('a drain gives no replica to a node with a full disk', () => {
  const view = { isDown: () => false, isFull: (node: number) => node === 1 };
  const outcome = applyChange(withMembers(cluster(5), [2, 3, 5], [2, 4, 5]), { type: 'drain', nodes: [5] }, view);
  const groups = 'layout' in outcome ? outcome.layout.groups : [];
  expect(groups.map(({ move }) => move?.members.toSorted().join())).toEqual(['2,3,4', '2,3,4']);
});
