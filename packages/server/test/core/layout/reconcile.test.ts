import type { GroupLayout, Layout } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import type { HostedGroup } from '../../../src/core/layout/reconcile.ts';
import { reconcile } from '../../../src/core/layout/reconcile.ts';

const group = (id: number, members: readonly number[]): GroupLayout => ({ id, members, protocol: 'p' });
const layoutWith = (...groups: readonly GroupLayout[]): Layout => ({ ...layoutOf(0, [1, 2, 3, 4]), groups });

function plan(
  hosted: readonly HostedGroup[],
  layout: Layout,
  self = 1,
): { close: number[]; open: number[]; peers: number[] } {
  const { close, open, peers } = reconcile(hosted, layout, self);
  return { close: [...close], open: open.map(({ id }) => id), peers: peers.map(({ id }) => id) };
}

describe('reconciling the hosted replicas with the layout', () => {
  it('nothing is closed or opened if they already match', () => {
    const groups = [group(0, [1, 2, 3]), group(1, [2, 1])];
    expect(plan(groups, layoutWith(...groups))).toEqual({ close: [], open: [], peers: [2, 3, 4] });
  });

  it('a node that hosts nothing opens all its groups, the metadata group first, and no others', () => {
    const layout = layoutWith(group(0, [1, 2]), group(1, [2, 3]), group(2, [3, 1]));
    expect(plan([], layout)).toMatchObject({ close: [], open: [0, 2] });
    expect(plan([], layout, 4)).toMatchObject({ close: [], open: [], peers: [1, 2, 3] });
  });

  it('a group that the node has joined is opened, and one that it has left is closed', () => {
    const layout = layoutWith(group(0, [1, 2, 3]), group(1, [2, 3]), group(2, [1, 2]));
    expect(plan([group(0, [1, 2, 3]), group(1, [1, 2])], layout)).toMatchObject({ close: [1], open: [2] });
  });

  it('a group that is gone is closed', () => {
    expect(plan([group(0, [1]), group(7, [1])], layoutWith(group(0, [1])))).toMatchObject({ close: [7], open: [] });
  });

  it.each([
    ['other members', group(1, [1, 2, 4])],
    ['one member more', group(1, [1, 2, 3, 4])],
  ])('a group with %s is closed and opened again', (_what, changed) => {
    const layout = layoutWith(group(0, [1]), changed);
    expect(plan([group(0, [1]), group(1, [1, 2, 3])], layout)).toMatchObject({ close: [1], open: [1] });
  });

  it.each([
    ['another order of preference', group(1, [2, 1, 3])],
    ['a later configuration', { ...group(1, [1, 2, 4]), configuration: 1 }],
  ])('a group with %s stays open', (_what, changed) => {
    expect(plan([group(1, [1, 2, 3])], layoutWith(changed))).toMatchObject({ close: [], open: [] });
  });

  it('a newcomer hosts the group from the start of a move until its end, even if it is cancelled', () => {
    const opened = (state: 'planned' | 'copying' | 'cancelled'): number[] =>
      plan([], layoutWith({ ...group(1, [1, 2, 3]), move: { members: [1, 2, 4], state } }), 4).open;
    expect([opened('planned'), opened('copying'), opened('cancelled')]).toEqual([[], [1], [1]]);
  });

  it('the member lists [1, 12] and [11, 2, 1] count as different', () => {
    expect(plan([group(0, [1, 12])], layoutWith(group(0, [11, 2, 1])))).toMatchObject({ close: [0], open: [0] });
  });

  it('peers are all other nodes, and partners are those that share a group with this node', () => {
    const shared = layoutWith(group(0, [1, 2]), group(1, [2, 4]), group(2, [2, 1]));
    expect([1, 2, 3, 4].map((self) => reconcile([], shared, self).partners)).toEqual([[2], [1, 4], [], [2]]);
    const layout = layoutWith(group(0, [1]));
    expect(plan([], layout, 3).peers).toEqual([1, 2, 4]);
    expect(reconcile([], layout, 1).peers[0]?.address).toEqual({ host: 'h', port: 1002 });
  });
});
