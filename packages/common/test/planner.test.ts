import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { fixed } from '@kvorum/test-support/core/arbitraries';
import type { Address, ChangeGoal, NodeId, NodeLayout } from '../src/index.ts';
import { planPlacement } from '../src/index.ts';

type Node = Pick<NodeLayout, 'id' | 'zone' | 'leaving'> & { readonly address?: Address; readonly isDown?: boolean };
type Groups = readonly (readonly NodeId[])[];

interface Cluster {
  readonly nodes: readonly Node[];
  readonly groups: Groups;
  readonly goal: ChangeGoal;
}

const REBALANCE = { rebalance: true };

const range = (count: number): NodeId[] => Array.from({ length: count }, (_, index) => index + 1);
const plain = (count: number): Node[] => range(count).map((id) => ({ id }));
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);
const isTarget = ({ leaving, isDown }: Node): boolean => leaving === undefined && isDown !== true;

function plan({ nodes, groups, goal }: Cluster): Groups {
  return planPlacement(nodes, groups, goal, (node) => nodes.some(({ id, isDown }) => id === node && isDown));
}

function tally(values: readonly unknown[]): number[] {
  const counts = new Map<unknown, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts.values()];
}

const unevenness = (values: readonly unknown[]): number => sum(tally(values).map((count) => count * count));

const movesPerGroup = (from: Groups, to: Groups): number[] =>
  to.map((members, group) => members.filter((node) => !from[group]?.includes(node)).length);

const loadsOf = (nodes: readonly Node[], held: readonly (NodeId | undefined)[]): number[] =>
  nodes.map(({ id }) => held.filter((node) => node === id).length);

function subsets(nodes: readonly NodeId[], size: number): NodeId[][] {
  if (size === 0) return [[]];
  return nodes.flatMap((node, index) => subsets(nodes.slice(index + 1), size - 1).map((rest) => [node, ...rest]));
}

function combinations<T>(options: readonly (readonly T[])[]): T[][] {
  return options.reduce<T[][]>((all, next) => all.flatMap((chosen) => next.map((one) => [...chosen, one])), [[]]);
}

function clusters(nodesMax: number, groupsMax: number, zones: readonly (string | undefined)[]): fc.Arbitrary<Cluster> {
  const state = fc.constantFrom<Omit<Node, 'id'>>({}, {}, {}, {}, { leaving: 'drained' }, { isDown: true });
  const node = fc.tuple(state, fc.constantFrom(...zones), fc.nat(2));
  return fc.array(node, { minLength: 3, maxLength: nodesMax, size: 'max' }).chain((states) =>
    fc.record({
      nodes: fc.constant(
        states.map(([fields, zone, host], index) => ({
          id: index + 1,
          zone,
          address: { host: `${zone}-${host}`, port: index },
          ...fields,
        })),
      ),
      groups: fc.array(fc.shuffledSubarray(range(states.length), { minLength: 1, maxLength: 3 }), {
        minLength: 1,
        maxLength: groupsMax,
        size: 'max',
      }),
      goal: fc.record({ rebalance: fc.boolean(), replication: fc.constantFrom(undefined, undefined, 1, 3, 5) }),
    }),
  );
}

/** No choice for the partitions costs less, nor any for the metadata group beside the planned partitions. */
function expectCheapest<T>(
  before: Groups,
  planned: readonly T[],
  options: readonly (readonly T[])[],
  cost: (chosen: readonly T[], before: Groups) => number,
): void {
  const partitions = planned.slice(1);
  const ofPartitions = combinations(options.slice(1)).map((chosen) => cost(chosen, before.slice(1)));
  expect(cost(partitions, before.slice(1))).toBe(Math.min(...ofPartitions));
  const ofAll = combinations(options.slice(0, 1)).map((metadata) => cost([...metadata, ...partitions], before));
  expect(cost(planned, before)).toBe(Math.min(...ofAll));
}

describe('compared with every possible placement', () => {
  it('is best in zone spread, then in host spread, then in balance, then in moves', () => {
    const property = fc.property(clusters(5, 3, ['a', 'b', undefined]), ({ nodes, groups, goal: { rebalance } }) => {
      const nodeOf = (id: NodeId): Node => nodes[id - 1] as Node;
      const targets = nodes.filter(isTarget).map(({ id }) => id);
      const options = groups.map((members) => {
        const kept = members.filter((id) => (rebalance ? nodeOf(id).isDown : nodeOf(id).leaving === undefined));
        const free = targets.filter((id) => !kept.includes(id));
        return subsets(free, members.length - kept.length).map((chosen) => [...kept, ...chosen]);
      });
      fc.pre(options.every((ofGroup) => ofGroup.length > 0));
      const cost = (placed: Groups, before: Groups): number =>
        1e9 * sum(placed.map((members) => unevenness(members.map((id) => nodeOf(id).zone)))) +
        1e6 * sum(placed.map((members) => unevenness(members.map((id) => nodeOf(id).address?.host)))) +
        1e3 * unevenness(placed.flat()) +
        sum(movesPerGroup(before, placed));
      expectCheapest(groups, plan({ nodes, groups, goal: { rebalance } }), options, cost);
    });
    fc.assert(property, fixed);
  });

  it('changes the fewest leaders', () => {
    const groups = fc.array(fc.shuffledSubarray(range(4), { minLength: 1, maxLength: 3 }), { maxLength: 5 });
    const property = fc.property(groups, (before) => {
      const cost = (leaders: readonly (NodeId | undefined)[], from: Groups): number =>
        1e3 * unevenness(leaders) + leaders.filter((leader, group) => leader !== from[group]?.[0]).length;
      const planned = plan({ nodes: plain(4), groups: before, goal: { rebalance: false } });
      expectCheapest(
        before,
        planned.map(([leader]) => leader),
        before,
        cost,
      );
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(100) });
  });
});

describe('any plan', () => {
  const anyCluster = clusters(12, 30, ['a', 'b', 'c', undefined]);

  it('gives replicas only to live nodes that stay, and keeps those without a target', () => {
    const property = fc.property(anyCluster, (cluster) => {
      const targets = cluster.nodes.filter(isTarget).map(({ id }) => id);
      const leaving = cluster.nodes.filter((node) => node.leaving).map(({ id }) => id);
      for (const [group, members] of plan(cluster).entries()) {
        const before = cluster.groups[group] ?? [];
        const allowed = new Set([...before, ...targets]);
        const size = Math.min(cluster.goal.replication ?? before.length, allowed.size);
        expect([members.length, new Set(members.filter((id) => allowed.has(id))).size]).toEqual([size, size]);
        const isStranded = members.some((id) => leaving.includes(id));
        expect(isStranded ? targets.filter((id) => !members.includes(id)) : []).toEqual([]);
      }
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(100) });
  });

  it('is a fixed point, and does not depend on the order of the nodes', () => {
    const property = fc.property(anyCluster, (cluster) => {
      const groups = plan(cluster);
      expect(plan({ ...cluster, groups })).toEqual(groups);
      expect(plan({ ...cluster, nodes: [...cluster.nodes].reverse() })).toEqual(groups);
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(100) });
  });

  it('brings replicas and leaders per node within one', () => {
    const property = fc.property(anyCluster, fc.constantFrom(1, 3), (cluster, replication) => {
      const nodes = plain(cluster.nodes.length);
      const groups = plan({ nodes, groups: cluster.groups, goal: { rebalance: true, replication } });
      const partitions = groups.slice(1);
      const leaders = partitions.map(([leader]) => leader);
      expect(spread(loadsOf(nodes, partitions.flat()))).toBeLessThanOrEqual(1);
      expect(spread(loadsOf(nodes, groups.flat()))).toBeLessThanOrEqual(1);
      expect(spread(loadsOf(nodes, leaders))).toBeLessThanOrEqual(1);
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(100) });
  });
});

it('evens out three nodes that lead 5, 4 and 3 partitions by changing one of their leaders', () => {
  const before = [3, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3];
  const groups = before.map((leader) => [...new Set([leader, 1, 2, 3])]);
  const leaders = plan({ nodes: plain(3), groups, goal: REBALANCE }).map(([leader]) => leader);
  expect(loadsOf(plain(3), leaders.slice(1))).toEqual([4, 4, 4]);
  expect(leaders.filter((leader, group) => leader !== before[group])).toEqual([3]);
});

it('drops the members that are down when a group shrinks', () => {
  const nodes = [{ id: 1, isDown: true }, { id: 2 }, { id: 3, isDown: true }];
  expect(plan({ nodes, groups: [[1, 2, 3]], goal: { rebalance: true, replication: 1 } })).toEqual([[2]]);
});

it('mixes the groups when a cluster doubles, so that a later drain moves only the drained replicas', () => {
  const doubled = plan({ nodes: plain(6), groups: range(1 + 64).map(() => [1, 2, 3]), goal: REBALANCE });
  const nodes = [{ id: 1, leaving: 'drained' } as const, ...plain(6).slice(1)];
  expect(sum(movesPerGroup(doubled, plan({ nodes, groups: doubled, goal: REBALANCE })).slice(1))).toBe(32);
});

it('places 1,024 groups on 100 nodes in three zones, and rebuilds a lost zone', { tags: 'release' }, () => {
  const nodes = range(100).map((id) => ({ id, zone: `zone-${id % 3}` }));
  const groups = plan({ nodes, groups: range(1024).map(() => [1, 2, 3]), goal: REBALANCE });
  expect(groups.filter((members) => tally(members.map((id) => id % 3)).length < 3)).toEqual([]);
  for (const zone of [0, 1, 2]) {
    expect(
      spread(
        tally(
          groups
            .slice(1)
            .flat()
            .filter((id) => id % 3 === zone),
        ),
      ),
    ).toBeLessThanOrEqual(1);
  }

  const marked = nodes.map((node) => (node.id % 3 === 0 ? { ...node, leaving: 'dead' as const } : node));
  const healed = plan({ nodes: marked, groups, goal: { rebalance: false } });
  expect(new Set(movesPerGroup(groups, healed))).toEqual(new Set([1]));
  expect(spread(loadsOf(marked.filter(isTarget), healed.slice(1).flat()))).toBeLessThanOrEqual(1);
});
