import type { Command } from '@kvorum/common';
import { defaultLimits, encodeCommands, encodeUtf8, NO_EXPIRY } from '@kvorum/common';
import { expect, test, vi } from 'vitest';
import { execute, grant, revoke, Rig } from '@kvorum/test-support/core/rig';
import type { LogState } from '../../../../src/core/replication/applied-view.ts';
import { GroupLimits } from '../../../../src/core/support/group-limits.ts';
import { DelayedMessages } from '../../../../src/core/replication/inputs/delayed-messages.ts';
import { MemoryGuard } from '../../../../src/core/features/memory/memory-guard.ts';

const key = Uint8Array.of(1);
const put = (bytes: number): Command => ({ type: 'put', key, value: new Uint8Array(bytes) });
const remove: Command = { type: 'delete', key };
const atomic = (lease?: number): Command => {
  const expiry = lease === undefined ? NO_EXPIRY : ({ type: 'lease', lease } as const);
  return { type: 'atomic', key, checks: [], operations: [{ type: 'put', key, value: key, expiry }] };
};

function rig() {
  const host = {
    settings: { limits: { ...defaultLimits, unwrittenBytesPerNodeMax: 1000 } },
    memory: { isFull: false },
    turnListeners: new Set(),
    logStorage: { isFull: false },
    replicas: { size: 4 },
    layout: () => ({ groups: { length: 13 } }),
    flusher: { unwrittenBytes: 0, hurry: vi.fn() },
    loop: { uncommittedBytes: 0, wake: vi.fn() },
  };
  const guard = new MemoryGuard(host, { limitsOf: () => undefined });
  const admits = (command: Command, { group = 1, keptReplyBytes = 0, leaseBytes = 0 } = {}): boolean => {
    const commands = encodeCommands([{ sequence: 0, command }]);
    const request = { type: 'execute', group, session: 1, floor: 0, commands } as const;
    return guard.refusalOf({ applied: { keptReplyBytes, leaseBytes } as LogState }, request) === undefined;
  };
  return { host, guard, admits };
}

test('while the disk is behind, large writes are refused first, and deletes and metadata never', () => {
  const { host, admits } = rig();
  const admitted = (): boolean[] => [
    admits(put(5000)),
    admits(put(10)),
    admits(remove),
    admits(put(5000), { group: 0 }),
  ];
  host.flusher.unwrittenBytes = 500;
  expect(admitted()).toEqual([true, true, true, true]);
  host.loop.uncommittedBytes = 1;
  expect(admitted()).toEqual([false, true, true, true]);
  expect(host.flusher.hurry).toHaveBeenCalled();
  host.loop.uncommittedBytes = 2000;
  expect(admitted()).toEqual([false, false, true, true]);
});

test('a data group waits while too many bytes are unwritten, and is woken once when they drop', () => {
  const { host, guard } = rig();
  host.flusher.unwrittenBytes = 1001;
  expect([guard.shouldWait(0), guard.shouldWait(3)]).toEqual([false, true]);
  guard.endTurn();
  expect(host.loop.wake).not.toHaveBeenCalled();
  host.flusher.unwrittenBytes = 1000;
  guard.endTurn();
  guard.endTurn();
  expect(host.loop.wake.mock.calls).toEqual([[3]]);
});

test('a waiting follower drops further messages once those it holds exceed its byte limit', () => {
  const held = new DelayedMessages();
  const limits = new GroupLimits({ ...defaultLimits, unwrittenBytesPerNodeMax: 300 });
  const holdFive = (): number => {
    for (let n = 0; n < 5; n += 1) held.add({ type: 'message', from: 1, body: new Uint8Array(100) }, limits);
    return held.takeAll().length;
  };
  expect([holdFive(), holdFive()]).toEqual([2, 2]);
});

test('replicas take turns at applying while the disk is behind, unless it is full', () => {
  const { host, guard } = rig();
  host.flusher.unwrittenBytes = 1001;
  expect([0, 1, 2].map((group) => guard.mayApply(group))).toEqual([true, false, false]);
  host.flusher.unwrittenBytes = 0;
  expect(guard.mayApply(3)).toBe(false);
  guard.endTurn();
  expect(host.loop.wake.mock.calls).toEqual([[1], [2], [3]]);

  expect(guard.mayApply(1)).toBe(true);
  host.flusher.unwrittenBytes = 1001;
  expect([2, 3, 1].map((group) => guard.mayApply(group))).toEqual([false, false, false]);
  host.logStorage.isFull = true;
  guard.endTurn();
  expect(host.loop.wake.mock.calls.slice(3)).toEqual([[2], [3], [1]]);
  expect(guard.mayApply(2)).toBe(true);
});

test('full memory refuses only commands that add to leases or kept replies that are already large', () => {
  const { host, admits } = rig();
  const admitted = (held: Parameters<typeof admits>[1]): boolean[] =>
    [grant(0), atomic(7), atomic(), put(10), remove].map((command) => admits(command, held));
  expect(admitted({ leaseBytes: 2 ** 30, keptReplyBytes: 2 ** 30 })).toEqual([true, true, true, true, true]);
  host.memory.isFull = true;
  expect(admitted({ leaseBytes: 2 ** 16, keptReplyBytes: 2 ** 21 })).toEqual([true, true, true, true, true]);
  expect(admitted({ leaseBytes: 2 ** 21 })).toEqual([false, false, true, true, true]);
  expect(admitted({ keptReplyBytes: 2 ** 30 })).toEqual([true, true, false, true, true]);
});

test('full memory refuses a new lease to a token that holds 64, but not to one that holds fewer', () => {
  const [{ host, guard }, group] = [rig(), new Rig()];
  host.memory.isFull = true;
  for (let lease = 1; lease <= 64; lease += 1) group.run(grant(lease), 7);
  const replica = { applied: { leaseBytes: 2 ** 30, coordination: group.state.coordination } };
  const codeOf = (principal: number) =>
    guard.refusalOf(replica, { ...execute([grant(99)]), group: 1, principal })?.code;
  expect([0, 7, 8].map(codeOf)).toEqual(['busy', 'busy', undefined]);
  group.run(revoke(1), 7);
  expect(codeOf(7)).toBeUndefined();
  group.run(grant(1), 7);
  host.layout = () => ({ groups: { length: 2 } });
  expect(codeOf(7)).toBeUndefined();
});

test('full memory refuses a new index to a token that has registered many, with a code that ends its wait', () => {
  const [{ host, guard }, group] = [rig(), new Rig()];
  const register = (bucket: number): Command => ({ type: 'index-register', key: encodeUtf8(`${bucket}#index#ua,`) });
  const replica = { applied: { leaseBytes: 0, coordination: group.state.coordination } };
  const reasonFor = (bucket: number, principal: number) => {
    const refused = guard.refusalOf(replica, { ...execute([register(bucket)]), group: 1, principal });
    if (refused !== undefined) expect(refused.message).toMatch(/^the index cannot be registered/);
    return refused?.reason;
  };
  for (let bucket = 1; bucket <= 1024; bucket += 1) group.run(register(bucket), 7);
  expect(reasonFor(0, 7)).toBeUndefined();
  host.memory.isFull = true;
  expect([reasonFor(0, 7), reasonFor(1, 7), reasonFor(0, 8)]).toEqual(['table-full', undefined, undefined]);
});
