/** The downtime of a lone node before its finalize, on a manual clock. */
import type { GroupRequest } from '@kvorum/common';
import { encodeCommands } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { GROUP, putWith, ttl } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import { recordsOfMember } from '../../../src/core/index.ts';

const HOUR_MS = 3_600_000;

/** A node of cluster version 7 that has restarted two hours after it wrote the key `earlier`. */
function restartedNode() {
  const cluster = new MemoryCluster({ clusterSize: 1, replication: 1, partitions: 1 });
  const layout = { ...MemoryCluster.form(1, { partitions: 1 }).layout, clusterVersion: 7 };
  const server = cluster.server(1);
  for (const node of layout.nodes) server.nodeRecords.write(recordsOfMember(layout, node), () => undefined);
  server.nodeRecords.commits.finishAll();

  const ask = (request: GroupRequest) => cluster.ask(1, toGroup(request));
  const write = (key: string): void => {
    const opened = ask({ type: 'open-session', group: GROUP });
    const session = opened?.type === 'session' ? opened.session : 0;
    const commands = encodeCommands([{ sequence: 1, command: putWith(key, ttl(10 * HOUR_MS)) }]);
    ask({ type: 'execute', group: GROUP, session, floor: 1, after: 0, commands });
  };
  const hoursLeft = (key: string): number => {
    const reply = ask({ type: 'read', group: GROUP, query: { type: 'ttl', key: b(key) } });
    return Math.round(((reply?.type === 'ttl' && reply.found?.expiresInMs) || 0) / HOUR_MS);
  };
  const finalize = () => cluster.until(() => cluster.ask(1, { type: 'finalize' })?.type === 'layout');
  const start = (): void => {
    cluster.start(1);
    cluster.until(() => server.node.healthy);
  };
  const restart = (downMs: number): void => {
    cluster.kill(1);
    server.wallAheadMs += downMs;
    start();
  };
  start();
  write('earlier');
  restart(2 * HOUR_MS);
  return { cluster, write, hoursLeft, finalize, restart };
}

it('counts at the finalize, also after ticks, and only once', () => {
  const { cluster, hoursLeft, finalize, restart } = restartedNode();
  cluster.run(11_000);
  expect(hoursLeft('earlier')).toBe(10);
  finalize();
  expect(hoursLeft('earlier')).toBe(8);
  restart(0);
  expect(hoursLeft('earlier')).toBe(8);
});

it('does not shorten a TTL that was set after it', () => {
  const { write, hoursLeft, finalize } = restartedNode();
  write('later');
  finalize();
  expect(hoursLeft('later')).toBe(10);
});
