/** Replicas that crash during a cut, or miss it. */
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { at } from '@kvorum/test-support/core/memory-cluster';
import { put } from '@kvorum/test-support/core/values';
import { describe, expect, it } from 'vitest';
import { protocols, recordsToRepair } from '../../../../src/core/index.ts';
import { KEYS, SplittingCluster } from './splitting-cluster.ts';

it.each([1, 3])('a cluster of %i divides its keys, and its children soon have leaders', (nodes) => {
  const cluster = new SplittingCluster({ nodes });
  cluster.beginSplit(3);
  cluster.awaitCommit(3);
  const committedMs = cluster.nodes.clock.monotonicMs();
  for (const group of [2, 3]) cluster.leaderOf(group);
  expect(cluster.nodes.clock.monotonicMs() - committedMs).toBeLessThanOrEqual(400);
  cluster.expectDivided();
  for (const node of cluster.running) expect(cluster.nodes.server(node).log).not.toMatch(/requests a snapshot|warn/);
});

it.each([
  ['has applied the cut', (replica) => replica.applied.splits === 1],
  ['has stored the cut', (replica) => replica.applied.splits === 1 && !replica.applied.hasUnflushed],
])('all nodes crash when the leader %s', (_when, isTime) => {
  const cluster = new SplittingCluster();
  const leader = cluster.leaderOf(1);
  const { commits } = cluster.nodes.server(leader).stateStorage;
  cluster.beginSplit(2);
  cluster.awaitCommit(2);
  commits.later = undefined;
  while (!isTime(cluster.replica(leader, 1))) {
    cluster.nodes.run(10);
    if (commits.waiting.length > 0 && !isTime(cluster.replica(leader, 1))) commits.finish();
  }
  cluster.nodes.kill(1, 2, 3);
  for (const node of [1, 2, 3]) cluster.nodes.start(node);
  cluster.expectDivided();
});

it('a node that was down passes two splits in order, from the logs', () => {
  expectMark('split-cut-reached-unready');
  const cluster = new SplittingCluster();
  cluster.nodes.kill(3);
  cluster.split(2);
  cluster.split(6);
  cluster.nodes.start(3);
  cluster.expectDivided();
  expect(cluster.nodes.server(3).log).not.toContain('requests a snapshot');
});

it('a node that needs a snapshot of the parent opens the children empty, and fetches them', () => {
  expectMark('split-child-opened-empty');
  const cluster = new SplittingCluster({ hasShortLogs: true });
  cluster.nodes.kill(3);
  cluster.split(2);
  cluster.split(4);
  cluster.outrunLogs();
  cluster.nodes.start(3);
  cluster.nodes.until(() => cluster.replica(3, 2) !== undefined);
  expect(cluster.replica(3, 2).isVoter).toBe(false);
  expect(cluster.replica(3, 4)).toBeUndefined();
  cluster.expectDivided();
});

it('a replica without shadows does not lead at its cut', () => {
  const cluster = new SplittingCluster();
  const unready = cluster.nodes.layout.groups[1].members[0];
  cluster.nodes.kill(unready);
  cluster.split(2);
  const server = cluster.nodes.server(unready);
  Object.assign(server.logStorage, { space: { totalBytes: 2 ** 30, freeBytes: 2 ** 28, reserveBytes: 2 ** 28 } });
  cluster.nodes.start(unready);
  cluster.nodes.until(() => cluster.replica(unready, 1).cuts.isWaiting);
  const leader = cluster.leaderOf(1);
  cluster.nodes.kill(leader);
  cluster.nodes.run(1000);
  expect(cluster.leaderOf(1)).not.toBe(unready);
  expect(cluster.replica(unready, 2)).toBeUndefined();
  server.logStorage.space.freeBytes = 2 ** 29;
  cluster.expectDivided();
});

describe('a parent that needs a snapshot during a split', () => {
  /** Only `leader` has made the cut. `witness` has it in its log, and is down. `late` needs a replica snapshot. */
  function overtaken() {
    const cluster = new SplittingCluster({ hasShortLogs: true });
    const { nodes } = cluster;
    const late = cluster.bystanderOf(1);
    nodes.kill(late);
    cluster.outrunLogs();
    const leader = cluster.leaderOf(1);
    const witness = cluster.running.find((node) => node !== leader);
    cluster.beginSplit(2);
    cluster.awaitCommit(2);
    nodes.until(() => cluster.replica(leader, 1).applied.splits === 1);
    expect(cluster.replica(witness, 1).applied.splits).toBe(0);
    nodes.isolate(witness);
    nodes.kill(witness);
    expectMark('split-parent-overtaken');
    nodes.start(late);
    nodes.until(() => cluster.replica(late, 2) !== undefined);
    return { cluster, leader, witness, late };
  }

  it('gets it after the children', () => {
    const { cluster, late } = overtaken();
    cluster.nodes.until(() => cluster.replica(late, 1).applied.splits === 1);
    expect(cluster.replica(late, 2).applied.splits).toBe(1);
    cluster.expectDivided();
  });

  it('loses no key if the only node with the children dies', () => {
    const { cluster, leader, witness } = overtaken();
    cluster.nodes.isolate(leader);
    cluster.nodes.kill(leader);
    for (const node of cluster.running) cluster.nodes.cut(witness, node, false);
    cluster.nodes.start(witness);
    cluster.expectDivided();
  });
});

it('a node that has lost its data is a learner in the children of a split that its layout lacks', () => {
  const cluster = new SplittingCluster();
  const { nodes } = cluster;
  const { nodeRecords } = nodes.server(3);
  const stale = ['identity', 'layout'].map((name) => ({ name, value: nodeRecords.read(name) }));
  const repair = recordsToRepair(nodeRecords, protocols, 2 ** 20);
  cluster.split(2);
  nodes.kill(3);
  nodes.erase(3);
  const server = nodes.server(3);
  server.nodeRecords.commits.later = (finish) => finish();
  server.nodeRecords.write([...stale, ...repair], () => undefined);
  nodes.start(3);
  nodes.until(() => cluster.replica(3, 2) !== undefined);
  expect(cluster.replica(3, 2).describe()).toMatchObject({ learner: true });
  nodes.until(() => server.log.includes('voting resumed in all groups'));
  cluster.expectDivided();
});

it('a newcomer that replays the cut keeps only the heirs that it hosts', () => {
  const cluster = new SplittingCluster();
  const { nodes } = cluster;
  cluster.split(4);
  nodes.startSpare(4);
  nodes.startSpare(5);
  nodes.change(1, { type: 'add', addresses: [at(4), at(5)] });
  cluster.expectDivided();
  const isForeign = (node, { id, members }) => !members.includes(node) && cluster.storedKeys(node, id).length > 0;
  nodes.until(() => !nodes.ids.some((node) => nodes.layout.groups.some((group) => isForeign(node, group))));
});

it('a child that a recovery restarts without a state gets the counts of the cluster', () => {
  const cluster = new SplittingCluster({ hasShortLogs: true });
  const { nodes } = cluster;
  nodes.kill(3);
  cluster.split(2);
  cluster.outrunLogs();
  nodes.start(3);
  nodes.until(() => cluster.replica(3, 2) !== undefined);
  nodes.isolate(3);
  nodes.kill(1, 2);
  nodes.run(2000);
  const groups = [0, 1, 2].map((group) => ({ group, members: [3] }));
  nodes.change(3, { type: 'recover', epoch: nodes.layout.epoch, lost: [1, 2], revision: 1000, groups });
  const [kept, lost] = [1, 2].map((group) => KEYS.find((key) => cluster.groupOf(key) === group));
  expect([cluster.get(kept), cluster.get(lost)]).toEqual([kept, undefined]);
  cluster.sessions.clear();
  cluster.write(put(lost, 'again'));
  expect(cluster.get(lost)).toBe('again');
});
