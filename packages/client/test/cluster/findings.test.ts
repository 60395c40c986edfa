/** Unfinished work of an operator keeps a cluster from being healthy, in every front end. */
import type { Layout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { viewCluster } from '../../src/cluster/status/cluster-view.ts';
import type { NodeStatus } from '../../src/index.ts';

/** Returns the warnings for one node with each of the statuses. */
function warningsOf(...statuses: object[]): string[] {
  const nodes = statuses.map((_, at) => ({ id: at + 1, address: { host: 'h', port: at }, instance: `i${at}` }));
  const groups = [0, 1].map((id) => ({ id, members: [1], protocol: 'sequence-paxos' }));
  const layout: Layout = { clusterId: 'c', epoch: 1, clusterVersion: 8, routing: 'tag', nodes, groups };
  const answers = statuses.map((fields, at) => {
    const status = { suspected: [], groups: [], spares: [], raw: {}, ...fields } as unknown as NodeStatus;
    return { id: at + 1, address: '', status, trouble: undefined };
  });
  return viewCluster(layout, answers, 0).findings.flatMap(({ kind, text }) => (kind === 'warning' ? text : []));
}

it('warns while only some members have certificates', () => {
  const [open, transitional] = [{ security: { mode: 'open' } }, { security: { mode: 'transitional' } }];
  expect(warningsOf(transitional, open)).toEqual([expect.stringContaining('restart n2 with certificates')]);
  expect([warningsOf(open, open), warningsOf(open, {}), warningsOf(transitional, transitional)]).toEqual([[], [], []]);
});

it.each([
  [true, 'again with the same backup'],
  [false, 'restore into an empty cluster'],
])('warns of an unfinished restore (resumable: %s)', (resumable, remedy) => {
  const group = { group: 1, members: [1], leader: 1, leading: true, restore: { restored: 1, keys: 2, resumable } };
  expect(warningsOf({ groups: [group] })).toEqual([expect.stringMatching(`^a restore is unfinished.*${remedy}$`)]);
});
