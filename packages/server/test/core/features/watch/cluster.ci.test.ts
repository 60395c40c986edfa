/** Watches on whole nodes in memory: elections, restarts, snapshots, moves and tokens. */
import type { Command, Credential, TransactionOperation, Version } from '@kvorum/common';
import { NO_KEY, settingsWith } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { at, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { atomic, names, step, ttl } from '@kvorum/test-support/core/rig';
import {
  ANONYMOUS,
  Caller,
  create,
  execute,
  formSecured,
  manage,
  restart,
  revoke,
  token,
} from '@kvorum/test-support/core/secured-cluster';
import { b, createMachine, put, setHistory, text } from '@kvorum/test-support/core/values';
import type { GroupReplica } from '../../../../src/core/replication/group-replica.ts';
import { nodeRequest, soleOutcome } from '../../../../src/core/messages/sole-command.ts';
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

  it.each(['leader', 'follower'] as const)('grows stale at an isolated %s, and resumes elsewhere', (role) => {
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

  it('without history cannot resume from before a restart at the restarted member, but can at another', () => {
    const { cluster, leader, follower } = form();
    write(cluster, leader, setHistory({ isEnabled: false }));
    const { cursor } = watch(cluster, follower).of();
    write(cluster, leader, put('a', ''));
    cluster.run(1500);
    cluster.kill(follower);
    cluster.start(follower);
    cluster.run(1000);
    expect(watch(cluster, follower, cursor).of().end).toMatchObject({ type: 'compacted', reason: 'restarted' });
    expect(watch(cluster, leader, cursor).keys).toEqual(['a']);
  });

  it('without history ends at a member that installs a snapshot', () => {
    const { cluster, leader, follower } = form({ retainedEntriesMax: 0 });
    write(cluster, leader, setHistory({ isEnabled: false }));
    const stream = watch(cluster, follower);
    cluster.isolate(follower);
    write(cluster, leader, put('a', ''));
    cluster.run(2000);
    cluster.isolate(follower, false);
    cluster.until(() => stream.isOver || stream.keys.length > 0);
    expect(stream.of().end).toMatchObject({ type: 'compacted', reason: 'snapshot' });
  });

  it('resumes from the history after all members were killed, and goes on live', () => {
    const { cluster, leader, follower } = form();
    const { cursor } = watch(cluster, follower).of();
    const keys = names(40);
    for (const name of keys) write(cluster, leader, put(name, 'v'.repeat(10_000)));
    cluster.run(1500);
    for (const port of [1, 2, 3]) cluster.kill(port);
    for (const port of [1, 2, 3]) cluster.start(port);
    cluster.run(2000);
    const stream = watch(cluster, follower, cursor);
    write(cluster, leader, put('live', ''));
    expect(stream.keys).toEqual([...keys, 'live']);
  });

  it('goes on from the history at a member that installs a snapshot', () => {
    const { cluster, leader, follower } = form({ retainedEntriesMax: 0 });
    const stream = watch(cluster, follower);
    cluster.isolate(follower);
    write(cluster, leader, put('a', ''));
    cluster.run(2000);
    cluster.isolate(follower, false);
    cluster.until(() => stream.isOver || stream.keys.length > 0);
    expect([stream.keys, stream.isOver]).toEqual([['a'], false]);
  });

  it.each([{ purges: true }, { isEnabled: false }, { ageMs: 1000 }])(
    'cannot resume from before the history change %j, but continues through it if already running',
    (change) => {
      const { cluster, leader, follower } = form();
      const live = watch(cluster, follower);
      const { cursor } = live.of();
      write(cluster, leader, put('secret', ''));
      const caller = new Caller(cluster, leader, ANONYMOUS);
      const sameEntry = execute(caller.openSession(), [put('same-turn', ''), setHistory(change)]);
      expect(caller.outcome(sameEntry)).toBe('results');
      cluster.run(1500);
      write(cluster, leader, put('b', ''));
      expect(live.keys).toEqual(['secret', 'same-turn', 'b']);
      expect(watch(cluster, follower, cursor).of().end).toMatchObject({ type: 'compacted', reason: 'overtaken' });
    },
  );

  it('is reset by the purge of a key only if it needs a change of that key', () => {
    const { cluster, leader, follower } = form();
    const live = watch(cluster, follower);
    const before = live.of().cursor;
    write(cluster, leader, put('secret', ''));
    cluster.run(1000);
    const after = live.of().cursor;
    write(cluster, leader, put('a', ''));
    write(cluster, leader, { type: 'purge', key: b('secret'), end: b('secreu') });
    cluster.run(1000);
    expect([live.keys, live.isOver]).toEqual([['secret', 'a'], false]);
    expect(watch(cluster, follower, before).of().end).toMatchObject({ type: 'compacted' });
    expect(watch(cluster, follower, after).keys).toEqual(['a']);
  });

  it('cannot resume from before a fence, also after a restart', () => {
    const { cluster, leader, follower } = form();
    const { cursor } = watch(cluster, follower).of();
    write(cluster, leader, { type: 'fence', key: NO_KEY, after: 0, force: true });
    write(cluster, leader, put('a', ''));
    cluster.run(1500);
    restart(cluster, follower);
    cluster.run(1000);
    expect(watch(cluster, follower, cursor).of().end).toMatchObject({ type: 'compacted', reason: 'fenced' });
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

describe('an intent', () => {
  /**
   * Executes a command of two-phase commit, which no client may send, and returns the revision of the intent that it
   * has stored.
   */
  function submit(cluster: MemoryCluster, leader: number, command: Command): Version {
    let revision = 0;
    (cluster.server(leader).node.group(1) as GroupReplica).submit(nodeRequest(1, command), {
      reply: (reply) => {
        const outcome = soleOutcome(reply);
        if (outcome.type === 'verdict') revision = outcome.intents[0]?.revision ?? 0;
      },
    });
    cluster.run(100);
    return revision;
  }

  /** Its home does not exist, so only the test finishes it. */
  function prepare(...operations: TransactionOperation[]): Command {
    return {
      type: 'prepare',
      key: operations[0]?.key ?? NO_KEY,
      checks: [],
      operations,
      home: 2,
      base: 0,
      waits: false,
    };
  }

  const commit = (revision: Version): Command => ({ type: 'finish', key: NO_KEY, commit: [revision], abort: [] });

  it('emits its net changes once committed, at its own revision, on both leader and follower', () => {
    const { cluster, leader, follower } = form();
    write(cluster, leader, atomic(['deleted', 'touched'].map((name) => step.put(name, ''))));
    const first = watch(cluster, leader);
    const steps = [step.put('a', '1'), step.put('a', '2'), step.delete('deleted'), step.delete('absent')];
    const revision = submit(cluster, leader, prepare(...steps, step.touch('touched', ttl(60_000)), step.get('read')));
    write(cluster, leader, put('later', ''));
    cluster.run(1000);
    const resumed = watch(cluster, follower, first.of().cursor);
    expect([first.keys, resumed.keys]).toEqual([[], []]);

    submit(cluster, leader, commit(revision));
    for (const { changes } of [first.of(), resumed.of()]) {
      expect(changes.map(({ type, key }) => `${type} ${text(key)}`)).toEqual(['put a', 'delete deleted', 'put later']);
      expect(changes.slice(0, 2)).toMatchObject([{ revision, value: b('2') }, { revision }]);
    }
  });

  it.each(['restart', 'snapshot'])('delays the start of a watch at a member that loaded it from a %s', (source) => {
    const { cluster, leader, follower } = form({ retainedEntriesMax: 0 });
    if (source === 'snapshot') cluster.isolate(follower);
    const revision = submit(cluster, leader, prepare(step.put('a', '')));
    cluster.run(2000);
    if (source === 'snapshot') cluster.isolate(follower, false);
    else restart(cluster, follower);
    cluster.run(1000);
    const resumed = watch(cluster, follower, revision - 1);

    const stream = connect(cluster, follower).watch(prefix(''), { 1: undefined });
    cluster.run(300);
    expect([stream.of().start, resumed.keys]).toEqual([undefined, []]);
    submit(cluster, leader, commit(revision));
    write(cluster, leader, put('b', ''));
    expect([stream.keys, resumed.keys]).toEqual([['b'], ['a', 'b']]);
  });
});
