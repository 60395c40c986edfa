/** Which servers `cluster add` takes, judged by their status. */
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { examineSpare } from '../../../../src/core/cluster/changes/examine-spare.ts';
import type { CallResult } from '../../../../src/core/cluster/peers/node-caller.ts';

const layout = { ...layoutOf(1), clusterVersion: 2 };
const [member, address] = [
  { host: 'h', port: 1001 },
  { host: 'alias', port: 4 },
];
const fit = { state: 'spare', clusterId: 'cluster-a', clusterVersionMax: 2, instance: 'i4', address: 'h:4', zone: 'a' };
const status = (fields: object): CallResult => ({ type: 'status', json: JSON.stringify({ ...fit, ...fields }) });

describe('examineSpare', () => {
  it('accepts a spare under the address that it advertises', () => {
    const spare = { instance: 'i4', address: { host: 'h', port: 4 }, zone: 'a' };
    expect(examineSpare(layout, member, address, status({}))).toEqual(spare);
  });

  it.each<[string, CallResult, RegExp]>([
    [
      'a node of another cluster',
      status({ clusterId: 'b', state: 'member' }),
      /belongs to cluster b.* empty --data-dir/,
    ],
    ['an older release', status({ clusterVersionMax: undefined, instance: undefined }), /another release/],
    ['a refused protocol', { type: 'failed', reason: '', code: 'unsupported-version' }, /another release/],
    ['a status that is no JSON', { type: 'status', json: '{' }, /does not answer like a Kvorum server/],
    ['a status that is no object', { type: 'status', json: 'null' }, /does not answer like a Kvorum server/],
    ['a long failure', { type: 'failed', reason: 'x'.repeat(5000) }, /^.{1,300}$/],
  ])('refuses %s', (_, result, reason) => {
    const reply = examineSpare(layout, member, address, result);
    expect('message' in reply && reply.message).toMatch(reason);
  });

  it('refuses an unreachable node that is being drained', () => {
    const nodes = layout.nodes.map((node) => ({ ...node, leaving: 'drained' as const }));
    const draining = { ...layout, nodes, goal: { rebalance: true } };
    expect(examineSpare(draining, member, member, { type: 'failed', reason: 'refused' })).toMatchObject({
      type: 'refused',
    });
  });

  it('accepts an unreachable member only while a change is in progress', () => {
    const down = { type: 'failed', reason: 'refused' } as const;
    expect(examineSpare(layout, member, member, down)).toMatchObject({ type: 'refused' });
    expect(examineSpare({ ...layout, goal: { rebalance: true } }, member, member, down)).toEqual(layout.nodes[0]);
  });
});
