import { planPlacement } from '@kvorum/common';
import { computePlacement } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { Planning } from '../../../../src/core/cluster/changes/planning.ts';
import type { Planner } from '../../../../src/core/layout/moves.ts';

/** The last node has just been added. */
function cluster(size: number, partitions: number, zones = 3): Parameters<Planner> {
  const nodes = Array.from({ length: size }, (_, place) => ({ id: place + 1, zone: `z${place % zones}` }));
  const membersOf = (group: number): number[] => [0, 1, 2].map((rank) => ((3 * group + rank) % (size - 1)) + 1);
  return [nodes, Array.from({ length: partitions }, (_, group) => membersOf(group)), { rebalance: true }];
}

function rig() {
  const deferred: (() => void)[] = [];
  const planning = new Planning({ defer: (callback) => void deferred.push(callback) });
  const results: unknown[] = [];
  const run = (rule: (plan: Planner) => unknown, isWanted = () => true): void =>
    planning.run(rule, isWanted, (result) => results.push(result));
  const countTurns = (): number => {
    let turns = 0;
    for (; deferred.length > 0; turns += 1) deferred.shift()?.();
    return turns;
  };
  return { results, run, countTurns };
}

const small = cluster(4, 12);
const large = cluster(60, 256);

it('plans the placement of a small cluster synchronously', () => {
  const { results, run } = rig();
  run((plan) => plan(...small));
  expect(results).toEqual([planPlacement(...small)]);
});

it('spreads the plans of a large cluster over turns, in proportion to their work', () => {
  const work = [...computePlacement(...large)];
  expect(Math.max(...work)).toBeLessThan(25_000);
  const { results, run, countTurns } = rig();
  run((plan) => [plan(...large), plan(...small), plan(...large)]);
  expect(results).toEqual([]);
  expect(countTurns() + 1).toBeGreaterThan((2 * work.reduce((sum, each) => sum + each)) / 75_000);
  expect(results).toEqual([[large, small, large].map((input) => planPlacement(...input))]);
});

it('runs planning jobs in order, skips a cancelled one, and runs a job that needs no plan at once', () => {
  const { results, run, countTurns } = rig();
  let isWanted = true;
  run((plan) => plan(...large) && 'first');
  run(
    (plan) => plan(...large) && 'unwanted',
    () => isWanted,
  );
  run((plan) => plan(...small) && 'last');
  run(() => 'no plan');
  isWanted = false;
  countTurns();
  expect(results).toEqual(['no plan', 'first', 'last']);
});
