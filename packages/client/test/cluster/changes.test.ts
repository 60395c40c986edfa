import type { Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import type { ChangeRequest } from '../../src/index.ts';
import { layoutOf, ScriptedCluster } from './scripted-cluster.ts';

const start = layoutOf(1, [1, 2], [[1], [2]]);
const draining: Layout = {
  ...start,
  epoch: 2,
  goal: { rebalance: true },
  nodes: start.nodes.map((node) => (node.id === 1 ? { ...node, leaving: 'drained' } : node)),
  groups: start.groups.map((group) =>
    group.id === 0 ? { ...group, move: { members: [2], state: 'copying' } } : group,
  ),
};
const drained = layoutOf(3, [2], [[2], [2]]);
const drain: ChangeRequest = { type: 'drain', nodes: ['n1'] };

/** Accepts the drain of n1. */
function accepting(): ScriptedCluster {
  const cluster = new ScriptedCluster(start);
  cluster.onChange = () => ({ type: 'layout', layout: (cluster.current = draining) });
  return cluster;
}

describe('plan', () => {
  it('describes the nodes and moves, and starts nothing', async () => {
    const cluster = accepting();
    expect(await cluster.api.plan(drain)).toMatchObject({
      changed: true,
      nodes: [
        { id: 1, action: 'remove', replicas: { before: 1, after: 0 } },
        { id: 2, action: 'keep', replicas: { before: 1, after: 2 }, leaders: { before: 1, after: 2 } },
      ],
      moves: [{ group: 0, from: [1], to: [2] }],
    });
    expect(cluster.changes).toEqual([]);
  });

  it('reports a repeated change as unchanged, although the epoch has advanced', async () => {
    const cluster = new ScriptedCluster(draining);
    cluster.onChange = () => ({ type: 'layout', layout: { ...draining, epoch: 9 } });
    expect(await cluster.api.plan(drain)).toMatchObject({ changed: false, moves: [{ group: 0 }] });
  });

  it.each([
    [undefined, /type of a change/],
    [{ type: 'add', addresses: 'a:1' }, /must be an array/],
    [{ type: 'add', addresses: ['a'] }, /not HOST:PORT/],
    [{ type: 'drain', nodes: [] }, /must be an array/],
    [{ type: 'drain', nodes: ['db'] }, /the members are n1 a:1, n2 a:2/],
    [{ type: 'drain', nodes: ['a:9'] }, /no member has the address a:9/],
    [{ type: 'replication', factor: 1.5 }, /odd number/],
  ])('refuses %j', async (request, message) => {
    const cluster = accepting();
    cluster.down.add(9);
    await expect(cluster.api.plan(request as ChangeRequest)).rejects.toThrow(message);
  });
});

describe('change', () => {
  it('completes although the node that accepted it goes down', async () => {
    const cluster = accepting();
    const remaining: number[] = [];
    await cluster.api.change(
      { type: 'drain', nodes: ['a:1', 1] },
      {
        onProgress: ({ moves }) => {
          remaining.push(moves.length);
          cluster.current = drained;
          cluster.down.add(1);
        },
      },
    );
    expect(cluster.changes).toEqual([{ type: 'drain', nodes: [1] }]);
    expect(remaining).toEqual([1, 0]);
  });

  it('tries another member after a lost request, and then reports an unknown outcome', async () => {
    const cluster = accepting();
    cluster.onChange = (node) =>
      node === 1
        ? new KvorumError('unavailable', 'connection reset')
        : { type: 'refused', code: 'bad-request', message: 'no', leader: 0, epoch: 1 };
    await expect(cluster.api.change(drain)).rejects.toMatchObject({ message: 'no', outcome: 'unknown' });
  });

  it.each([
    [{ ...start, epoch: 3, failure: 'the disk is full' }, 'the disk is full'],
    [{ ...start, epoch: 3 }, 'the change was superseded by another one'],
  ])('rejects if the change ends without its effect (%#)', async (end, message) => {
    const cluster = accepting();
    const changing = cluster.api.change(drain, { onProgress: () => (cluster.current = end) });
    await expect(changing).rejects.toMatchObject({ code: 'cancelled', outcome: 'not-applied', message });
  });

  it('is refused at once while the metadata group has no quorum', async () => {
    const cluster = accepting();
    cluster.down.add(1);
    await expect(cluster.api.change(drain)).rejects.toThrow(/group 0 has no quorum.*recover/);
    expect(cluster.changes).toEqual([]);
  });

  it('ignores the failure of an earlier change', async () => {
    const cluster = new ScriptedCluster({ ...drained, failure: 'the disk is full' });
    expect(await cluster.api.change(drain)).toMatchObject({ changed: false });
  });

  it('detaches when its signal is aborted', async () => {
    const stop = new AbortController();
    const changing = accepting().api.change(drain, { signal: stop.signal, onProgress: () => stop.abort() });
    await expect(changing).rejects.toMatchObject({ code: 'cancelled', outcome: 'unknown' });
  });
});

it.each([
  [2, /n2 does not answer/],
  [1, /group 0 has no quorum; start its members n1/],
])('progress names what blocks a move while n%i is down', async (node, blocker) => {
  const cluster = new ScriptedCluster(draining);
  cluster.down.add(node);
  expect((await cluster.api.progress()).blockedBy).toMatch(blocker);
});

it.each(['a:2', 'alias:2'])('refuses to drain %s, which a lost node shares with its successor', async (address) => {
  const nodes = [...start.nodes, { id: 3, address: { host: 'a', port: 2 }, instance: 'i3' }];
  const { api } = new ScriptedCluster({ ...start, nodes });
  await expect(api.plan({ type: 'drain', nodes: [address] })).rejects.toThrow(/ambiguous.*n2 and n3/);
});

it('marks the members that are down in a plan', async () => {
  const cluster = new ScriptedCluster(start);
  cluster.down.add(2);
  expect((await cluster.api.plan({ type: 'rebalance' })).nodes.map(({ down }) => down)).toEqual([false, true]);
});

it('does not wait for a cancelled move whose group has no quorum', async () => {
  const groups = start.groups.map((group) =>
    group.id === 1 ? { ...group, move: { members: [1], state: 'cancelled' as const } } : group,
  );
  const cancelled = { ...start, epoch: 3, groups, failure: 'cancelled by the operator' };
  const cluster = accepting();
  cluster.down.add(2);
  const changing = cluster.api.change(drain, { onProgress: () => (cluster.current = cancelled) });
  await expect(changing).rejects.toThrow(cancelled.failure);
  cluster.onChange = () => ({ type: 'layout', layout: cancelled });
  await expect(cluster.api.change({ type: 'cancel' })).resolves.toMatchObject({ moves: [] });
});

it('ends a cancellation although another change follows it at once', async () => {
  const cluster = new ScriptedCluster(draining);
  const groups = draining.groups.map((group) => ({ ...group, move: { members: [1], state: 'cancelled' as const } }));
  cluster.onChange = () => {
    cluster.current = { ...draining, epoch: 4, failure: 'cancelled' };
    return { type: 'layout', layout: { ...start, epoch: 3, groups, failure: 'cancelled' } };
  };
  await cluster.api.change({ type: 'cancel' }, { signal: AbortSignal.timeout(4000) });
  expect(cluster.changes).toHaveLength(1);
});

it('refuses a change at once if a learner leaves the metadata group without a quorum', async () => {
  const cluster = new ScriptedCluster(layoutOf(1, [1, 2, 3], [[1, 2, 3]]));
  cluster.reportOf = (node) => (node === 2 ? { learner: true } : {});
  await cluster.api.plan({ type: 'cancel' });
  cluster.down.add(3);
  await expect(cluster.api.plan({ type: 'cancel' })).rejects.toThrow('no quorum (down: n3; data lost: n2); start n3');
});

it('refuses a change at once, and advises a recovery, if most members of the metadata group are learners', async () => {
  const cluster = new ScriptedCluster(layoutOf(1, [1, 2, 3], [[1, 2, 3]]));
  cluster.reportOf = (node) => (node === 1 ? {} : { learner: true });
  await expect(cluster.api.plan({ type: 'cancel' })).rejects.toThrow(/data lost: n2, n3.*kvorum cluster recover/);
});
