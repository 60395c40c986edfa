/** Unfinished work of an operator keeps a cluster from being healthy, in every front end. */
import type { Layout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { viewCluster } from '../../src/cluster/status/cluster-view.ts';
import type { NodeStatus } from '../../src/index.ts';

/** Returns the warnings for one node with each of the statuses. */
function warningsOf(...statuses: object[]): string[] {
  return warningsIn({}, statuses);
}

function warningsIn(changes: Partial<Layout>, statuses: object[]): string[] {
  const nodes = statuses.map((_, at) => ({ id: at + 1, address: { host: 'h', port: at }, instance: `i${at}` }));
  const groups = [0, 1].map((id) => ({ id, members: [1], protocol: 'sequence-paxos' }));
  const layout: Layout = { clusterId: 'c', epoch: 1, clusterVersion: 8, routing: 'tag', nodes, groups, ...changes };
  const answers = statuses.map((fields, at) => {
    const status = { suspected: [], groups: [], spares: [], raw: {}, ...fields } as unknown as NodeStatus;
    return { id: at + 1, address: '', status, trouble: undefined };
  });
  return viewCluster(layout, answers, 0).findings.flatMap(({ kind, text }) => (kind === 'warning' ? text : []));
}

it('warns while only some members have certificates', () => {
  const [open, transitional] = [{ security: { mode: 'open' } }, { security: { mode: 'transitional' } }];
  expect(warningsOf(transitional, open)).toEqual([expect.stringContaining('restart n2 with certificates')]);
  expect([warningsOf(open, open), warningsOf(open, {})]).toEqual([[], []]);
});

it('warns until security is enforced', () => {
  const enforced = { security: { mode: 'secured', enforced: true } };
  for (const mode of ['transitional', 'secured'])
    expect(warningsOf(enforced, { security: { mode } })).toEqual([
      expect.stringContaining('"kvorum security enforce"'),
    ]);
  expect(warningsOf(enforced, enforced)).toEqual([]);
});

it('names the next step of an unfinished upgrade', () => {
  const [earlier, later] = [8, 9].map((clusterVersionMax) => ({ clusterVersion: 8, clusterVersionMax }));
  expect(warningsOf(later, earlier)).toEqual([expect.stringContaining('start the new release on n2, then')]);
  expect(warningsOf(later, later)).toEqual([expect.stringContaining('release; run "kvorum cluster finalize"')]);
  expect(warningsOf(earlier, earlier)).toEqual([]);
});

it('names a spare of an older release once, if any member has heard from it', () => {
  const heard = { outdatedSpares: [{ address: 'h:9' }] };
  expect(warningsOf({}, heard, heard)).toEqual([expect.stringContaining('the spare at h:9 runs an older release')]);
});

it('warns of a change only while it is blocked', () => {
  const move = { members: [2], state: 'copying' };
  const groups = [0, 1].map((id) => ({ id, members: [1], protocol: 'sequence-paxos', move }));
  const moving = { goal: { rebalance: true }, groups };
  expect(warningsIn(moving, [{}, {}])).toEqual([]);
  expect(warningsIn(moving, [{}, { diskFull: true }])).toContain(
    'the change is blocked: the disk of n2 is full or unresponsive',
  );
});

it.each([
  [true, 'again with the same backup, or .* --abandon"'],
  [false, '; empty the cluster with .* --abandon"'],
])('warns of an unfinished restore (resumable: %s)', (resumable, remedy) => {
  const group = { group: 1, members: [1], leader: 1, leading: true, restore: { restored: 1, keys: 2, resumable } };
  expect(warningsOf({ groups: [group] })).toEqual([expect.stringMatching(`^a restore is unfinished.*${remedy}$`)]);
});
