import type { Layout } from '@kvorum/common';
import { expect, it } from 'vitest';
import { viewGroups } from '../../src/cluster/status/group-views.ts';
import type { NodeStatus } from '../../src/cluster/status/node-status.ts';
import { viewRisks } from '../../src/cluster/status/risks.ts';

/** One node per character of `zones`, where "-" is no zone. `statuses` has null for a node that is down. */
function risks(zones: string, members: number[], statuses: Record<number, object | null> = {}): string[] {
  const layout: Layout = {
    clusterId: 'c',
    epoch: 1,
    clusterVersion: 3,
    routing: 'tag',
    nodes: [...zones].map((zone, place) => ({
      id: place + 1,
      address: { host: 'h', port: place + 1 },
      instance: `i${place}`,
      zone: zone === '-' ? undefined : zone,
    })),
    groups: [0, 1].map((id) => ({ id, members, protocol: 'sequence-paxos' })),
  };
  const answers = layout.nodes.map(({ id }) => {
    const status = { diskStalled: false, suspected: [], groups: [], ...statuses[id] } as unknown as NodeStatus;
    return { id, address: `h:${id}`, status: statuses[id] === null ? undefined : status, trouble: undefined };
  });
  return viewRisks(layout, answers, viewGroups(layout, answers)).map((risk) => risk.split(';')[0] ?? '');
}

it('has no warning for a cluster that survives any one loss', () => {
  expect([risks('---', [1, 2, 3]), risks('abca', [1, 2, 3]), risks('------', [1, 2, 3, 4, 5], { 5: null })]).toEqual([
    [],
    [],
    [],
  ]);
});

it('warns of a zone that holds a majority, although all nodes are up', () => {
  expect(risks('abab', [1, 2, 3])).toEqual(['the loss of zone a would cost a quorum (2 groups at risk)']);
});

it('has no warning for a single node', () => {
  expect(risks('a', [1])).toEqual([]);
});

it('warns of too few replicas, and does not count a learner', () => {
  expect(risks('--', [1])).toEqual(['the loss of n1 would cost a quorum (2 groups at risk)']);
  const learner = { groups: [{ group: 1, learner: true }] };
  expect(risks('---', [1, 2, 3], { 2: learner })).toEqual([
    'the loss of n1 or n3 would cost a quorum (1 group at risk)',
  ]);
});

it('warns of a node that is down only while neither a member nor a spare can take its replicas', () => {
  const ofNode = 'the loss of n1 or n2 would cost a quorum (2 groups at risk)';
  expect(risks('---', [1, 2, 3], { 3: null })).toEqual([ofNode, 'self-healing has no target for the replicas of n3']);
  expect(risks('----', [1, 2, 3], { 3: null })).toEqual([ofNode]);
  expect(risks('---', [1, 2, 3], { 1: { spares: [{ address: 'h:9' }] }, 3: null })).toEqual([ofNode]);
});

it('warns of a broken link, and of the node that bridges it', () => {
  const cut = { 1: { suspected: [3] }, 3: { suspected: [1] } };
  const ofLink = 'there is no link between n1 and n3';
  expect(risks('---', [1, 2, 3], cut)).toEqual([ofLink, 'the loss of n2 would cost a quorum (2 groups at risk)']);
  expect(risks('-----', [1, 2, 3, 4, 5], cut)).toEqual([ofLink]);
  expect(risks('---', [1, 2, 3], { 1: { suspected: [3] } })).toEqual([]);
});

it('does not count a member that is low on disk space as a target', () => {
  expect(risks('----', [1, 2, 3], { 3: null, 4: { diskLow: true } })).toContain(
    'self-healing has no target for the replicas of n3',
  );
});

it('does not recommend a spare for groups without a quorum', () => {
  expect(risks('---', [1, 2, 3], { 1: null, 3: null })).toEqual([]);
});
