import type { GroupLayout, Layout } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import { newcomersOf } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { coordinate } from '../../../src/core/layout/coordinate.ts';
import { hasStarted } from '../../../src/core/layout/moves.ts';
import { rollBack } from '../../../src/core/layout/roll-back.ts';
import {
  changed,
  cluster,
  establish,
  idsOf,
  loadsOf,
  settle,
  sizesOf,
  spare,
  step,
  viewOf,
  withMembers,
} from '../cluster/changes/layouts.ts';

const startedOf = ({ groups }: Layout): number[] => groups.filter(hasStarted).map(({ id }) => id);
const growing = changed(cluster(3), { type: 'add', spares: [spare(4)] });

it('leaves a cluster alone while no node is dead, even an unbalanced one', () => {
  const layout = withMembers(cluster(5), [1, 2, 3], [1, 2, 3]);
  expect(coordinate(layout, viewOf({ down: [1], spares: [spare(6)] }))).toBeUndefined();
});

describe('moves', () => {
  it('start only up to the limit of concurrent moves per target node', () => {
    const layout = step(growing);
    expect(startedOf(layout)).toHaveLength(2);
    expect(coordinate(layout, viewOf())).toBeUndefined();
  });

  it('are cancelled if a dead node leaves the next members without a quorum', () => {
    const base = withMembers(cluster(3), [1, 2, 3], [1, 2, 3]);
    const groups = base.groups.map((group) => ({ ...group, move: { members: [1], state: 'copying' as const } }));
    const layout = coordinate(
      { ...base, groups, goal: { rebalance: true, replication: 1 } },
      viewOf({ down: [1], dead: [1] }),
    );
    expect(layout?.groups.map(({ move }) => move?.state)).toEqual(['cancelled', 'cancelled']);
  });

  it('wait for a target that is down', () => {
    expect(coordinate(growing, viewOf({ down: [4] }))).toBeUndefined();
  });

  it('start in order: groups with the fewest live members, drains, the rest, the metadata group', () => {
    const base = withMembers(cluster(6), [1, 2, 3], [1, 2, 3], [1, 2, 4], [1, 2, 5]);
    let layout: Layout = {
      ...base,
      goal: { rebalance: true },
      nodes: base.nodes.map((node) => (node.id === 4 ? { ...node, leaving: 'drained' } : node)),
      groups: base.groups.map((group) => ({ ...group, move: { members: [1, 2, 6], state: 'planned' } })),
    };
    const order: number[] = [];
    while (order.length < 4) {
      layout = coordinate(layout, { ...viewOf({ down: [5] }), movesPerNodeMax: 1 }) as Layout;
      order.push(...startedOf(layout));
      layout = establish(layout, layout.groups.find(hasStarted) as GroupLayout);
    }
    expect(order).toEqual([3, 2, 1, 0]);
  });
});

describe('healing', () => {
  it('prefers a spare in the zone of the dead node', () => {
    const base = cluster(3);
    const zoned = { ...base, nodes: base.nodes.map((node) => ({ ...node, zone: `z${node.id}` })) };
    const layout = settle(zoned, { dead: [2], spares: [spare(8, 'z1'), spare(9, 'z2')] });
    expect(layout.nodes.map(({ instance }) => instance)).toEqual(['i1', 'i3', 'i9']);
    expect([sizesOf(layout), layout.goal]).toEqual([[3], undefined]);
  });

  it('uses the remaining nodes, and moves only the replicas of the dead one', () => {
    expect(step(cluster(6), { dead: [6] }).groups.flatMap(newcomersOf)).toHaveLength(4);
    expect(loadsOf(settle(cluster(4), { dead: [4] }))).toEqual([8, 8, 8]);
  });

  it.each<[string, Layout, number[], number[]]>([
    ['without a target', cluster(3), [3], []],
    ['without a quorum', cluster(3, 1), [3], [4]],
  ])('does nothing %s', (_, layout, dead, spares) => {
    expect(coordinate(layout, viewOf({ dead, spares: spares.map((number) => spare(number)) }))).toBeUndefined();
  });

  it('replaces as many dead nodes as there are spares', () => {
    const layout = settle(cluster(5, 5), { dead: [4, 5], spares: [spare(6)] });
    expect([idsOf(layout), sizesOf(layout)]).toEqual([[1, 2, 3, 5, 6], [5]]);
  });

  it('keeps a node that answers again, and drops its planned moves', () => {
    const healing = step(cluster(4, 3, 31), { dead: [4] });
    const layout = step(healing);
    expect(layout.nodes.filter(({ leaving }) => leaving)).toEqual([]);
    expect(layout.groups.filter(({ move }) => move).map(({ id }) => id)).toEqual(startedOf(healing));
    expect(idsOf(settle(layout))).toEqual([1, 2, 3, 4]);
  });

  it('turns to another target if a planned one goes down, but waits for a spare to connect', () => {
    const plannedTargets = ({ groups }: Layout): number[] =>
      groups.filter((group) => !hasStarted(group)).flatMap(newcomersOf);
    const healing = step(cluster(6, 3, 63), { dead: [6] });
    expect(plannedTargets(healing)).toContain(5);
    expect(plannedTargets(step(healing, { dead: [6], down: [5] }))).not.toContain(5);

    const withSpare = step(cluster(4), { dead: [4], spares: [spare(5)] });
    expect(coordinate(withSpare, viewOf({ dead: [4], down: [5] }))).toBeUndefined();
  });

  it('does not wait for a lost spare if the remaining nodes can take its copies', () => {
    const view = { ...viewOf({ dead: [4], down: [5] }), isLost: (node: number) => node >= 4 };
    const healing = step(cluster(4), { dead: [4], spares: [spare(5)] });
    const layout = settle(coordinate(healing, view) ?? healing, { dead: [4], down: [5] });
    expect(loadsOf(layout)).toEqual([8, 8, 8, 0]);
  });

  it('takes another spare if the first one dies during the copy', () => {
    const healing = step(cluster(3), { dead: [3], spares: [spare(4)] });
    const layout = settle(healing, { dead: [3, 4], spares: [spare(5), spare(6)] });
    expect([idsOf(layout), sizesOf(layout)]).toEqual([[1, 2, 5], [3]]);
  });

  it('continues with the remaining nodes if the spare dies and there is no other', () => {
    const healing = step(cluster(4), { dead: [4], spares: [spare(5)] });
    expect(idsOf(settle(healing, { dead: [4, 5] }))).toEqual([1, 2, 3]);
  });
});

describe('a rollback', () => {
  const rolledBack = rollBack(step(growing), 'n4 is full') as Layout;

  it('removes the added node after its moves have ended', () => {
    expect(idsOf(step(rolledBack))).toEqual([1, 2, 3, 4]);
    const layout = settle(rolledBack);
    expect([idsOf(layout), layout.goal, layout.failure]).toEqual([[1, 2, 3], undefined, 'n4 is full']);
    expect(rollBack(layout, 'again')).toBeUndefined();
  });

  it('keeps the node if a move to it had been sealed', () => {
    const layout = settle(establish(rolledBack, rolledBack.groups.find(hasStarted) as GroupLayout, true));
    expect([loadsOf(layout)[3], layout.nodes[3]?.leaving]).toEqual([1, undefined]);
  });

  it('of healing does not try the full node again', () => {
    const full = { dead: [4], down: [1] };
    const layout = settle(rollBack(step(cluster(4), { dead: [4] }), 'n1 is full') as Layout, full);
    expect([idsOf(layout), layout.goal]).toEqual([[1, 2, 3, 4], undefined]);
  });

  it('truncates a failure reason that is too long for the layout', () => {
    expect(encodeUtf8(rollBack(growing, '€'.repeat(2000))?.failure ?? '')).toHaveLength(1020);
  });
});

it('an added node takes the replicas of a member that is down, not those of live ones', () => {
  const health = { down: [3] };
  const layout = settle(changed(cluster(3), { type: 'add', spares: [spare(4)] }, health), health);
  const [first, second, , added] = loadsOf(layout);
  expect([first, second]).toEqual([8, 8]);
  expect(added).toBeGreaterThanOrEqual(7);
});

it('healing takes no second spare after a cancellation', () => {
  const health = { dead: [3], spares: [spare(4), spare(5)] };
  const cancelled = changed(step(cluster(3), health), { type: 'cancel' }, health);
  expect(idsOf(settle(cancelled, health))).toEqual([1, 2, 4]);
});
