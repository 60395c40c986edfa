/** Watches on whole nodes in memory: elections, restarts, snapshots, moves and tokens. */
import type { Command, Credential } from '@kvorum/common';
import { NO_KEY, settingsWith } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { ANONYMOUS, Caller, create, execute, formSecured, manage, revoke, token } from '../access/secured-cluster.ts';
import { at, MemoryCluster } from '../changes/memory-cluster.ts';
import { atomic, step } from '../state/coordination/rig.ts';
import { b, createMachine, put } from '../values.ts';
import type { Stream } from './wire-client.ts';
import { prefix, WireClient } from './wire-client.ts';

function connect(cluster: MemoryCluster, port: number, credential: Credential = ANONYMOUS): WireClient {
  const { node, hasTls } = cluster.server(port);
  return new WireClient((connection) => {
    const link = node.openClient(Object.assign(connection, { credential, isEncrypted: hasTls }));
    return (frame) => node.onClientFrame(link, frame);
  });
}

/** Returns once the watch is live or has ended. */
function watch(cluster: MemoryCluster, port: number, from?: number): Stream {
  const stream = connect(cluster, port).watch(prefix(''), { 1: from });
  cluster.until(() => stream.isOver || stream.of().start !== undefined);
  return stream;
}

function write(cluster: MemoryCluster, port: number, command: Command, credential = ANONYMOUS): void {
  const caller = new Caller(cluster, port, credential);
  expect(caller.outcome(execute(caller.openSession(), [command]))).toBe('results');
  cluster.run(50);
}

function form(limits = {}): { cluster: MemoryCluster; leader: number; follower: number } {
  const cluster = MemoryCluster.form(3, { partitions: 1, settings: settingsWith({ limits }) });
  cluster.run(500);
  const leader = cluster.server(1).node.group(1)?.leader ?? 0;
  return { cluster, leader, follower: (leader % 3) + 1 };
}

describe('a watch', () => {
  it('at a follower goes on when the leader dies', () => {
    const { cluster, leader, follower } = form();
    write(cluster, leader, put('earlier', ''));
    const stream = watch(cluster, follower);
    write(cluster, leader, put('a', ''));
    cluster.kill(leader);
    cluster.run(2000);
    write(cluster, follower, put('b', ''));
    expect(stream.keys).toEqual(['a', 'b']);
    expect(stream.of().ageMs).toBeLessThan(1000);
  });

  it.each(['leader', 'follower'] as const)('ages at an isolated %s, and resumes at another member', (role) => {
    const { cluster, [role]: isolated } = form();
    const other = (isolated % 3) + 1;
    const stream = watch(cluster, isolated);
    write(cluster, other, put('a', ''));
    cluster.isolate(isolated);
    cluster.run(3000);
    write(cluster, other, put('b', ''));
    expect(stream.of().ageMs).toBeGreaterThan(2500);
    expect([stream.keys, watch(cluster, other, stream.of().cursor).keys]).toEqual([['a'], ['b']]);
  });

  it('cannot resume from before a restart at the restarted member, but can at another', () => {
    const { cluster, leader, follower } = form();
    const { cursor } = watch(cluster, follower).of();
    write(cluster, leader, put('a', ''));
    cluster.run(1500);
    cluster.kill(follower);
    cluster.start(follower);
    cluster.run(1000);
    expect(watch(cluster, follower, cursor).of().end).toMatchObject({ type: 'compacted', reason: 'restarted' });
    expect(watch(cluster, leader, cursor).keys).toEqual(['a']);
  });

  it('ends at a member that installs a snapshot', () => {
    const { cluster, leader, follower } = form({ retainedEntriesMax: 0 });
    const stream = watch(cluster, follower);
    cluster.isolate(follower);
    write(cluster, leader, put('a', ''));
    cluster.run(2000);
    cluster.isolate(follower, false);
    cluster.until(() => stream.isOver || stream.keys.length > 0);
    expect(stream.of().end).toMatchObject({ type: 'compacted', reason: 'snapshot' });
  });

  it('ends at a fence, and at a cursor that the group never issued', () => {
    const { cluster, leader, follower } = form();
    const stream = watch(cluster, follower);
    expect(watch(cluster, follower, 2 ** 31).of().end?.type).toBe('future');
    write(cluster, leader, { type: 'fence', key: NO_KEY, after: 0, force: true });
    expect(stream.of().end).toMatchObject({ type: 'compacted', reason: 'fenced' });
  });

  it('ends at a member that leaves the group, and resumes at one that stays', () => {
    const { cluster } = form();
    cluster.startSpare(4);
    cluster.change(1, { type: 'add', addresses: [at(4)] });
    const leaving = cluster.layout.groups[1]?.members.find((member) => member !== 1) ?? 0;
    const stream = watch(cluster, leaving);
    cluster.change(1, { type: 'drain', nodes: [leaving] });
    write(cluster, 1, put('a', ''));
    expect([stream.of().end?.type, watch(cluster, leaving).of().end?.type]).toEqual(['moved', 'moved']);
    expect(watch(cluster, 1, stream.of().cursor).keys).toEqual(['a']);
  });

  it('is refused by a protocol without a log', () => {
    const { refusal } = watch(MemoryCluster.form(3, { partitions: 1, protocol: 'abd' }), 1);
    expect(refusal?.code).toBe('unsupported');
    expect(refusal?.message).toContain('abd');
  });

  it('and a transaction are refused if the nodes run a state machine of their own', () => {
    const cluster = MemoryCluster.form(1, {
      partitions: 1,
      createMachine,
    });
    cluster.run(500);
    const caller = new Caller(cluster, 1, ANONYMOUS);
    expect(caller.outcome(execute(caller.openSession(), [atomic([step.put('a', '')])]))).toBe('unsupported');
    expect(watch(cluster, 1).refusal?.code).toBe('unsupported');
    write(cluster, 1, put('a', ''));
  });

  it('stays within the prefixes of its token, and ends when that is revoked', () => {
    const cluster = formSecured();
    manage(cluster, 1, create('app', 'reader', { prefixes: [b('app/')] }));
    const client = connect(cluster, 1, token('app'));
    const [inside, outside] = ['app/', 'ap'].map((start) => client.watch(prefix(start), { 1: undefined }));
    cluster.run(100);
    write(cluster, 1, put('app/a', ''), token('admin'));
    manage(cluster, 1, revoke('app'));
    expect(client.closedWith).toContain('revoked');
    write(cluster, 1, put('app/b', ''), token('admin'));
    expect([inside?.keys, outside?.refusal?.code]).toEqual([['app/a'], 'forbidden']);
  });
});
