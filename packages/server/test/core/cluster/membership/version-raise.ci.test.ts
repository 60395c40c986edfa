/** The raise of old data to cluster version 8, with whole nodes on a manual clock. */
import type { GroupRequest, Layout } from '@kvorum/common';
import { computeLayout, encodeCommands, METADATA_GROUP } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { at, DEAD_AFTER_MS, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import type { NodeOptions } from '../../../../src/core/index.ts';
import { readStoredLayout, recordsOfMember } from '../../../../src/core/index.ts';
import type { ClusterVersion } from '../../../../src/core/layout/cluster-version.ts';

const GROUP = 1;
const READ: GroupRequest = { type: 'read', group: GROUP, query: { type: 'get', key: b('key') } };

/** A stopped cluster whose nodes have stored a layout of an old version. */
class OldCluster extends MemoryCluster {
  /** What each node last told its adapters. */
  readonly versions = new Map<number, ClusterVersion>();
  readonly oldLayout: Layout;

  constructor(size: number, change: Partial<Layout> = { clusterVersion: 3 }, protocol?: string) {
    super({ partitions: 1 });
    const nodes = Array.from({ length: size }, (_, i) => ({ id: i + 1, instance: `i${i + 1}`, address: at(i + 1) }));
    const placement = { partitions: 1, replication: Math.min(size, 3), ...(protocol && { protocol }) };
    this.oldLayout = { ...computeLayout('c', nodes, placement), ...change };
    for (const node of nodes) {
      const { nodeRecords } = this.server(node.id);
      nodeRecords.write(recordsOfMember(this.oldLayout, node), () => undefined);
      nodeRecords.commits.finishAll();
    }
  }

  override start(port: number, options: Partial<NodeOptions> = {}) {
    return super.start(port, { onClusterVersion: (version) => void this.versions.set(port, version), ...options });
  }

  /** Starts those of the nodes that are down, and waits until all of them serve. */
  serve(...ports: readonly number[]): void {
    for (const port of ports) if (this.server(port).running === undefined) this.start(port);
    this.until(() => ports.every((port) => this.server(port).node.healthy));
  }

  storedVersion(port: number): number | undefined {
    return readStoredLayout(this.server(port).nodeRecords)?.clusterVersion;
  }

  writeAndRead(port: number): void {
    const opened = this.ask(port, toGroup({ type: 'open-session', group: GROUP }));
    const session = opened?.type === 'session' ? opened.session : 0;
    const commands = encodeCommands([{ sequence: 1, command: { type: 'put', key: b('key'), value: b('value') } }]);
    this.ask(port, toGroup({ type: 'execute', group: GROUP, session, floor: 1, after: 0, commands }));
    expect(this.ask(port, toGroup(READ))).toMatchObject({ found: { value: b('value') } });
  }
}

describe('a node without a majority', () => {
  function waitingCluster(): OldCluster {
    const cluster = new OldCluster(3);
    cluster.start(1);
    cluster.run(2 * DEAD_AFTER_MS);
    return cluster;
  }

  it('opens no replica, writes no log or state, and keeps its format', () => {
    const cluster = waitingCluster();
    const { node, logStorage, nodeRecords } = cluster.server(1);
    expect(node.status()).toMatchObject({ state: 'member', reachesQuorum: false, groups: [], clusterVersion: 3 });
    expect([node.healthy, logStorage.commitCount]).toEqual([false, 0]);
    expect(readStoredLayout(nodeRecords)).toEqual(cluster.oldLayout);
    expect(cluster.versions.get(1)).toEqual({ number: 3, peerProtocol: 17, dataFormat: 6 });
  });

  it('names both releases and both remedies, once in its log and in every refusal', () => {
    const cluster = waitingCluster();
    const reason =
      /release 0\.3.*release 0\.9.*majority of n1, n2, n3, not counting.*salvage.*run 0\.8 on every node and finalize/;
    expect(cluster.server(1).logger.lines.filter((line) => reason.test(line))).toHaveLength(1);
    for (const request of [toGroup(READ), { type: 'layout' }, { type: 'finalize' }] as const)
      expect(cluster.ask(1, request)).toMatchObject({ code: 'unavailable', message: expect.stringMatching(reason) });
  });

  it('puts off a replacement until the raise', () => {
    const cluster = waitingCluster();
    cluster.start(4, { replaces: 3 });
    cluster.until(() => cluster.server(4).log.includes('cannot admit this node yet'));
    cluster.serve(1, 2, 4);
    expect(cluster.ids).toEqual([1, 2, 4]);
  });
});

it.each([undefined, 2, 7])('raises cluster version %s to exactly 8, and leaves 9 to the finalize', (clusterVersion) => {
  const cluster = new OldCluster(3, clusterVersion === undefined ? {} : { clusterVersion });
  cluster.serve(1, 2, 3);
  cluster.run(1000);
  expect(cluster.layout).toEqual({ ...cluster.oldLayout, epoch: cluster.oldLayout.epoch + 1, clusterVersion: 8 });
  expect(cluster.versions.get(1)).toEqual({ number: 8, peerProtocol: 16, dataFormat: 11 });
  cluster.writeAndRead(1);
  cluster.until(() => cluster.ask(1, { type: 'finalize' })?.type === 'layout');
  expect(cluster.layout.clusterVersion).toBe(9);
});

it.each([1, 2, 3])('raises without n%i, which follows when it returns', (missing) => {
  const cluster = new OldCluster(3);
  const present = [1, 2, 3].filter((port) => port !== missing);
  cluster.serve(...present);
  cluster.writeAndRead(present[0] as number);
  cluster.serve(missing);
  expect(cluster.storedVersion(missing)).toBe(8);
});

it.each([
  [1, undefined],
  [5, undefined],
  [3, 'raft'],
])('raises a cluster of %i with the protocol %s', (size, protocol) => {
  const cluster = new OldCluster(size, { clusterVersion: 3 }, protocol);
  cluster.serve(...cluster.oldLayout.nodes.map(({ id }) => id));
  cluster.writeAndRead(size);
});

it('raises when only one node reaches a majority', () => {
  const groups = [0, 1].map((id) => ({ id, members: [1, 2, 3, 4, 5], protocol: 'sequence-paxos' }));
  const cluster = new OldCluster(5, { clusterVersion: 3, groups });
  cluster.cut(2, 3);
  cluster.serve(1, 2, 3);
});

it('completes the moves that the old release has begun', () => {
  const move = { members: [1, 2, 4], state: 'copying' } as const;
  const groups = [0, 1].map((id) => ({ id, members: [1, 2, 3], protocol: 'sequence-paxos', move }));
  const change = { groups, nodeIds: { founders: 4, last: 4 }, goal: { rebalance: false } };
  const cluster = new OldCluster(4, { clusterVersion: 3, ...change });
  cluster.serve(1, 2, 4);
  cluster.settle();
  for (const { members } of cluster.layout.groups) expect(members.toSorted()).toEqual([1, 2, 4]);
  cluster.writeAndRead(4);
});

it('tells a spare that came during the wait, which can then be added', () => {
  const cluster = new OldCluster(3);
  cluster.start(1);
  const spare = cluster.startSpare(4);
  expect(spare.node.knownLayout).toBeUndefined();
  cluster.serve(1, 2, 3);
  cluster.until(() => spare.node.knownLayout?.clusterVersion === 8);
  cluster.change(1, { type: 'add', addresses: [at(4)] });
  expect(cluster.ids).toEqual([1, 2, 3, 4]);
});

it('lets a node that was down and has been replaced learn that, without opening a replica', () => {
  const cluster = new OldCluster(3);
  cluster.start(4, { replaces: 3 });
  cluster.serve(1, 2, 4);
  const replaced = cluster.start(3);
  cluster.until(() => replaced.node.status()['state'] === 'removed');
  expect([cluster.storedVersion(3), replaced.logStorage.commitCount]).toEqual([8, 0]);
});

it('keeps its layout when an old one turns up later', () => {
  const cluster = new OldCluster(3);
  cluster.serve(1, 2);
  const raised = cluster.layout;
  cluster.start(3);
  cluster.serve(3);
  expect(cluster.layout).toEqual(raised);
});

describe.each([[[1]], [[2]], [[1, 2]]])('a crash of %j', (victims) => {
  /** Kills the victims at the first one's write with this number. Returns false if the raise ends before it. */
  function crashAt(cluster: OldCluster, step: number): boolean {
    for (const port of [1, 2]) cluster.start(port);
    const victim = cluster.server(victims[0] as number);
    let writes = 0;
    for (const commits of victim.commits) {
      const { later } = commits;
      commits.later = (finish) => {
        writes += 1;
        later?.(writes === step ? () => cluster.kill(...victims) : finish);
      };
    }
    cluster.until(() => victim.running?.healthy !== false);
    return victim.running === undefined;
  }

  it('at each write leaves a cluster that completes the raise', () => {
    let step = 1;
    for (let cluster = new OldCluster(3); crashAt(cluster, step); cluster = new OldCluster(3)) {
      for (const port of victims) {
        const { logStorage } = cluster.server(port);
        if (logStorage.readLog(METADATA_GROUP) !== undefined) expect(cluster.versions.get(port)?.dataFormat).toBe(11);
        if (logStorage.readLog(GROUP) !== undefined) expect(cluster.storedVersion(port)).toBe(8);
      }
      cluster.serve(1, 2);
      cluster.writeAndRead(1);
      expect([cluster.storedVersion(1), cluster.storedVersion(2)]).toEqual([8, 8]);
      step += 1;
    }
    expect(step).toBeGreaterThan(4);
  });
});
