/**
 * Drives changes and the coordinator with random commands and failures, checks every layout, and then lets the cluster
 * settle.
 */
import type { Layout, NodeId } from '@kvorum/common';
import { decodeAll, hostsOf, readLayout } from '@kvorum/common';
import { newcomersOf } from '@kvorum/common/internal';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import type { ResolvedChange } from '../../../../src/core/layout/apply-change.ts';
import { applyChange } from '../../../../src/core/layout/apply-change.ts';
import { coordinate } from '../../../../src/core/layout/coordinate.ts';
import { hasQuorum, hasStarted } from '../../../../src/core/layout/moves.ts';
import { rollBack } from '../../../../src/core/layout/roll-back.ts';
import type { Spare } from '../../../../src/core/layout/roster.ts';
import { encodeLayout } from '../../../../src/core/layout/replicated-layout.ts';
import { cluster, establish, idsOf, loadsOf, MOVES_PER_NODE_MAX, settle, spare, viewOf } from './layouts.ts';

class Model {
  layout: Layout;
  readonly health = { down: [] as NodeId[], dead: [] as NodeId[], spares: [] as Spare[] };
  #servers = 100;

  constructor(layout: Layout) {
    this.layout = layout;
  }

  node(pick: number): NodeId {
    return idsOf(this.layout)[pick % this.layout.nodes.length] as NodeId;
  }

  newSpare(): Spare {
    this.#servers += 1;
    return spare(this.#servers);
  }

  revive(node: NodeId): void {
    this.health.down = this.health.down.filter((id) => id !== node);
    this.health.dead = this.health.dead.filter((id) => id !== node);
  }

  change(change: ResolvedChange): void {
    const outcome = applyChange(this.layout, change, viewOf(this.health));
    if ('refusal' in outcome) return;
    this.adopt(outcome.layout);
    const repeated = applyChange(this.layout, change, viewOf(this.health));
    expect('layout' in repeated && repeated.layout).toBe(this.layout);
  }

  /** The coordinator must come to rest while no move ends and no node changes. */
  coordinate(): void {
    for (let round = 0; round < 4; round += 1) this.adopt(coordinate(this.layout, viewOf(this.health)));
    expect(coordinate(this.layout, viewOf(this.health))).toBeUndefined();
    this.health.spares = this.health.spares.filter(
      (one) => !this.layout.nodes.some((n) => n.instance === one.instance),
    );
  }

  endMove(pick: number): void {
    const started = this.layout.groups.filter((g) => hasStarted(g) && hasQuorum(g.members, viewOf(this.health).isDown));
    const group = started[pick % started.length];
    if (group !== undefined) this.layout = establish(this.layout, group, pick % 3 === 0);
  }

  adopt(next: Layout | undefined): void {
    if (next === undefined || next === this.layout) return;
    expect(violations(this.layout, next, viewOf(this.health).isDown)).toEqual([]);
    expect(decodeAll(encodeLayout(next), readLayout)).toEqual(next);
    this.layout = next;
  }
}

function violations(before: Layout, after: Layout, isDown: (node: NodeId) => boolean): string[] {
  const found: string[] = [];
  const check = (holds: boolean, rule: string): unknown => holds || found.push(rule);
  const sorted = (nodes: readonly NodeId[]): string => [...nodes].sort().join();
  const isLeaving = (node: NodeId): boolean => after.nodes.some(({ id, leaving }) => id === node && leaving);
  check(after.epoch === before.epoch + 1, 'the epoch grows by one');
  for (const [id, old] of before.groups.entries()) {
    const group = after.groups[id] ?? old;
    check(sorted(group.members) === sorted(old.members), 'only a move changes the members');
    if (hasStarted(old)) {
      check(hasStarted(group) && group.move?.members === old.move?.members, 'a started move stays');
      check(old.move?.state === 'copying' || group.move?.state === 'cancelled', 'a cancelled move stays cancelled');
    } else if (hasStarted(group)) {
      check(!newcomersOf(group).some((node) => isDown(node) || isLeaving(node)), 'a target is live and stays');
      const size = Math.min(group.members.length, after.goal?.replication ?? Infinity);
      check((group.move?.members.length ?? 0) >= size, 'only the goal shrinks a group');
    }
    check(group.move?.state !== 'planned' || after.goal !== undefined, 'a planned move has a goal');
  }
  const copies = after.groups.filter(hasStarted).flatMap(newcomersOf);
  const hosts = before.groups.flatMap(hostsOf);
  for (const node of new Set([...idsOf(before), ...idsOf(after)])) {
    check(copies.filter((id) => id === node).length <= MOVES_PER_NODE_MAX, 'copies are throttled');
    check(idsOf(before).includes(node) || node > (before.nodeIds?.last ?? before.nodes.length), 'an id is new');
    check(idsOf(after).includes(node) || !hosts.includes(node), 'a removed node hosts nothing');
  }
  return found;
}

const actions = {
  add: (model) => model.change({ type: 'add', spares: [model.newSpare()] }),
  drain: (model, pick) => model.change({ type: 'drain', nodes: [model.node(pick)] }),
  replace: (model, pick) => model.change({ type: 'replace', node: model.node(pick), spare: model.newSpare() }),
  replication: (model, pick) => model.change({ type: 'replication', factor: pick % 6 }),
  rebalance: (model) => model.change({ type: 'rebalance' }),
  cancel: (model) => model.change({ type: 'cancel' }),
  rollBack: (model) => model.adopt(rollBack(model.layout, 'a disk is full')),
  spare: (model) => void model.health.spares.push(model.newSpare()),
  suspect: (model, pick) => void model.health.down.push(model.node(pick)),
  die: (model, pick) => void model.health.dead.push(model.node(pick)),
  revive: (model, pick) => model.revive(model.node(pick)),
  coordinate: (model) => model.coordinate(),
  endMove: (model, pick) => model.endMove(pick),
} satisfies Record<string, (model: Model, pick: number) => void>;

const names = Object.keys(actions) as (keyof typeof actions)[];
const action = fc.oneof(fc.constantFrom(...names), fc.constantFrom('coordinate' as const, 'endMove' as const));
const script = fc.array(fc.tuple(action, fc.nat(59)), { maxLength: 60, size: 'max' });

it('the layout keeps its invariants under random changes and faults, and ends balanced', () => {
  const property = fc.property(fc.integer({ min: 1, max: 6 }), script, (size, steps) => {
    const model = new Model(cluster(size, size < 3 ? 1 : 3, 5));
    for (const [name, pick] of steps) actions[name](model, pick);

    // Enough new nodes for every replica to have a target.
    model.layout = settle(model.layout);
    Object.assign(model.health, { down: [], dead: [] });
    model.change({ type: 'add', spares: Array.from({ length: 5 }, () => model.newSpare()) });
    const settled = settle(model.layout);
    expect(settled.goal).toBeUndefined();
    expect(settled.nodes.filter(({ leaving }) => leaving)).toEqual([]);
    expect(settled.groups.filter(({ move }) => move)).toEqual([]);
    expect(Math.max(...loadsOf(settled)) - Math.min(...loadsOf(settled))).toBeLessThanOrEqual(1);
  });
  fc.assert(property, { seed: 20260101, numRuns: runsOf(150) });
});
