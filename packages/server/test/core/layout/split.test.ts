/** The life of a split in the layout: its refusals, its steps, and the changes that meet it. */
import { describe, expect, it } from 'vitest';
import type { Layout } from '@kvorum/common';
import { decodeAll, readLayout } from '@kvorum/common';
import type { ResolvedChange } from '../../../src/core/layout/apply-change.ts';
import { applyChange } from '../../../src/core/layout/apply-change.ts';
import { coordinate } from '../../../src/core/layout/coordinate.ts';
import { encodeLayout } from '../../../src/core/layout/replicated-layout.ts';
import { rollBack } from '../../../src/core/layout/roll-back.ts';
import type { SplitView } from '../../../src/core/layout/split.ts';
import { dueSplitStep, pinnedGroups } from '../../../src/core/layout/split.ts';
import { changed, cluster, settle, spare, step, viewOf } from '../cluster/changes/layouts.ts';

const clusterOf = (nodes: number, partitions: number): Layout => ({
  ...cluster(nodes, 3, partitions),
  clusterVersion: 8,
});
const into = (count: number): ResolvedChange => ({ type: 'partitions', count });
const after = (layout: Layout, splitStep: 'commit' | 'finish'): Layout =>
  coordinate(layout, { ...viewOf(), splitStep }) ?? layout;

function refusalOf(layout: Layout, change: ResolvedChange, full?: number): string | undefined {
  const outcome = applyChange(layout, change, { isDown: () => false, isFull: (node) => node === full });
  return 'refusal' in outcome ? outcome.refusal.message : undefined;
}

describe('the plan', () => {
  it.each([
    [4, 2, 'partitions never merge'],
    [4, 6, 'choose 8'],
    [4, 10, 'choose 8 or 12'],
    [4, 68, 'choose up to 64, and split again'],
    [100, 1100, 'choose a multiple of 100 up to 1000'],
    [100, 1010, 'choose 1000'],
    [600, 1200, 'would exceed the limit of 1024'],
  ])('refuses to turn %i partitions into %i', (present, count, remedy) => {
    expect(refusalOf(clusterOf(3, present), into(count))).toContain(remedy);
  });

  it('refuses another protocol, a full disk and another change', () => {
    const layout = clusterOf(3, 2);
    const groups = layout.groups.map((group) => (group.id > 0 ? { ...group, protocol: 'raft' } : group));
    expect(refusalOf({ ...layout, groups }, into(4))).toContain('this cluster runs raft');
    expect(refusalOf(layout, into(4), 2)).toContain('the disk of n2 has no space');
    const adding = changed(layout, { type: 'add', spares: [spare(4)] });
    expect(refusalOf(adding, into(4))).toContain('another change is in progress');
  });

  it('can be repeated at every stage', () => {
    const preparing = changed(clusterOf(3, 1), into(4));
    const committed = after(preparing, 'commit');
    for (const layout of [preparing, committed, settle(after(committed, 'finish'))])
      expect(changed(layout, into(4))).toBe(layout);
  });
});

describe('the steps', () => {
  const preparing = changed(clusterOf(3, 1), into(4));
  const reports: SplitView = { isLive: () => true, isReady: () => true, isLed: () => true };

  it('commit once all live members and a majority are ready', () => {
    const isReady = (node: number): boolean => node !== 3;
    expect(dueSplitStep(preparing, { ...reports, isReady })).toBeUndefined();
    expect(dueSplitStep(preparing, { ...reports, isReady, isLive: isReady })).toBe('commit');
    expect(dueSplitStep(preparing, { ...reports, isLive: (node) => node === 1 })).toBeUndefined();
  });

  it('give each child the members of its parent, with another leader', () => {
    const committed = after(preparing, 'commit');
    const [a, b, c] = preparing.groups[1]?.members ?? [];
    expect(committed.groups.slice(2).map(({ id, members, configuration }) => [id, members, configuration])).toEqual([
      [2, [b, c, a], 1],
      [3, [c, a, b], 1],
      [4, [a, b, c], 1],
    ]);
    expect(decodeAll(encodeLayout(committed), readLayout)).toEqual(committed);
  });

  it('finish once every partition is led, and then spread the partitions', () => {
    const committed = after(changed(clusterOf(6, 1), into(4)), 'commit');
    expect(dueSplitStep(committed, { ...reports, isLed: (group) => group !== 3 })).toBeUndefined();
    expect(dueSplitStep(committed, reports)).toBe('finish');
    expect(step(committed)).toBe(committed);
    const { goal, groups, nodes } = settle(after(committed, 'finish'));
    const loads = nodes.map(({ id }) => groups.slice(1).filter(({ members }) => members.includes(id)).length);
    expect([goal, loads]).toEqual([undefined, [2, 2, 2, 2, 2, 2]]);
  });
});

describe('another change', () => {
  const preparing = changed(clusterOf(4, 2), into(4));
  const committed = after(preparing, 'commit');
  const others: ResolvedChange[] = [
    into(8),
    { type: 'add', spares: [spare(5)] },
    { type: 'drain', nodes: [1] },
    { type: 'rebalance' },
    { type: 'replication', factor: 1 },
    { type: 'replace', node: 1, spare: spare(5) },
  ];

  it.each(others)('of the type $type waits for the split', (change) => {
    expect(refusalOf(preparing, change)).toContain('a split into 4 partitions is in progress');
    expect(refusalOf(committed, change)).toContain('has committed');
  });

  it('cancels the split only before its commit', () => {
    const cancelled = changed(preparing, { type: 'cancel' });
    expect([cancelled.goal, cancelled.failure]).toEqual([undefined, expect.stringContaining('split was cancelled')]);
    expect(refusalOf(committed, { type: 'cancel' })).toContain('cannot be stopped');
    expect(rollBack(committed, 'a full disk')).toBeUndefined();
  });

  it('that heals cancels the split before its commit', () => {
    const healing = step(preparing, { dead: [1] });
    expect([healing.goal, healing.failure]).toEqual([{ rebalance: false }, expect.stringContaining('replicas of n1')]);
  });

  it('that heals after the commit moves only the heirs of which all have a leader', () => {
    const dead = committed.groups[1]?.members.find((node) => committed.groups[2]?.members.includes(node)) ?? 0;
    const pinned = pinnedGroups(committed, { isLed: (group) => group !== 3 });
    expect(pinned).toEqual([1, 3]);
    const healing = coordinate(committed, { ...viewOf({ dead: [dead] }), movesPerNodeMax: 9, pinned }) ?? committed;
    expect(healing.groups.slice(1).map(({ move }) => move?.state)).toEqual([
      'planned',
      'copying',
      'planned',
      'copying',
    ]);
    const healed = settle(healing, { dead: [dead] });
    expect([healed.nodes.length, healed.goal?.partitions]).toEqual([3, 4]);
  });

  it('cannot heal a cluster of three, so the split goes on without the dead node', () => {
    const view = { ...viewOf({ dead: [1] }), splitStep: 'commit' } as const;
    expect(coordinate(changed(clusterOf(3, 2), into(4)), view)?.formerCounts).toEqual([2]);
  });
});

describe('a recovery', () => {
  function recovered(layout: Layout, groups: number[], ...logs: number[][]): Layout {
    const restarts = groups.map((group) => ({ group, members: [3] }));
    const change = { type: 'recover', epoch: layout.epoch, lost: [1, 2], revision: 9, groups: restarts } as const;
    return changed(layout, { ...change, facts: logs.map((loggedCounts) => ({ loggedCounts })) }, { down: [1, 2] });
  }
  const preparing = changed(clusterOf(3, 1), into(2));

  it('commits a split that the lost metadata group may have committed', () => {
    const { groups, goal, formerCounts } = recovered(preparing, [0, 1]);
    expect([formerCounts, goal?.partitions]).toEqual([[1], 2]);
    expect(groups[2]).toMatchObject({ members: [3], recovery: { source: 3 } });
  });

  it('prefers the longest logged counts that continue those of the layout', () => {
    const { groups, formerCounts } = recovered(preparing, [0, 1], [], [1, 3], [2, 4, 8, 16], [1, 3, 6]);
    expect([formerCounts, groups.map(({ members }) => members)]).toEqual([[1, 3], Array(7).fill([3])]);
  });

  it('drops a split that the metadata group has not committed', () => {
    const { goal, formerCounts } = recovered(preparing, [1]);
    expect([formerCounts, goal?.partitions]).toEqual([undefined, undefined]);
  });
});

describe('a single leader', () => {
  const formed: Layout = { ...clusterOf(3, 1), singleLeader: { isDefault: true } };

  it('ends at the commit if it is the default', () => {
    const preparing = changed(formed, into(3));
    expect(decodeAll(encodeLayout(preparing), readLayout).singleLeader).toEqual({ isDefault: true });
    expect(changed(preparing, { type: 'cancel' }).singleLeader).toEqual({ isDefault: true });
    expect(after(preparing, 'commit')).not.toHaveProperty('singleLeader');
  });

  it.each([{}, { preferred: 2 }])('stays if an operator chose %j', (singleLeader) => {
    const split = after(changed(changed(formed, { type: 'leaders', singleLeader }), into(3)), 'commit');
    expect(decodeAll(encodeLayout(split), readLayout).singleLeader).toStrictEqual(singleLeader);
  });
});
