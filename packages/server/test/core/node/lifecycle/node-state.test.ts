import type { Address } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import type { HostedGroups } from '../../../../src/core/index.ts';
import type { CheckIn } from '../../../../src/core/cluster/membership/formation.ts';
import { Formation } from '../../../../src/core/cluster/membership/formation.ts';
import type { NodeState } from '../../../../src/core/node/lifecycle/node-state.ts';
import { answerCheckIn } from '../../../../src/core/node/lifecycle/node-state.ts';

const at = (port: number): Address => ({ host: 'h', port });
const checkIn = (instance: string, clusterId?: string, port = 1): CheckIn => ({
  type: 'check-in',
  instance,
  clusterId,
  address: at(port),
  protocol: undefined,
  replaces: undefined,
});

const options = { clusterSize: 3, partitions: 4, replication: 3 };
const formation = new Formation(options, [{ id: 1, instance: 'a', address: at(1) }]);
const layout = { ...layoutOf(4), clusterId: 'ours' };

const bootstrapping: NodeState = { type: 'new', clusterId: 'ours', formation, entering: false };
// The code under test reads only the layout of a member's hosted groups.
const member: NodeState = { type: 'member', groups: { layout } as HostedGroups };

describe('a node that checks in', () => {
  it('while the cluster is forming is told how many nodes are present and wanted', () => {
    const state = { type: 'forming', present: 1, wanted: 3, protocol: 'sequence-paxos' };
    for (const asked of [bootstrapping, { ...bootstrapping, entering: true }]) {
      // The bootstrap node does not reject another cluster's node: it may be a member there that lost its data.
      expect(answerCheckIn(asked, checkIn('b', 'theirs'))).toMatchObject({ clusterId: 'ours', node: 0, state });
      expect(answerCheckIn(asked, checkIn('a'))).toMatchObject({ clusterId: 'ours', node: 1, state });
      expect(answerCheckIn(asked, checkIn('new'))).toMatchObject({ clusterId: 'ours', node: 0, state });
      expect(answerCheckIn(asked, checkIn('a', 'ours'))).toMatchObject({ node: 1, state });
    }
  });

  it('as a member gets the layout and its id', () => {
    expect(answerCheckIn(member, checkIn('i2'))).toEqual({
      type: 'checked-in',
      clusterId: 'ours',
      node: 2,
      state: { type: 'member', layout },
    });
    expect(answerCheckIn(member, checkIn('i2', 'ours'))).toMatchObject({ node: 2, state: { type: 'member' } });
  });

  it('as a newcomer to a complete cluster becomes a spare', () => {
    expect(answerCheckIn(member, checkIn('new'))).toMatchObject({ node: 0, state: { type: 'spare', layout } });
  });

  it.each<[what: string, state: NodeState, known: string]>([
    ['joins', { type: 'joining', bootstrap: at(7), entering: false }, ''],
    ['is about to be a member', { type: 'joining', bootstrap: at(7), entering: true }, ''],
    ['is a spare', { type: 'spare', bootstrap: at(7), layout, entering: false }, 'ours'],
  ])('at a node that %s is redirected to the bootstrap node, whatever its cluster id', (_what, state, known) => {
    for (const clusterId of [undefined, 'ours', 'theirs']) {
      const answer = answerCheckIn(state, checkIn('new', clusterId));
      expect(answer).toEqual({
        type: 'checked-in',
        clusterId: known,
        node: 0,
        state: { type: 'elsewhere', address: at(7) },
      });
    }
  });

  it('at a node that is shutting down is rejected', () => {
    expect(answerCheckIn({ type: 'stopping' }, checkIn('i2', 'ours'))).toMatchObject({
      clusterId: '',
      node: 0,
      state: { type: 'rejected', reason: 'this node is shutting down' },
    });
  });

  it('with the data of a cluster is rejected by a member of another, with both ids and the fix', () => {
    const answer = answerCheckIn(member, checkIn('i2', 'theirs'));
    expect(answer.node).toBe(0);
    expect(answer.state.type).toBe('rejected');
    const reason = answer.state.type === 'rejected' ? answer.state.reason : '';
    for (const part of ['cluster ours', 'cluster theirs', '--data-dir', '-s']) expect(reason).toContain(part);
  });
});
