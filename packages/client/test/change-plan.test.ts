import type { Layout } from '@kvorum/common';
import { computeLayout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { describePlan } from '../src/cluster/changes/change-plan.ts';
import type { Survey } from '../src/cluster/status/survey.ts';

const nodes = [1, 2, 3].map((id) => ({ id, address: { host: 'h', port: id }, instance: `i${id}` }));
const even = computeLayout('c', nodes, { partitions: 2, replication: 3 });
const preferring = (preferred: number): Layout => ({ ...even, singleLeader: { preferred } });

/** The LEADERS column of the plan while n3 is down. */
function leadersOf(layout: Layout, after: Layout): string[] {
  const statuses = new Map([1, 2].map((id) => [id, {}]));
  const plan = describePlan({ layout, statuses } as unknown as Survey, after);
  return plan.nodes.map(({ leaders }) => `${leaders.before} -> ${leaders.after}`);
}

it('a plan gives the groups of a single leader that is down to its stand-in', () => {
  expect(leadersOf(preferring(2), preferring(3))).toEqual(['0 -> 3', '3 -> 0', '0 -> 0']);
  expect(leadersOf(preferring(3), preferring(2))).toEqual(['3 -> 0', '0 -> 3', '0 -> 0']);
});

it('with even leaders, a plan counts the groups that prefer a node that is down', () => {
  expect(leadersOf(even, even)).toEqual(['1 -> 1', '1 -> 1', '1 -> 1']);
});
