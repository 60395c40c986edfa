/**
 * The WAL of a node works while its flushes hang, as when `state/` has a volume of its own or the storage thread is
 * stuck.
 */
import type { GroupRequest } from '@kvorum/common';
import { encodeCommands } from '@kvorum/common';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { keyIn } from '@kvorum/test-support/core/values';

const GROUP = 1;
const PORTS = [1, 2, 3];

function setUp(hangs: (port: number, leader: number) => boolean) {
  const cluster = MemoryCluster.form(PORTS.length);
  cluster.run(2000);
  const leader = (): number | undefined =>
    PORTS.find((port) => cluster.server(port).node.report().groups[GROUP]?.leading);
  const first = leader() as number;
  const finishes: (() => void)[] = [];
  const queues = PORTS.filter((port) => hangs(port, first)).map((port) => cluster.server(port).stateStorage.commits);
  for (const commits of queues) commits.later = (finish) => void finishes.push(finish);
  const command = { type: 'put', key: keyIn(cluster.layout, GROUP), value: Uint8Array.of(1) } as const;
  const ask = (request: GroupRequest) => cluster.ask(first, { type: 'group', forward: true, request });
  const write = () => {
    const opened = ask({ type: 'open-session', group: GROUP });
    if (opened?.type !== 'session') return opened;
    const commands = encodeCommands([{ sequence: 1, command }]);
    return ask({ type: 'execute', group: GROUP, session: opened.session, floor: 1, after: 0, commands });
  };
  const heal = (): void => {
    for (const commits of queues) commits.later = (finish) => cluster.clock.defer(finish);
    for (const finish of finishes) finish();
  };
  write();
  return { cluster, leader, first, write, heal };
}

it('a leader whose flush hangs reports a stalled disk, hands over, and leads again after the flush', () => {
  const { cluster, leader, first, heal } = setUp((port, leading) => port === leading);
  const server = cluster.server(first);
  cluster.run(4000);
  expect(leader()).toBe(first);
  cluster.run(4000);
  expect(PORTS.filter((port) => port !== first)).toContain(leader());
  expect(server.log).toContain('the disk is stalled: a flush has not completed');
  expect(server.node.report().diskStalled).toBe(true);
  heal();
  cluster.until(() => leader() === first);
  expect(server.log).toContain('the disk responds again');
});

it('a group keeps serving while the flushes of all its members hang', { tags: 'release' }, () => {
  const { cluster, leader, write } = setUp(() => true);
  cluster.run(8000);
  const current = leader();
  cluster.run(8000);
  expect(PORTS).toContain(current);
  expect(leader()).toBe(current);
  expect(write()).toMatchObject({ type: 'results' });
});
