/** The downtime of a lone node whose log has no time stamp, as before cluster version 8, on a manual clock. */
import type { GroupRequest } from '@kvorum/common';
import { encodeCommands } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { GROUP, putWith, ttl } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import { splitStamp } from '../../../src/core/storage/time-stamp.ts';

const HOUR_MS = 3_600_000;

/** A node that has restarted without a stamp, two hours after it wrote the key `earlier`. */
function restartedNode() {
  const cluster = MemoryCluster.form(1, { partitions: 1 });
  const server = cluster.server(1);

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
  const dropStamp = (): void => {
    const { hardState } = splitStamp(server.logStorage.readLog(GROUP).hardState);
    server.logStorage.commit([{ group: GROUP, hardState }], () => undefined);
    server.logStorage.commits.finishAll();
  };
  const restart = (whileDown?: () => void): void => {
    cluster.kill(1);
    whileDown?.();
    cluster.start(1);
    cluster.until(() => server.node.healthy);
  };
  write('earlier');
  restart(() => {
    dropStamp();
    cluster.moveWallClock(1, 2 * HOUR_MS);
  });
  return { write, hoursLeft, restart };
}

it('counts, and only once', () => {
  const { hoursLeft, restart } = restartedNode();
  expect(hoursLeft('earlier')).toBe(8);
  restart();
  expect(hoursLeft('earlier')).toBe(8);
});

it('does not shorten a TTL that was set after it', () => {
  const { write, hoursLeft, restart } = restartedNode();
  write('later');
  restart();
  expect(['earlier', 'later'].map(hoursLeft)).toEqual([8, 10]);
});
