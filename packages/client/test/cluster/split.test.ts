/** The plan, the progress and the recovery of a split, as the client derives them from the nodes' statuses. */
import type { Layout } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { layoutOf, ScriptedCluster } from './scripted-cluster.ts';

const THREE = [1, 2, 3];
const start: Layout = { ...layoutOf(1, THREE, [THREE, THREE]), clusterVersion: 8 };
const preparing: Layout = { ...start, epoch: 2, goal: { rebalance: true, partitions: 2 } };
const committed: Layout = { ...preparing, ...layoutOf(3, THREE, [THREE, THREE, THREE]), formerCounts: [1] };
const request = { type: 'partitions', count: 2 } as const;

function accepting(): ScriptedCluster {
  const cluster = new ScriptedCluster(start);
  cluster.onChange = () => ({ type: 'layout', layout: preparing });
  return cluster;
}

describe('the plan', () => {
  it('names the disk space and the time', async () => {
    const cluster = accepting();
    cluster.fieldsOf = (node) => ({
      splitNeeds: { bytes: node, commonBytes: 1, spareBytes: 9, durationMs: 10 * node },
    });
    expect((await cluster.api.plan(request)).split).toEqual({
      from: 1,
      to: 2,
      disks: THREE.map((node) => ({ node, neededBytes: node + 1, spareBytes: 9 })),
      durationMs: 40,
    });
  });

  it('counts the replicas and leaders of the new partitions', async () => {
    const { nodes } = await accepting().api.plan(request);
    expect(nodes.map(({ replicas }) => replicas)).toEqual(THREE.map(() => ({ before: 2, after: 3 })));
    expect(nodes.map(({ leaders }) => leaders.after)).toEqual([2, 1, 0]);
  });
});

describe('the progress', () => {
  it('sums the copies, and names a node that is stuck', async () => {
    const cluster = new ScriptedCluster(preparing);
    cluster.fieldsOf = (node) => ({
      changeIdleMs: 9000,
      shadows: { isReady: node !== 2, copiedBytes: node === 2 ? 1 : 5, totalBytes: 5 },
    });
    expect(await cluster.api.progress()).toMatchObject({
      split: { stage: 'preparing', to: 2, copiedBytes: 11, totalBytes: 15 },
      blockedBy: expect.stringContaining('n2 makes no progress'),
    });
  });

  it('counts the partitions that serve after the commit', async () => {
    const cluster = new ScriptedCluster(committed);
    cluster.reportOf = (_node, group) => (group === 1 ? { splits: 1 } : { leading: false });
    expect((await cluster.api.progress()).split).toEqual({ stage: 'cutting', to: 2, serving: 1 });
  });

  it.each([
    ['no group while one node still starts partitions', 100, undefined],
    [
      'a group once no node has started a partition for a while',
      9000,
      expect.stringMatching(/^group 2 does not serve/),
    ],
  ])('blames %s', async (_, idleMs, blockedBy) => {
    const cluster = new ScriptedCluster(committed);
    cluster.reportOf = (_node, group) => (group === 1 ? { splits: 1 } : { leading: false });
    cluster.fieldsOf = (node) => ({ changeIdleMs: node === 1 ? idleMs : 9000 });
    expect((await cluster.api.progress()).blockedBy).toEqual(blockedBy);
  });

  it('names the full disk that blocks healing after the commit', async () => {
    const move = { members: [1, 2, 4], state: 'copying' } as const;
    const { nodes } = layoutOf(3, [...THREE, 4], []);
    const groups = committed.groups.map((group) => (group.id === 1 ? { ...group, move } : group));
    const cluster = new ScriptedCluster({ ...committed, nodes, groups });
    cluster.fieldsOf = (node) => ({ diskFull: node === 4 });
    const blockedBy = 'the disk of n4 is full or unresponsive';
    expect(await cluster.api.progress()).toMatchObject({ blockedBy, moves: [{ blockedBy }] });
  });

  it('ends with the reason when healing cancels the split, although the healing goes on', async () => {
    const cluster = accepting();
    const healing = { ...start, epoch: 3, goal: { rebalance: false }, failure: 'the split was cancelled' };
    const onProgress = (): void => void (cluster.current = healing);
    await expect(cluster.api.change(request, { onProgress })).rejects.toMatchObject({
      code: 'cancelled',
      message: expect.stringContaining('the split was cancelled'),
    });
  });
});

describe('a recovery', () => {
  it.each([
    [2, preparing],
    [undefined, committed],
  ])('plans to commit a split into %s partitions', async (splitsInto, layout) => {
    const cluster = new ScriptedCluster(layout);
    cluster.down.add(1).add(2);
    cluster.onChange = () => ({ type: 'layout', layout: committed });
    expect((await cluster.api.planRecovery()).splitsInto).toBe(splitsInto);
  });

  it('does not show a finished split as in progress', async () => {
    const cluster = new ScriptedCluster({ ...committed, goal: { rebalance: false, partitions: 2 } });
    const { inProgress, split } = await cluster.api.progress();
    expect([inProgress, split]).toEqual([true, undefined]);
  });

  it.each([
    [0, 7],
    [1, undefined],
  ])('takes a missing child from a parent with %i cuts at the revision %s', async (splits, revision) => {
    const cluster = new ScriptedCluster(committed);
    cluster.down.add(1).add(2);
    cluster.reportOf = (_node, group) => (group === 2 ? { logLength: 0 } : { logLength: 5, revision: 7, splits });
    expect((await cluster.api.planRecovery()).groups[2]).toEqual({ group: 2, from: THREE, to: [3], revision });
  });
});
