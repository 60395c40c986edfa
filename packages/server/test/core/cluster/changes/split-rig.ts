/** Whole nodes with a few keys, for the tests of splits that meet faults and other changes. */
import type { Command, CommandResult, GroupId, GroupRequest, ReplyBody } from '@kvorum/common';
import { encodeCommands, encodeRestoreMarker, encodeUtf8, groupOfKey, RESTORE_MARKER_KEY } from '@kvorum/common';
import { splitsOf } from '@kvorum/common/internal';
import { expect, onTestFinished, vi } from 'vitest';
import { beginRestoresAtVersion8 } from '@kvorum/test-support/core/old-restores';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { parseNodeStatus } from '../../../../../client/src/cluster/status/node-status.ts';
import { planRecovery, recoveryChange } from '../../../../../client/src/cluster/status/recovery-plan.ts';
import { LayoutManager } from '../../../../src/core/cluster/membership/layout-manager.ts';
import type { NodeOptions } from '../../../../src/core/index.ts';

const KEYS = Array.from({ length: 16 }, (_, number) => encodeUtf8(`key-${number}`));

const runningPorts = (cluster: MemoryCluster): number[] => cluster.ids.filter((id) => cluster.server(id).running);

/** Repeats a request that is refused, as a client does. */
function ask(cluster: MemoryCluster, port: number, request: GroupRequest): ReplyBody | undefined {
  let reply: ReplyBody | undefined;
  cluster.until(() => {
    reply = cluster.ask(port, { type: 'group', forward: true, request });
    return reply?.type !== 'refused';
  });
  return reply;
}

function execute(cluster: MemoryCluster, group: GroupId, commands: readonly Command[]): CommandResult | undefined {
  const [port = 0] = runningPorts(cluster);
  const opened = ask(cluster, port, { type: 'open-session', group });
  const session = opened?.type === 'session' ? opened.session : 0;
  const numbered = encodeCommands(commands.map((command, at) => ({ sequence: at + 1, command })));
  const reply = ask(cluster, port, { type: 'execute', group, session, floor: 1, after: 0, commands: numbered });
  return reply?.type === 'results' ? reply.results[0] : undefined;
}

/** A cluster in which each key is its own value. */
export function filled(nodes = 3, options: Partial<NodeOptions> = { partitions: 1 }): MemoryCluster {
  const cluster = MemoryCluster.form(nodes, options);
  for (const { id } of cluster.layout.groups.slice(1)) {
    const keys = KEYS.filter((key) => groupOfKey(cluster.layout, key) === id);
    execute(
      cluster,
      id,
      keys.map((key) => ({ type: 'put', key, value: key })),
    );
  }
  cluster.run(500);
  return cluster;
}

export function expectKeys(cluster: MemoryCluster, port: number): void {
  const { layout } = cluster;
  for (const key of KEYS) {
    const address = { group: groupOfKey(layout, key), splits: splitsOf(layout) };
    const reply = ask(cluster, port, { type: 'read', ...address, query: { type: 'get', key } });
    expect(reply).toMatchObject({ found: { value: key } });
  }
}

/** Begins a restore in the first partition. Returns the function that ends it. */
export function markRestore(cluster: MemoryCluster): () => void {
  beginRestoresAtVersion8();
  const swap = (expectedVersion: number, next: Uint8Array): number => {
    const result = execute(cluster, 1, [{ type: 'cas-version', key: RESTORE_MARKER_KEY, expectedVersion, next }]);
    expect(result?.type).toBe('written');
    return result?.type === 'written' ? result.version : 0;
  };
  const marker = { digest: 'ab'.repeat(32), clusterId: 'c', madeMs: 0, keys: 2, restored: 0, resumable: true };
  const version = swap(0, encodeRestoreMarker(marker));
  return () => void swap(version, new Uint8Array());
}

/** Kills the nodes, and runs the recovery that the client would plan, if a group needs one. */
export function recoverWithout(cluster: MemoryCluster, lost: readonly number[]): void {
  cluster.kill(...lost.filter((port) => cluster.server(port).running));
  cluster.run(3000);
  const ports = runningPorts(cluster);
  const statusOf = (port: number) => parseNodeStatus(JSON.stringify(cluster.server(port).node.report()));
  const survey = { layout: cluster.layout, statuses: new Map(ports.map((port) => [port, statusOf(port)])) };
  const plan = planRecovery(survey);
  if (plan.groups.length > 0) cluster.change(ports[0] ?? 0, recoveryChange(survey, plan));
  else cluster.settle();
}

/** Isolates the third node, which also misses all layouts until the returned function is called. */
export function hideFromThird(cluster: MemoryCluster): () => void {
  const { adopt } = LayoutManager.prototype;
  const spy = vi.spyOn(LayoutManager.prototype, 'adopt').mockImplementation(function (this: LayoutManager, layout) {
    if (this.current !== cluster.server(3).node.layout) adopt.call(this, layout);
  });
  onTestFinished(() => spy.mockRestore());
  cluster.isolate(3);
  return () => spy.mockRestore();
}

export function splitWithoutThird(cluster: MemoryCluster, count: number): void {
  cluster.request(1, { type: 'partitions', count });
  cluster.until(() => cluster.layout.groups.length === 1 + count && cluster.layout.goal === undefined);
}
