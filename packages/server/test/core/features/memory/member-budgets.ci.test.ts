/** A leader with much memory, and a follower with little. */
import type { Command, GroupRequest } from '@kvorum/common';
import { defaultLimits, encodeCommands, settingsWith } from '@kvorum/common';
import { expect, it, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { grant, leased, names, putAll, renew, revoke } from '@kvorum/test-support/core/rig';
import { put } from '@kvorum/test-support/core/values';
import { MemberBudgets } from '../../../../src/core/features/memory/member-budgets.ts';

const MIB = 2 ** 20;

function rig(partitions: number) {
  const cluster = MemoryCluster.form(3, { partitions });
  cluster.run(3000);
  const replicaAt = (node: number) => cluster.server(node).running?.group(1);
  const leader = cluster.ids.find((node) => replicaAt(node)?.serves) as number;
  const small = 1 + (leader % 3);
  const memory = (cluster.server(small).memory = { isFull: false, leaseBytesMax: 3 * MIB });
  cluster.kill(small);
  cluster.start(small, { settings: settingsWith({ limits: { keptReplyBytesPerNodeMax: 16 * 512 } }) });
  cluster.run(1500);
  const ask = (request: GroupRequest) => cluster.ask(leader, { type: 'group', forward: true, request });
  const open = () => (ask({ type: 'open-session', group: 1 }) as { session: number }).session;
  return { cluster, replicaAt, small, memory, ask, open };
}

it('all replicas of an idle group evict sessions once they exceed the smallest budget', () => {
  const { cluster, replicaAt, open } = rig(2);
  const sessionsAfter = (count: number): unknown[] => {
    Array.from({ length: count }, open);
    cluster.run(500);
    return cluster.ids.map((node) => (replicaAt(node)?.applied.sessionBytes ?? 0) / 512);
  };
  // The group uses the share of the other.
  expect(sessionsAfter(16)).toEqual([16, 16, 16]);
  expect(sessionsAfter(1)).toEqual([7, 7, 7]);
});

it("refuses lease growth beyond a follower's memory, but accepts puts, renewals and revocations", () => {
  const { cluster, small, memory, ask, open } = rig(1);
  const session = open();
  let sequence = 0;
  const refusalOf = (command: Command): string | undefined => {
    cluster.run(300);
    const commands = encodeCommands([{ sequence: (sequence += 1), command }]);
    const reply = ask({ type: 'execute', group: 1, session, floor: sequence, after: 0, commands });
    return reply?.type === 'refused' ? reply.message : undefined;
  };
  const addMebibyte = (lease: number) =>
    refusalOf(grant(lease, 60_000)) ?? refusalOf(putAll(names(950, `${lease}`.repeat(1000)), leased(lease)));
  const refused = `member n${small} of group 1 is out of memory; end leases and locks, or raise --memory`;
  expect([1, 2].map(addMebibyte)).toEqual([undefined, undefined]);
  memory.isFull = true;
  expect(addMebibyte(3)).toBe(refused);

  // Only its budget outlasts the follower.
  cluster.kill(small);
  cluster.run(1000);
  expect([3, 4].map(addMebibyte)).toEqual([undefined, refused]);
  expect([put('k', 'v'), renew(1), revoke(1), grant(4)].filter(refusalOf)).toEqual([]);
});

it('gives each group a share of a small budget for kept replies and for sessions', () => {
  const limits = { ...defaultLimits };
  const replicas = new Map(
    Array.from({ length: 13 }, (_, group) => [group, { group, hosts: [1, 2], applied: { sessionBytes: 512 } }]),
  );
  const host = {
    self: 1,
    settings: { limits },
    replicas,
    quietRounds: { isQuiet: false },
    layout: () => ({ groups: [] }),
    send: vi.fn(),
  };
  const budgets = new MemberBudgets({ ...host, memory: { isFull: false, leaseBytesMax: MIB } });
  budgets.onHeartbeatRound();
  expect(budgets.limitsOf(1)).toEqual({});
  limits.keptReplyBytesPerNodeMax = 1205;
  budgets.onHeartbeatRound();
  expect(budgets.limitsOf(1)).toEqual({
    keptReplyBytesMax: 100,
    sessionBytesMax: 100,
  });
  expect(host.send).toHaveBeenCalledTimes(1);
});

it('marks a host as full by the estimated lease size only if it is down or has a smaller budget', () => {
  const replicas = new Map([[1, { group: 1, hosts: [1, 2], applied: { leaseBytes: 2 * MIB } }]]);
  let isUp = true;
  const host = {
    self: 1,
    isAlive: () => isUp,
    settings: settingsWith({}),
    replicas,
    quietRounds: { isQuiet: false },
    layout: () => ({ groups: [], nodes: [{ id: 1 }, { id: 2 }] }),
    send: vi.fn(),
  };
  const budgets = new MemberBudgets({ ...host, memory: { isFull: false, leaseBytesMax: MIB } });
  const fullHostWith = (leaseBytes: number): number | undefined => {
    budgets.onReport(2, { type: 'memory', sessionBytes: MIB, leaseBytes, partBytes: MIB, isFull: false });
    budgets.onHeartbeatRound();
    return budgets.limitsOf(1)?.fullHost;
  };
  expect([MIB, MIB / 2].map(fullHostWith)).toEqual([undefined, 2]);
  isUp = false;
  expect(fullHostWith(MIB)).toBe(2);
  expect(budgets.partBytesMax).toBe(MIB);
});

it("counts the registered indexes against a smaller host's memory for leases", () => {
  const applied = { leaseBytes: MIB / 2, coordination: { indexes: { bytes: 0 } } };
  const host = {
    self: 1,
    isAlive: () => true,
    settings: settingsWith({}),
    replicas: new Map([[1, { group: 1, hosts: [1, 2], applied }]]),
    quietRounds: { isQuiet: false },
    layout: () => ({ groups: [], nodes: [{ id: 1 }, { id: 2 }] }),
    send: vi.fn(),
  };
  const budgets = new MemberBudgets({ ...host, memory: { isFull: false, leaseBytesMax: 9 * MIB } });
  budgets.onReport(2, { type: 'memory', sessionBytes: MIB, leaseBytes: MIB, partBytes: MIB, isFull: false });
  const fullHostWith = (bytes: number): number | undefined => {
    applied.coordination.indexes.bytes = bytes;
    budgets.onHeartbeatRound();
    return budgets.limitsOf(1)?.fullHost;
  };
  expect([0, MIB].map(fullHostWith)).toEqual([undefined, 2]);
});
