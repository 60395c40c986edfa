import type { ChangePlan, RecoveryPlan } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { describe, expect, it, vi } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import type { ChangeFlags } from '../src/cluster/change-commands.ts';
import { runChange, runRecover } from '../src/cluster/change-commands.ts';
import type { ClusterAction } from '../src/cluster/run-command.ts';
import { runClusterCommand } from '../src/cluster/run-command.ts';
import { runStatus } from '../src/cluster/status-command.ts';
import { Output } from '../src/output/output.ts';
import { layout, scriptNodes } from './scripted-nodes.ts';

const move = { group: 1, from: [1, 2, 3], to: [1, 2, 4] };
const plan: ChangePlan = {
  changed: true,
  nodes: [
    {
      id: 4,
      address: 'db-4:1',
      zone: 'b',
      action: 'add',
      down: false,
      replicas: { before: 0, after: 1 },
      leaders: { before: 0, after: 0 },
    },
  ],
  moves: [move],
};
const recovery: RecoveryPlan = {
  clusterId: 'feedc0de',
  lost: [{ id: 2, address: 'db-2:1' }],
  groups: [
    { group: 1, from: [1, 2, 3], to: [1], revision: 7 },
    { group: 2, from: [2], to: [1], revision: undefined },
  ],
};

const { cluster } = useCluster();

async function setUp({ json = false, isTTY = false } = {}) {
  const client = await cluster().connect();
  const streams = new Streams();
  const interrupt = new AbortController();
  const planned = vi.spyOn(client.cluster, 'plan').mockResolvedValue(plan);
  const change = vi.spyOn(client.cluster, 'change').mockResolvedValue(plan);
  const recover = vi.spyOn(client.cluster, 'recover').mockResolvedValue();
  vi.spyOn(client.cluster, 'planRecovery').mockResolvedValue(recovery);
  const input = Object.assign(streams.input, { isTTY });
  const output = new Output(streams.output, streams.error, {});
  const run = (action: ClusterAction) =>
    runClusterCommand({ client, isJson: json, timeoutMs: 1000, input, output, signal: interrupt.signal }, action);
  const add = (flags: ChangeFlags) =>
    run((context) => runChange(context, { type: 'add', addresses: ['db-4:1'] }, flags));
  return { client, streams, interrupt, planned, change, recover, run, add };
}

it('prints the advice of a plan', async () => {
  const { streams, planned, add } = await setUp();
  planned.mockResolvedValue({ ...plan, advice: 'no data is placed on n4' });
  await add({ dryRun: true });
  expect(streams.out).toContain('After this change, no data is placed on n4.');
});

describe('a split', () => {
  it('prints its costs, and then its progress', async () => {
    const { streams, planned, change, run } = await setUp();
    const disks = [{ node: 4, neededBytes: 2 ** 30, spareBytes: 2 ** 32 }];
    const split = { from: 1, to: 4, disks, durationMs: 180_000 };
    planned.mockResolvedValue({ ...plan, moves: [], split });
    change.mockImplementation((_request, options) => {
      const copying = { stage: 'preparing', to: 4, copiedBytes: 2 ** 20, totalBytes: 2 ** 30 } as const;
      options?.onProgress?.({ inProgress: true, moves: [], split: copying, blockedBy: undefined, failure: undefined });
      return Promise.resolve(plan);
    });
    expect(await run((context) => runChange(context, { type: 'partitions', count: 4 }, { yes: true }))).toBe(0);
    expect(streams.out).toMatch(/1 partition into 4.*n4 +db-4:1 +1 GiB +4 GiB.*about 3 min.*slower/s);
    expect(streams.err).toContain('preparing a split into 4 partitions, 1 MiB of 1 GiB copied');
  });

  it('warns that a node which is down needs disk space later', async () => {
    const { streams, planned, run } = await setUp();
    const split = { from: 1, to: 4, disks: [], durationMs: 0 };
    planned.mockResolvedValue({ ...plan, nodes: plan.nodes.map((node) => ({ ...node, down: true })), split });
    await run((context) => runChange(context, { type: 'partitions', count: 4 }, { dryRun: true }));
    expect(streams.out).toMatch(/is not checked \(n4\).*cluster rebalance/s);
  });

  it.each([
    ['is still in preparation', 1, 0, /the partitions are as before/],
    ['has ended since the plan', 4, 3, /had already ended, so the cluster has 4 partitions/],
  ])('is reported truthfully by a cancellation if it %s', async (_, count, status, message) => {
    const { client, streams, change, run } = await setUp();
    const groupsFor = (partitions: number) =>
      Array.from({ length: 1 + partitions }, (__, id) => ({ ...layout.groups[0], id }));
    const preparing = { ...layout, groups: groupsFor(1), goal: { rebalance: true, partitions: 4 } };
    const known = vi.spyOn(client, 'layout', 'get').mockReturnValue(preparing);
    change.mockImplementation(() => {
      known.mockReturnValue({ ...layout, groups: groupsFor(count) });
      return Promise.resolve(plan);
    });
    expect(await run((context) => runChange(context, { type: 'cancel' }, { yes: true }))).toBe(status);
    expect(streams.out).toContain('Plan: stop the split into 4 partitions');
    expect(streams.out + streams.err).toMatch(message);
  });
});

describe('a change', () => {
  it.each([
    ['y', 0, 1],
    ['', 1, 0],
    ['no', 1, 0],
  ])('prints its plan and takes the answer "%s"', async (answer, status, calls) => {
    const { streams, change, add } = await setUp({ isTTY: true });
    streams.type(`${answer}\n`);
    expect(await add({})).toBe(status);
    expect(streams.out).toMatch(/n4 +db-4:1 +b +0 -> 1 +0 +add\n[^]*1 +n1 n2 n3 +-n3 \+n4\n/);
    expect(change).toHaveBeenCalledTimes(calls);
  });

  it('warns of members that are down, and of single replicas', async () => {
    const { streams, planned, add } = await setUp();
    const nodes = plan.nodes.map((node) => ({ ...node, action: 'keep' as const, down: true }));
    planned.mockResolvedValue({ ...plan, nodes, moves: [{ group: 1, from: [1], to: [2] }] });
    await add({ dryRun: true });
    expect(streams.out).toMatch(/n4 \(down\)[^]*cluster drain n4[^]*one replica per group/);
  });

  it.each([true, false])('names a node that was down during a rebalance (with moves: %s)', async (changed) => {
    const { streams, planned, change, run } = await setUp();
    const leftOut = { ...plan.nodes[0], action: 'keep', down: true, replicas: { before: 0, after: 0 } };
    const removed = { ...leftOut, id: 5, action: 'remove' };
    const backInTime = { ...leftOut, id: 6, replicas: { before: 0, after: 1 } };
    const nodes = [leftOut, removed, backInTime];
    const result = { changed, nodes, moves: changed ? [move] : [] };
    planned.mockResolvedValue(result);
    change.mockResolvedValue(result);
    expect(await run((context) => runChange(context, { type: 'rebalance' }, { yes: true }))).toBe(0);
    expect(streams.out).toContain('balanced among the nodes that are up; start n4 and repeat the command');
  });

  it('prints what blocks a cancelled move', async () => {
    const { streams, change, run } = await setUp();
    change.mockImplementation((_, options) => {
      options?.onProgress?.({ inProgress: true, moves: [], blockedBy: 'group 1 has no quorum', failure: 'cancelled' });
      return Promise.resolve(plan);
    });
    expect(await run((context) => runChange(context, { type: 'cancel' }, { yes: true }))).toBe(0);
    expect(streams.err).toContain('blocked: group 1 has no quorum');
    expect(streams.out).toContain('cannot end yet: group 1 has no quorum');
  });

  it('says that self-healing has started again after a cancellation', async () => {
    const { client, streams, run } = await setUp();
    const nodes = layout.nodes.map((node) => (node.id === 2 ? { ...node, leaving: 'dead' as const } : node));
    scriptNodes(client, {}, { ...layout, nodes, goal: { rebalance: false } });
    expect(await run((context) => runChange(context, { type: 'cancel' }, { yes: true }))).toBe(0);
    expect(streams.out).toContain('Self-healing has started again');
  });

  it('is refused without a terminal and without --yes', async () => {
    const { streams, change, add } = await setUp();
    expect(await add({})).toBe(1);
    expect(streams.err).toContain('add --yes');
    expect(change).not.toHaveBeenCalled();
  });

  it.each([true, false])('prints one JSON object (dry run: %s)', async (dryRun) => {
    const { streams, change, add } = await setUp({ json: true });
    expect(await add({ yes: true, dryRun })).toBe(0);
    expect(JSON.parse(streams.out)).toEqual({ command: 'add', dryRun, ...plan });
    expect(change).toHaveBeenCalledTimes(dryRun ? 0 : 1);
  });

  it.each([
    [[move], 1],
    [[], 0],
  ])('needs no confirmation when it is repeated (%#)', async (moves, calls) => {
    const { planned, change, add } = await setUp();
    planned.mockResolvedValue({ changed: false, nodes: [], moves });
    expect(await add({})).toBe(0);
    expect(change).toHaveBeenCalledTimes(calls);
  });

  it('exits with 3 and the reason after a rollback', async () => {
    const { streams, change, add } = await setUp();
    change.mockRejectedValue(new KvorumError('cancelled', 'the disk of n4 is full'));
    expect(await add({ yes: true })).toBe(3);
    expect(streams.err).toContain('the disk of n4 is full');
  });

  it('detaches on Ctrl-C', async () => {
    const { streams, interrupt, change, add } = await setUp();
    change.mockImplementation(() => {
      interrupt.abort();
      return Promise.reject(new KvorumError('cancelled', 'stopped waiting', { outcome: 'unknown' }));
    });
    expect(await add({ yes: true })).toBe(130);
    expect(streams.err).toContain('Repeat the command');
  });

  it('does not start after Ctrl-C at the question', async () => {
    const { streams, interrupt, change, add } = await setUp({ isTTY: true });
    const adding = add({});
    await streams.seeError('[y/N]');
    interrupt.abort();
    expect(await adding).toBe(130);
    expect(change).not.toHaveBeenCalled();
  });
});

it.each<[ChangeFlags, string, number, number]>([
  [{}, 'feedc0de\r\n', 0, 1],
  [{}, 'feedc0de', 0, 1],
  [{ confirm: 'feedc0de' }, '', 0, 1],
  [{ confirm: 'feedc0de', dryRun: true }, '', 0, 0],
  [{ confirm: 'other' }, 'feedc0de\n', 1, 0],
  [{ yes: true }, '', 1, 0],
  [{}, 'yes\n', 1, 0],
])('recover with %j and the input %j exits with %i', async (flags, input, status, calls) => {
  const { streams, recover, run } = await setUp();
  streams.input.end(input);
  expect(await run((context) => runRecover(context, flags))).toBe(status);
  expect(streams.out).toMatch(/writes after revision 7\n.*ALL KEYS/);
  expect(recover).toHaveBeenCalledTimes(calls);
});

it('status shows zones, leaving nodes, moves, their blockers, the last failure and recovered groups', async () => {
  const { client, streams, run } = await setUp();
  scriptNodes(
    client,
    {},
    {
      ...layout,
      nodes: layout.nodes.map((node) => (node.id === 3 ? { ...node, zone: 'b', leaving: 'drained' } : node)),
      groups: layout.groups.map((group) => (group.id === 2 ? { ...group, recovery: { revision: 1 } } : group)),
    },
  );
  vi.spyOn(client.cluster, 'progress').mockResolvedValue({
    inProgress: true,
    moves: [{ ...move, state: 'copying', copiedBytes: 2 ** 20, blockedBy: 'n4 does not answer' }],
    blockedBy: 'n4 does not answer',
    failure: 'the disk was full',
  });
  expect(await run(runStatus)).toBe(0);
  expect(streams.out).toMatch(/\nblocked +n4 does not answer\nfailure +the disk was full\nrecovered +group 2;/);
  expect(streams.out).toMatch(/n3 +127.0.0.1:7003 +b +3 +0 +\w+, draining/);
  expect(streams.out).toContain('-n3 +n4  copying (1.0 MiB received), blocked: n4 does not answer');
});

it.each([
  [undefined, false, 'leaders   even\n'],
  [{}, false, 'leaders   single; n1 leads\n'],
  [{}, false, /n1 is the single leader but has no Redis port.*set leaders single n3/],
  [{ isDefault: true }, false, /health +healthy.*advice +n1 is the single leader but has no Redis port/s],
  [{ isDefault: true }, true, '"warnings":[],"advice":["n1 is the single leader'],
  [{ preferred: 2 }, false, 'leaders   single, preferring n2; n1 leads\n'],
  [{ preferred: 2 }, true, '"leaders":{"mode":"single","preferred":2,"node":1}'],
])('status shows the setting of the leaders: %j (JSON: %s)', async (singleLeader, json, expected) => {
  const { client, streams, run } = await setUp({ json });
  scriptNodes(client, { 1: { leading: true }, 2: {}, 3: { fields: { redisPort: 6379 } } }, { ...layout, singleLeader });
  vi.spyOn(client.cluster, 'progress').mockResolvedValue({ inProgress: false, moves: [] });
  expect(await run(runStatus)).toBe(0);
  expect(streams.out).toMatch(expected);
});

it.each([
  [{ mode: 'odd' }, 'must be "even" or "single"'],
  [{ mode: 'even', node: 'n1' }, 'leave out the node'],
  [{ mode: 'single', node: 'n9' }, 'n9 is not a node of this cluster'],
  [{ mode: 'single', node: 'first one' }, 'neither a node name nor HOST:PORT'],
])('the leaders cannot be set to %j', async (fields, message) => {
  const client = await cluster().connect();
  await expect(client.cluster.change({ type: 'leaders', ...fields })).rejects.toThrow(message);
});

it.each([
  [false, /warning +n3 at 127.0.0.1:7003 has a slow disk[^]*up, slow disk/],
  [true, '"faults":[{"node":3,"address":"127.0.0.1:7003","cause":"slow-disk"'],
])('status names a faulty node with its address and cause (JSON: %s)', async (json, expected) => {
  const { client, streams, run } = await setUp({ json });
  scriptNodes(client, { 1: { leading: true }, 2: {}, 3: { fields: { slowDisk: { syncMs: 600, peerSyncMs: 2 } } } });
  vi.spyOn(client.cluster, 'progress').mockResolvedValue({ inProgress: false, moves: [] });
  expect(await run(runStatus)).toBe(0);
  expect(streams.out).toMatch(expected);
});
