import { encodeCommands } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { b } from '@kvorum/test-support/core/values';
import { GRACE_MS } from '../../../../src/core/cluster/peers/grace-period.ts';

function setUp() {
  const cluster = MemoryCluster.form(3, { partitions: 1 });
  cluster.run(3000);
  const replicaAt = (node) => cluster.server(node).running?.group(1);
  const leader = cluster.ids.find((node) => replicaAt(node).serves);
  const follower = 1 + (leader % 3);
  const survivesSilence = (ms) => {
    const { term } = replicaAt(follower);
    cluster.isolate(leader);
    cluster.run(ms);
    cluster.isolate(leader, false);
    cluster.run(300);
    return replicaAt(follower).term.number === term.number;
  };
  const announce = () => {
    cluster.server(follower).node.announceLargeRequest();
    cluster.run(10);
  };
  return { cluster, leader, survivesSilence, announce };
}

it('keeps a leader that is silent for 700 ms during a grace period, but not after it', () => {
  const { cluster, survivesSilence, announce } = setUp();
  announce();
  expect(survivesSilence(700)).toBe(true);
  cluster.run(GRACE_MS);
  expect(survivesSilence(700)).toBe(false);
});

it('replaces a leader that is silent for 1.5 s despite a grace period', () => {
  const { survivesSilence, announce } = setUp();
  announce();
  expect(survivesSilence(1500)).toBe(false);
});

it('starts a grace period when a part of a large transaction is sent straight to the leader', () => {
  const { cluster, leader, survivesSilence } = setUp();
  const ask = (request) => cluster.ask(leader, { type: 'group', forward: true, request });
  const { session } = ask({ type: 'open-session', group: 1 });
  const command = { type: 'part', key: b('k'), number: 0, checks: [], operations: [] };
  const commands = encodeCommands([{ sequence: 1, command }]);
  ask({ type: 'execute', group: 1, session, floor: 1, after: 0, reservation: 1, commands });
  cluster.run(200);
  expect(survivesSilence(700)).toBe(true);
});
