/** Layouts for the tests of changes, and the step that a group's leader takes when a move ends. */
import type { GroupLayout, Layout, NodeId } from '@kvorum/common';
import { computeLayout } from '@kvorum/common';
import type { ResolvedChange } from '../../../../src/core/layout/apply-change.ts';
import { applyChange } from '../../../../src/core/layout/apply-change.ts';
import type { CoordinatorView } from '../../../../src/core/layout/coordinate.ts';
import { coordinate } from '../../../../src/core/layout/coordinate.ts';
import { hasStarted, without } from '../../../../src/core/layout/moves.ts';
import type { Spare } from '../../../../src/core/layout/roster.ts';

export interface Health {
  readonly down?: readonly NodeId[];
  readonly dead?: readonly NodeId[];
  readonly spares?: readonly Spare[];
}

export const MOVES_PER_NODE_MAX = 2;

export function spare(number: number, zone?: string): Spare {
  return { instance: `i${number}`, address: { host: `host-${number}`, port: 45678 }, ...(zone && { zone }) };
}

export function cluster(size: number, replication = 3, partitions = 7): Layout {
  const nodes = Array.from({ length: size }, (_, index) => ({ id: index + 1, ...spare(index + 1) }));
  return { ...computeLayout('c', nodes, { partitions, replication }), clusterVersion: 2 };
}

export function withMembers(layout: Layout, ...groups: NodeId[][]): Layout {
  return { ...layout, groups: groups.map((members, id) => ({ id, members, protocol: 'sequence-paxos' })) };
}

export function viewOf({ down = [], dead = [], spares = [] }: Health = {}): CoordinatorView {
  return {
    isDown: (node) => down.includes(node) || dead.includes(node),
    isDead: (node) => dead.includes(node),
    spares,
    movesPerNodeMax: MOVES_PER_NODE_MAX,
  };
}

export function changed(layout: Layout, change: ResolvedChange, health?: Health): Layout {
  const outcome = applyChange(layout, change, viewOf(health));
  if ('refusal' in outcome) throw new Error(outcome.refusal.message);
  return outcome.layout;
}

export function step(layout: Layout, health?: Health): Layout {
  return coordinate(layout, viewOf(health)) ?? layout;
}

/** Ends the group's started move. A cancelled move keeps the present members unless it `wasSealed` first. */
export function establish(layout: Layout, group: GroupLayout, wasSealed = false): Layout {
  const members = group.move && (group.move.state === 'copying' || wasSealed) ? group.move.members : group.members;
  const next = { ...without(group, 'move'), members, configuration: (group.configuration ?? 0) + 1 };
  return { ...layout, epoch: layout.epoch + 1, groups: layout.groups.map((old) => (old.id === group.id ? next : old)) };
}

/** Coordinates and ends moves until nothing happens. */
export function settle(start: Layout, health?: Health): Layout {
  let layout = start;
  for (let round = 0; round < 200; round += 1) {
    const stepped = step(layout, health);
    const next = stepped.groups.filter(hasStarted).reduce((last, group) => establish(last, group), stepped);
    if (next === layout) return layout;
    layout = next;
  }
  throw new Error('the layout does not settle');
}

export const idsOf = ({ nodes }: Layout): NodeId[] => nodes.map(({ id }) => id);
export const sizesOf = ({ groups }: Layout): number[] => [...new Set(groups.map(({ members }) => members.length))];
export const loadsOf = ({ nodes, groups }: Layout): number[] =>
  nodes.map(({ id }) => groups.filter(({ members }) => members.includes(id)).length);
