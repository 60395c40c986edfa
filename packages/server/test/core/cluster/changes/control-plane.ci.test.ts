/** The control plane of whole nodes: change requests, self-healing, spares and removed nodes. */
import type { ClusterChange } from '@kvorum/common';
import { defaultTimings, encodeReplies, settingsWith } from '@kvorum/common';
import { describe, expect, it, vi } from 'vitest';
import { at, DEAD_AFTER_MS, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';

const NO_HEALING = { settings: settingsWith({ timings: { deadAfterMs: 0 } }) };

const add = (...ports: number[]): ClusterChange => ({ type: 'add', addresses: ports.map(at) });
const drain = (...nodes: number[]): ClusterChange => ({ type: 'drain', nodes });
const membersOf = ({ layout }: MemoryCluster): string[] =>
  layout.groups.map(({ members }) => members.toSorted().join());

/** A cluster of the nodes 1, 2 and 4, from which the running node 3 has been drained. */
function afterDrain(): MemoryCluster {
  const cluster = MemoryCluster.form(3);
  cluster.startSpare(4);
  cluster.change(1, add(4));
  cluster.change(1, drain(3));
  cluster.until(() => cluster.server(3).node.state === 'spare');
  return cluster;
}

describe('a change request', () => {
  it('grows one node into three', () => {
    const cluster = MemoryCluster.form(1);
    const spare = cluster.startSpare(2);
    cluster.startSpare(3);
    expect(spare.log).toContain('run: kvorum cluster add h:2 -s h:1');
    cluster.change(1, add(2, 3));
    cluster.change(3, { type: 'replication', factor: 3 });
    expect(new Set(membersOf(cluster))).toEqual(new Set(['1,2,3']));
    expect(spare.log).toMatch(/group \d is moving from .*group \d has moved to .*the change is complete/s);
    expect(spare.metrics.value('moves_completed_total')).toBeGreaterThan(0);
  });

  it('changes nothing in a dry run, or when it is repeated', () => {
    const cluster = MemoryCluster.form(3);
    cluster.startSpare(4);
    expect(cluster.request(2, add(4), true)).toMatchObject({ layout: { epoch: 2, goal: { rebalance: true } } });
    cluster.run(1000);
    expect(cluster.layout.epoch).toBe(1);
    cluster.change(2, add(4, 4));
    const { layout } = cluster;
    expect(cluster.ids).toEqual([1, 2, 3, 4]);
    expect(cluster.request(3, add(4))).toEqual({ type: 'layout', layout });
  });

  it('takes effect even if a concurrent change wins the compare-and-swap', () => {
    const cluster = MemoryCluster.form(5);
    const replies = [4, 5].map((port) => cluster.send(port, { type: 'change', change: drain(port), dryRun: false }));
    expect(replies.map((reply) => reply()?.type)).toEqual(['layout', 'layout']);
    cluster.settle();
    expect(cluster.ids).toEqual([1, 2, 3]);
  });

  it('reaches a spare before its next join request is due, if a member dials it', () => {
    const cluster = MemoryCluster.form(3);
    const { node } = cluster.startSpare(4);
    // The test plays the members' dials itself.
    cluster.isolate(4);
    cluster.request(1, add(4));
    cluster.run(defaultTimings.checkInRetryMs);
    node.onStranger(at(9), 'another cluster');
    cluster.run(10);
    expect(node.state).toBe('spare');
    node.onStranger(at(1), node.clusterId);
    cluster.run(10);
    expect(node.state).toBe('member');
  });

  it('counts a node that was just added as live', () => {
    const cluster = MemoryCluster.form(1);
    for (const port of [2, 3]) cluster.startSpare(port);
    cluster.request(1, add(2, 3));
    cluster.until(() => cluster.server(1).log.includes('n2 is suspected'));
    expect(cluster.request(1, { type: 'replication', factor: 3 })).toMatchObject({ type: 'layout' });
  });

  it('succeeds if a node that it needs is down briefly, and is refused if the node stays down', () => {
    const cluster = MemoryCluster.form(4);
    cluster.kill(3);
    cluster.until(() => cluster.server(1).log.includes('n3 is down'));
    const reply = cluster.send(1, { type: 'change', change: drain(4), dryRun: true });
    cluster.run(300);
    cluster.start(3);
    expect(reply()).toMatchObject({ type: 'layout' });

    cluster.kill(3);
    cluster.run(500);
    expect(cluster.request(1, drain(4))).toMatchObject({ message: expect.stringContaining('down or full: n3') });
  });

  it.each([true, false])('rebalances onto a node that is down briefly, but not for long (dry run: %s)', (dryRun) => {
    const cluster = MemoryCluster.form(3, NO_HEALING);
    const { node } = cluster.startSpare(4);
    cluster.request(1, add(4));
    cluster.change(1, { type: 'cancel' });
    cluster.until(() => node.state === 'member');
    cluster.run(1000);
    const { layout } = cluster;

    cluster.kill(4);
    cluster.run(300);
    expect(cluster.request(1, { type: 'rebalance' }, dryRun)).toEqual({ type: 'layout', layout });

    cluster.start(4);
    cluster.run(1000);
    cluster.kill(4);
    cluster.run(300);
    const reply = cluster.send(1, { type: 'change', change: { type: 'rebalance' }, dryRun });
    cluster.run(100);
    cluster.start(4);
    expect(reply()).toMatchObject({ layout: { goal: { rebalance: true } } });
  });

  it('does not wait for a node that has just gone down if the cluster is balanced with it', () => {
    const cluster = MemoryCluster.form(3, NO_HEALING);
    cluster.change(1, { type: 'rebalance' });
    cluster.kill(3);
    cluster.until(() => cluster.server(1).log.includes('n3 is down'));
    const startedMs = cluster.clock.monotonicMs();
    expect(cluster.request(1, { type: 'rebalance' }, true)).toEqual({ type: 'layout', layout: cluster.layout });
    expect(cluster.clock.monotonicMs() - startedMs).toBeLessThan(defaultTimings.heartbeatRoundMs);
  });

  it('refuses to add an unfit server, and adds none of the others', () => {
    const cluster = MemoryCluster.form(3);
    cluster.startSpare(4);
    cluster.startSpare(5).isFull = true;
    cluster.start(6, { join: at(99) });
    const reasons = {
      5: /its disk is full; free/,
      6: /has not joined a cluster yet/,
      7: /unreachable \(connection refused\).* -s h:2/,
    };
    for (const [port, reason] of Object.entries(reasons)) {
      const reply = cluster.request(2, add(4, Number(port)));
      expect(reply?.type === 'refused' && reply.message).toMatch(reason);
    }
    expect(cluster.ids).toEqual([1, 2, 3]);
    expect(cluster.request(4, drain(1))).toMatchObject({ code: 'unavailable' });
  });

  it('fails with outcome-unknown when the metadata group has no quorum', () => {
    const cluster = MemoryCluster.form(3);
    cluster.kill(2, 3);
    expect(cluster.request(1, { type: 'cancel' })).toMatchObject({ code: 'outcome-unknown' });
  });

  it('is rolled back when the disk of a target fills', () => {
    const cluster = MemoryCluster.form(3);
    const spare = cluster.startSpare(4);
    cluster.request(1, add(4));
    spare.isFull = true;
    cluster.until(() => cluster.layout.failure !== undefined);
    expect(cluster.layout.failure).toMatch(/the disk of n4 is full; free some space/);
    spare.isFull = false;
    cluster.settle();
    cluster.run(3000);
    cluster.change(1, add(4));
    cluster.change(1, { type: 'rebalance' });
    expect(cluster.layout.failure).toBeUndefined();
    expect(spare.node.status()['groups']).toHaveLength(3);
  });
});

describe('self-healing', () => {
  it('survives the loss of all founders, one after the other, with spares that joined through the first', () => {
    const cluster = MemoryCluster.form(3);
    for (const port of [4, 5, 6]) cluster.startSpare(port);
    for (const port of [1, 2, 3]) {
      cluster.kill(port);
      cluster.run(DEAD_AFTER_MS - 500);
      expect(cluster.layout.goal).toBeUndefined();
      cluster.until(() => !cluster.ids.includes(port));
      cluster.settle();
      expect(cluster.ids).toHaveLength(3);
    }
    expect(new Set(membersOf(cluster))).toEqual(new Set(['4,5,6']));
  });

  it('tells every member of a spare, and forgets a spare that is gone', () => {
    const cluster = MemoryCluster.form(3);
    cluster.startSpare(4, { zone: 'b' });
    cluster.run(100);
    const spares = (): unknown => cluster.server(3).node.status()['spares'];
    expect(spares()).toMatchObject([{ address: 'h:4', zone: 'b' }]);
    cluster.kill(4, 1);
    cluster.run(2 * DEAD_AFTER_MS);
    expect(spares()).toEqual([]);
    expect(cluster.layout.epoch).toBe(1);
    expect(cluster.server(2).log + cluster.server(3).log).toContain(
      'n1 has been down for longer than --dead-after, but',
    );
  });

  it('uses a spare that restarted after its -s node was lost', () => {
    const cluster = MemoryCluster.form(3);
    cluster.startSpare(4);
    cluster.kill(4, 1);
    cluster.startSpare(4);
    cluster.until(() => !cluster.ids.includes(1));
    expect(cluster.ids).toEqual([2, 3, 4]);
  });

  it('keeps a spare in its cluster when the removed and erased first seed starts to form another', () => {
    const cluster = MemoryCluster.form(1, { join: undefined, seeds: [at(1)] });
    for (const port of [2, 3]) cluster.startSpare(port);
    cluster.change(1, add(2));
    cluster.change(2, drain(1));
    cluster.run(2 * defaultTimings.spareCheckInMs);
    cluster.kill(1, 3);
    cluster.erase(1);
    cluster.start(1, { seeds: [at(1), at(8)], clusterSize: 2 });
    const { node } = cluster.startSpare(3);
    cluster.run(3 * defaultTimings.spareCheckInMs);
    expect(node.clusterId).toBe(cluster.layout.clusterId);
  });

  it('replaces a dead node when the quorum needs a node whose disk was recently full', () => {
    const cluster = MemoryCluster.form(3);
    cluster.startSpare(4);
    cluster.server(2).isFull = true;
    cluster.run(300);
    cluster.server(2).isFull = false;
    cluster.kill(3);
    cluster.until(() => !cluster.ids.includes(3));
    expect(cluster.ids).toEqual([1, 2, 4]);
  });

  it('ignores a flapping node', () => {
    const cluster = MemoryCluster.form(4);
    for (let flaps = 0; flaps < 3; flaps += 1) {
      cluster.kill(4);
      cluster.run(0.6 * DEAD_AFTER_MS);
      cluster.start(4);
      cluster.run(500);
    }
    expect(cluster.layout.epoch).toBe(1);
  });

  it('can be switched off', () => {
    const cluster = MemoryCluster.form(4, NO_HEALING);
    cluster.kill(4);
    cluster.run(DEAD_AFTER_MS);
    expect(cluster.layout.epoch).toBe(1);
  });
});

describe('a removed node', () => {
  it('refuses group requests with wrong-group, follows the layout and is not listed as a spare', () => {
    const cluster = afterDrain();
    expect(cluster.server(3).log).toContain('n3 was removed from the cluster; this server can be stopped');
    const request = { type: 'open-session', group: 1 } as const;
    expect(cluster.ask(3, { type: 'group', forward: true, request })).toMatchObject({ code: 'wrong-group' });
    cluster.change(1, { type: 'replication', factor: 1 });
    cluster.run(2 * defaultTimings.spareCheckInMs);
    expect(cluster.ask(3, { type: 'layout' })).toEqual({ type: 'layout', layout: cluster.layout });
    expect(cluster.server(1).node.status()['spares']).toEqual([]);
  });

  it.each([false, true])('is added again under a new id (restarted meanwhile: %s)', (restarts) => {
    const cluster = afterDrain();
    const server = cluster.server(3);
    cluster.request(1, add(3));
    if (restarts) {
      cluster.kill(3);
      cluster.start(3);
    }
    cluster.settle();
    cluster.change(1, drain(2));
    cluster.kill(3);
    cluster.start(3);
    cluster.until(() => server.node.healthy);
    expect([server.node.id, membersOf(cluster)[0]]).toEqual([5, '1,4,5']);
  });

  it('keeps following the layout after a reply from before its removal', () => {
    const cluster = MemoryCluster.form(4);
    const { layout } = cluster;
    cluster.change(1, drain(3));
    cluster.until(() => cluster.server(3).node.state === 'spare');
    const body = {
      type: 'checked-in',
      clusterId: layout.clusterId,
      node: 3,
      state: { type: 'member', layout },
    } as const;
    const opened = vi.spyOn(cluster.server(1).node, 'openClient');
    const asked = vi.spyOn(cluster.server(1).node, 'onClientFrame');
    asked.mockImplementationOnce(() => opened.mock.lastCall?.[0].send(encodeReplies([{ id: 1, body }])));
    cluster.until(() => asked.mock.calls.length > 0);
    cluster.run(100);
    cluster.change(1, { type: 'replication', factor: 1 });
    cluster.run(2 * defaultTimings.spareCheckInMs);
    expect(cluster.server(3).node.layout).toEqual(cluster.layout);
  });

  it('that was away learns of its removal, and does not bootstrap another cluster', () => {
    const cluster = MemoryCluster.form(4);
    cluster.kill(1);
    cluster.run(500);
    cluster.change(2, drain(1));
    const { node } = cluster.start(1);
    cluster.until(() => node.state === 'spare');
    expect(node.status()).toMatchObject({ clusterId: cluster.layout.clusterId, groups: [] });
  });
});

it('a node that knows none of the present members learns the layout from one that dials it', () => {
  const cluster = MemoryCluster.form(2, { replication: 1, partitions: 1, ...NO_HEALING });
  cluster.startSpare(3);
  cluster.change(1, add(3));
  // Three nodes share two replicas.
  const idle = cluster.ids.find((id) => cluster.layout.groups.every(({ members }) => !members.includes(id))) ?? 0;
  const others = cluster.ids.filter((id) => id !== idle);
  cluster.startSpare(4);
  cluster.run(500);
  cluster.kill(idle);
  cluster.run(500);
  cluster.change(others[0] ?? 0, add(4));
  cluster.change(4, drain(...others));
  cluster.kill(...others);
  cluster.cut(idle, 4);
  const { node } = cluster.start(idle);
  cluster.run(5000);
  expect(node.layout?.epoch).toBeLessThan(cluster.layout.epoch);
  cluster.cut(idle, 4, false);
  cluster.until(() => node.layout?.epoch === cluster.layout.epoch);
  expect(node.state).toBe('member');
});

describe('recover', () => {
  it('is refused if a lost node answers when the request arrives, although it falls silent just afterwards', () => {
    const cluster = MemoryCluster.form(3);
    cluster.kill(1);
    cluster.until(() => cluster.server(3).log.includes('n1 is down'));
    const groups = cluster.layout.groups.map(({ id }) => ({ group: id, members: [3] }));
    const change = { type: 'recover', epoch: 1, lost: [1, 2], revision: 10, groups } as const;
    const reply = cluster.send(3, { type: 'change', change, dryRun: false });
    cluster.run(100);
    cluster.kill(2);
    expect(reply()).toMatchObject({ message: expect.stringContaining('cannot give up n2: still answering') });
  });

  it('works without a metadata quorum, and two lost nodes that return together become spares', () => {
    const cluster = MemoryCluster.form(3, { join: undefined, seeds: [1, 2, 3].map(at) });
    cluster.kill(1, 2);
    cluster.run(1000);
    const groups = cluster.layout.groups.map(({ id }) => ({ group: id, members: [3] }));
    cluster.change(3, { type: 'recover', epoch: 1, lost: [1, 2], revision: 10, groups });
    expect(cluster.ids).toEqual([3]);
    // They start while the survivor is down, so that their join requests reach only each other.
    cluster.kill(3);
    const lost = [1, 2].map((port) => cluster.start(port).node);
    cluster.until(() => lost.every(({ healthy }) => healthy));
    cluster.run(1000);
    cluster.start(3);
    cluster.until(() => lost.every(({ state }) => state === 'spare'));
    expect(cluster.ids).toEqual([3]);
  });
});

describe('--replace', () => {
  it('rebuilds the replicas by moves once the cluster has changed', () => {
    const cluster = afterDrain();
    cluster.kill(4);
    cluster.erase(4);
    const { node } = cluster.start(4, { replaces: 4 });
    cluster.until(() => !cluster.ids.includes(4));
    cluster.settle();
    expect([node.id, node.healthy]).toEqual([5, true]);
    expect(new Set(membersOf(cluster))).toEqual(new Set(['1,2,5']));
  });
});

describe('--zone', () => {
  it('spreads each group of the first layout over the zones, and records a new zone after a restart', () => {
    const zones = ['a', 'a', 'b', 'b', 'c', 'c'];
    const cluster = MemoryCluster.form(6, {}, zones);
    expect(cluster.layout).toMatchObject({ epoch: 1, nodes: zones.map((zone) => ({ zone })) });
    for (const { members } of cluster.layout.groups)
      expect(members.map((id) => zones[id - 1]).sort()).toEqual(['a', 'b', 'c']);
    cluster.kill(5, 6);
    cluster.start(5);
    cluster.start(6, { zone: 'd' });
    cluster.until(() => cluster.layout.epoch > 1);
    expect(cluster.layout.nodes.map(({ zone }) => zone).slice(4)).toEqual(['c', 'd']);
  });
});

it('a member reports once that another cluster keeps dialling it', () => {
  const server = MemoryCluster.form(1).server(1);
  const reportsAfter = (handshakes: number): number => {
    for (let count = 0; count < handshakes; count += 1) server.node.onStranger(at(9), 'other');
    return server.log.split('h:9 belongs to another cluster').length - 1;
  };
  expect([reportsAfter(2), reportsAfter(10)]).toEqual([0, 1]);
});

it('a spare that stops checking in leaves the list of spares within three intervals', () => {
  const cluster = MemoryCluster.form(1);
  cluster.startSpare(2);
  const spares = (): unknown => cluster.server(1).node.status()['spares'];
  expect(spares()).toHaveLength(1);
  cluster.kill(2);
  cluster.run(3 * defaultTimings.spareCheckInMs);
  expect(spares()).toEqual([]);
});
