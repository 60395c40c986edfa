/** The rules of disk-guard.ts, on node 1 as the leader of a group of three. */
import type { Command, ExecuteRequest, GroupReply, GroupRequest } from '@kvorum/common';
import { defaultSettings, encodeCommands, MetricsRegistry, NO_EXPIRY } from '@kvorum/common';
import { MemoryStateStorage } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import type { GroupReplica, Waiter } from '../../../../src/core/replication/group-replica.ts';
import { tickInMs } from '../../../../src/core/replication/ticks/ticker.ts';
import { DiskGuard } from '../../../../src/core/features/disk-space/disk-guard.ts';
import { encodeBatch } from '../../../../src/core/state/batch.ts';
import { KeyValueMachine } from '../../../../src/core/state/key-value-machine.ts';
import { GroupState } from '../../../../src/core/state/group-state.ts';
import { growingCommands, isRepeat } from '../../../../src/core/state/growing-commands.ts';
import { RecordCache } from '../../../../src/core/state/key-value/record-cache.ts';
import type { StateMachine } from '../../../../src/core/state/state-machine.ts';
import { ColdStorage } from '../../cold-storage.ts';

const key = b('key');
const put = { type: 'put', key, value: new Uint8Array(1000) } as const;
const remove = { type: 'delete', key } as const;
const idempotency = { key: new Uint8Array(16), fingerprint: new Uint8Array(16) };

function execute(command: Command, session = 1): ExecuteRequest {
  return {
    type: 'execute',
    group: 1,
    session,
    floor: 0,
    after: 0,
    commands: encodeCommands([{ sequence: 1, command }]),
  };
}

function rig(low: readonly number[], down: readonly number[] = [], behind: readonly number[] = []) {
  const space = { totalBytes: 1e6, freeBytes: 1e5, reserveBytes: 1e5, isLow: low.includes(1), isBacklogged: false };
  const proposed: Waiter[] = [];
  const reports: unknown[] = [];
  const served = { node: 1, ballot: 1, revision: 1 };
  const group = { isRepeat: false, downForMs: 60_000, confirmation: { type: 'revision', served } as GroupReply };
  const expiryPacer = { bytesMax: undefined as number | undefined, isInFlight: false };
  const replica = {
    group: 1,
    healthy: true,
    members: [1, 2, 3],
    protocol: { traits: { leader: 'one' } },
    hasState: true,
    applied: { isRepeat: () => (stateStorage.get(1, key), group.isRepeat), expiryPacer },
    submit: (_: GroupRequest, waiter: Waiter) => waiter.reply(group.confirmation),
  } as unknown as GroupReplica;
  const flusher = { unwrittenBytes: 0, flushAll: (done: () => void) => done(), trimLogs: () => undefined };
  const stateStorage = new ColdStorage();
  const replicas = new Map([[1, replica]]);
  const guard = new DiskGuard({
    self: 1,
    logStorage: { space, isFull: false },
    stateStorage,
    replicas,
    flusher,
    leadsReadOnly: () => false,
    isAlive: (node) => !down.includes(node),
    heartbeats: { missedForMs: (node) => (down.includes(node) ? group.downForMs : 0) },
    isAvailable: (node) => ![...down, ...low, ...behind].includes(node),
    send: (_, report) => reports.push(report),
  });
  for (const node of low)
    if (node !== 1) guard.onReport(node, { type: 'disk-space', isLow: true, isBacklogged: false, spareBytes: 0 });
  const outcome = (command: Command): string => {
    let code = 'proposed';
    const reply = (answer: GroupReply) => (code = answer.type === 'refused' ? answer.code : answer.type);
    guard.take(replica, execute(command), { reply }, (_, waiter) => proposed.push(waiter));
    return code;
  };
  return {
    guard,
    space,
    flusher,
    replica,
    group,
    proposed,
    reports,
    served,
    outcome,
    expiryPacer,
    stateStorage,
    replicas,
  };
}

it.each([
  { low: [2], down: [], expected: 'proposed', handsOver: false },
  { low: [2], down: [3], expected: 'too-large', handsOver: false },
  { low: [2, 3], down: [], expected: 'too-large', handsOver: false },
  { low: [1], down: [], expected: 'busy', handsOver: true },
  { low: [1], down: [3], expected: 'too-large', handsOver: false },
  { low: [1, 2, 3], down: [], expected: 'too-large', handsOver: false },
])(
  'with $low low and $down down, a put is $expected and a delete is proposed',
  ({ low, down, expected, handsOver }) => {
    const { guard, replica, outcome } = rig(low, down);
    expect([outcome(put), outcome(remove), guard.shouldHandOver(replica)]).toEqual([expected, 'proposed', handsOver]);
  },
);

it('answers a put with busy while the majority that has space is still catching up', () => {
  expect(rig([1], [], [2]).outcome(put)).toBe('busy');
});

it.each([1, 2])('answers a put with busy while n%i is low and the third member is briefly suspected', (low) => {
  const { group, outcome } = rig([low], [3]);
  group.downForMs = 500;
  expect(outcome(put)).toBe('busy');
});

it('stops proposing puts that could outrun the space measurement until earlier ones complete', () => {
  const { outcome, proposed, served } = rig([]);
  expect(Array.from({ length: 10 }, () => outcome(put)).lastIndexOf('proposed')).toBe(3);
  for (const waiter of proposed) waiter.reply({ type: 'results', results: [], served });
  expect(outcome(put)).toBe('proposed');
});

it('delays deletes, but no renewal, while the tombstones of any member wait for its compaction', () => {
  const { guard, space, outcome } = rig([1, 2, 3]);
  const commands: Command[] = [
    remove,
    { type: 'idempotent', key, idempotency, command: remove },
    { type: 'atomic', key, checks: [], operations: [remove] },
    { type: 'lease-renew', key: b(''), leases: [1] },
  ];
  space.isBacklogged = true;
  expect(commands.map(outcome)).toEqual(['busy', 'busy', 'busy', 'proposed']);
  space.isBacklogged = false;
  expect(outcome(remove)).toBe('proposed');
  guard.onReport(3, { type: 'disk-space', isLow: true, isBacklogged: true, spareBytes: 0 });
  expect(outcome(remove)).toBe('busy');
});

it('slows a mass expiry to one tick a second while its tombstones crowd the reserve', () => {
  const { guard, space, flusher, outcome } = rig([1, 2, 3]);
  const overdue = { dueInMs: () => 0 } as unknown as StateMachine;
  const pace = { isPaused: () => guard.shouldPaceDeletes(1), intervalMs: () => 100 };
  const nextTickMs = (elapsedMs = 100): number =>
    tickInMs(overdue, { logMs: 0, leaseMs: 0 }, { elapsedMs, outageMs: 0 }, pace);
  expect(nextTickMs()).toBe(0);
  flusher.unwrittenBytes = space.freeBytes / 2;
  expect([100, 999, 1000].map(nextTickMs)).toEqual([25, 1, 0]);
  expect(outcome(remove)).toBe('busy');
  flusher.unwrittenBytes = 0;
  space.isBacklogged = true;
  expect([100, 999, 1000].map(nextTickMs)).toEqual([25, 1, 0]);
});

it("limits the history to the fullest member's spare space above 64 MiB, unless space is ample", () => {
  const spareWith = (low: readonly number[], freeBytes: number): number | undefined => {
    const { guard, space } = rig(low);
    Object.assign(space, { freeBytes, reserveBytes: 0 });
    guard.onHeartbeatRound();
    return guard.spareForHistory(1);
  };
  expect([spareWith([], 2 ** 31), spareWith([], 2 ** 27), spareWith([2], 2 ** 31)]).toEqual([undefined, 2 ** 26, 0]);
});

it('limits the tombstones of entries only at cluster version 3, and only while a member is short of space', () => {
  const limitWith = (low: readonly number[], freeBytes: number): number | undefined => {
    const { guard, space, expiryPacer } = rig(low);
    space.freeBytes = freeBytes;
    guard.onHeartbeatRound();
    return expiryPacer.bytesMax;
  };
  expect(limitWith([1], 96_000)).toBe(4000);
  expect(limitWith([2], 2 ** 31)).toBe(64 * 1024);
  expect(limitWith([], 2 ** 29)).toBeUndefined();
});

it('counts an expiry that is not applied yet against the space for tombstones', () => {
  const { guard, expiryPacer } = rig([1]);
  expect(guard.shouldPaceDeletes(1)).toBe(false);
  expiryPacer.isInFlight = true;
  expect(guard.shouldPaceDeletes(1)).toBe(true);
});

it('with all disks low, still proposes a retried write, and answers not-leader if deposed', () => {
  const { group, outcome } = rig([1, 2, 3]);
  group.isRepeat = true;
  expect(outcome(put)).toBe('proposed');
  group.confirmation = { type: 'refused', code: 'not-leader', message: '', leader: 2, epoch: 0 };
  expect(outcome(put)).toBe('not-leader');
});

it.each([
  [true, 'too-large'],
  [false, 'unavailable'],
])('loads uncached state without blocking before it refuses a write; replica still hosted: %s', (isHosted, code) => {
  const { guard, replica, replicas, stateStorage } = rig([1, 2, 3]);
  const replies: GroupReply[] = [];
  stateStorage.evictAll();
  guard.take(replica, execute(put), { reply: (reply) => replies.push(reply) }, () => expect.unreachable());
  expect([replies, stateStorage.waits]).toEqual([[], []]);
  if (!isHosted) replicas.clear();
  stateStorage.load();
  expect(replies).toMatchObject([{ code }]);
});

it('reports disk space to peers, and expires their old reports', () => {
  const { guard, reports, outcome } = rig([2, 3]);
  for (let round = 0; round < 11; round += 1) guard.onHeartbeatRound();
  expect([reports.length, outcome(put)]).toEqual([22, 'proposed']);
});

it.each<[Command, boolean]>([
  [{ type: 'atomic', key, checks: [{ type: 'exists', key }], operations: [remove, { type: 'get', key }] }, false],
  [{ type: 'atomic', key, checks: [], operations: [remove, { ...put, expiry: NO_EXPIRY }] }, true],
  [{ type: 'idempotent', key, idempotency, command: remove }, false],
  [{ type: 'idempotent', key, idempotency, command: put }, true],
  [{ type: 'lease-link', key: b(''), lease: 1, part: undefined }, false],
])('tells whether command %# adds data', (command, grows) => {
  expect([...growingCommands(execute(command).commands)].length > 0).toBe(grows);
});

it.each<[string, Command, number]>([
  ['its session', put, 1],
  ['its idempotency key', { type: 'idempotent', key, idempotency, command: put }, 2],
])('recognises a retried write by %s, while it is in the log and once it is applied', (_, command, retrySession) => {
  const [storage, metrics] = [new MemoryStateStorage(), new MetricsRegistry()];
  const machine = new KeyValueMachine(1, storage, { cache: new RecordCache(1000), metrics });
  const state = new GroupState(1, storage, machine, { settings: defaultSettings, metrics });
  const time = { elapsedMs: 0, outageMs: 0 };
  state.apply(0, encodeBatch({ ...time, commands: [{ type: 'open-session' }] }, 0));
  const payload = encodeBatch({ ...time, commands: [execute(command)] }, 0);
  const retry = execute(command, retrySession);
  expect(isRepeat(retry, state, [])).toBe(false);
  expect(isRepeat(retry, state, [{ kind: 'command', payload }])).toBe(true);
  state.apply(1, payload);
  expect(isRepeat(retry, state, [])).toBe(true);
  expect(isRepeat(execute(put, 3), state, [])).toBe(false);
});
