/** The rules of barrier.ts, pins.ts and write-pause.ts in src/core/features/snapshots. */
import { hasNoInstant } from '@kvorum/client/core/internal';
import type { Command, Expiry, GroupId, TransactionOperation } from '@kvorum/common';
import { decodeCommands, defaultSettings, defaultTimings, encodeRequests, settingsWith } from '@kvorum/common';
import { FakeConnection, ManualClock } from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import {
  ANONYMOUS,
  Caller,
  create,
  formSecured,
  get,
  manage,
  toGroup,
  token,
} from '@kvorum/test-support/core/secured-cluster';
import { grant, leaseId, link, renew } from '@kvorum/test-support/core/rig';
import { b, text } from '@kvorum/test-support/core/values';
import type { PeerMessage } from '../../../../src/core/index.ts';
import { ReadScheduler } from '../../../../src/core/scheduling/read-scheduler.ts';
import { PinReads } from '../../../../src/core/features/snapshots/pin-reads.ts';
import { errorOf, isStep, SnapshotRig } from './snapshot-rig.ts';

const { snapshotPauseMsMin, snapshotPauseMsMax } = defaultTimings;
const NO_EXPIRY: Expiry = { type: 'none' };
const SNAPSHOT = { type: 'snapshot' } as const;

function filled(...args: ConstructorParameters<typeof SnapshotRig>): SnapshotRig {
  const rig = new SnapshotRig(...args);
  for (const group of [1, 2]) rig.put(group, 'old').wait();
  return rig;
}

function putStep(rig: SnapshotRig, group: GroupId): TransactionOperation {
  return { type: 'put', key: rig.key(group), value: b('new'), expiry: NO_EXPIRY };
}

/** A key of group 2 that follows the one that is there. */
function laterKey(rig: SnapshotRig, prefix = '~'): Uint8Array {
  return Array.from({ length: 50 }, (_, n) => b(`${prefix}${n}`)).find((key) => rig.groupOf(key) === 2) ?? b('');
}

/** Whether the message lets a participant learn the fate of an intent. */
function isOutcome(message: PeerMessage): boolean {
  if (message.type !== 'forward' || message.request.type !== 'execute') return false;
  return decodeCommands(message.request.commands).some(({ command }) => ['finish', 'resolve'].includes(command.type));
}

/** One attempt, without the retries of a client. */
function attempt(rig: SnapshotRig, port = rig.bystander): () => string {
  const reply = new Caller(rig.cluster, port, ANONYMOUS).send(SNAPSHOT, 64);
  return () => {
    const body = reply();
    return body.type === 'refused' ? `${body.code}: ${body.message}` : body.type;
  };
}

describe('a snapshot', () => {
  it('includes unflushed writes without a flush, and is unchanged by later writes and flushes', () => {
    const rig = filled();
    rig.cluster.run(2000);
    rig.put(2, 'unflushed').wait();
    const { stateStorage } = rig.cluster.server(rig.leaderOf(2));
    const stored = stateStorage.dump(2);
    const snapshot = rig.open().wait();
    expect(stateStorage.dump(2)).toEqual(stored);
    rig.submit({ type: 'delete', key: rig.key(1) }).wait();
    rig.put(2, 'new').wait();
    rig.cluster.run(2000);
    expect(rig.values(snapshot)).toBe('old unflushed');
    expect(rig.start(snapshot.get(rig.key(1))).wait().found?.value).toEqual(b('old'));
    expect(rig.values(rig.open().wait())).toBe('- new');
  });

  it('includes the changes that are being flushed', () => {
    const rig = filled();
    rig.cluster.server(rig.leaderOf(2)).stateStorage.commits.later = () => undefined;
    rig.cluster.run(2000);
    expect(rig.values(rig.open().wait())).toBe('old old');
  });

  it('writes nothing, so it is taken on a full disk', () => {
    const rig = filled();
    rig.cluster.run(2000);
    const writes: unknown[] = [];
    for (const id of rig.cluster.ids)
      for (const commits of rig.cluster.server(id).commits) commits.later = (write) => void writes.push(write);
    expect([rig.values(rig.open().wait()), writes]).toEqual(['old old', []]);
  });

  it('lets other work run between two of its reads', () => {
    const clock = new ManualClock();
    let nowMs = 0;
    const readScheduler = new ReadScheduler(
      { defer: (slice) => clock.defer(slice), monotonicMs: () => nowMs },
      {},
      defaultSettings,
    );
    const reads = new PinReads({ self: 1, readScheduler, settings: defaultSettings });
    const events: string[] = [];
    const page = {
      type: 'page',
      entries: [],
      count: 0,
      next: undefined,
      served: { node: 1, ballot: 1, revision: 1 },
    } as const;
    for (const name of ['first', 'second'])
      reads.add({ type: 'scan' }, () => ((nowMs += 2), page), { reply: () => void events.push(name) });
    clock.defer(() => void events.push('write'));
    clock.settle();
    expect(events).toEqual(['first', 'write', 'second']);
  });

  it('survives a leader change, and the move of its groups to other nodes', () => {
    const rig = filled(5);
    const snapshot = rig.open().wait();
    const leader = rig.leaderOf(2);
    rig.cluster.isolate(leader);
    rig.put(2, 'new').wait();
    rig.cluster.isolate(leader, false);
    rig.cluster.run(4000);
    const before = rig.cluster.layout.groups.map(({ members }) => members);
    rig.cluster.change(1, { type: 'replication', factor: 1 });
    expect(rig.cluster.layout.groups.map(({ members }) => members)).not.toEqual(before);
    expect(rig.values(snapshot)).toBe('old old');
    expect(rig.values(rig.open().wait())).toBe('old new');
  });

  it("is readable only within the token's prefixes and on the connection that opened it", () => {
    const cluster = formSecured();
    manage(cluster, 1, create('app', 'reader', { prefixes: [b('app/')] }), create('watcher', 'monitor'));
    const caller = new Caller(cluster, 1, token('app'));
    const opened = caller.send(SNAPSHOT, 64)();
    const read = (key: string) =>
      toGroup({ type: 'read', group: 1, query: get(key), snapshot: 'id' in opened ? opened.id : 0 });
    expect([caller.outcome(read('app/a')), caller.outcome(read('other'))]).toEqual(['value', 'forbidden']);
    expect(new Caller(cluster, 1, token('app')).outcome(read('app/a'))).toBe('snapshot-expired');
    expect(new Caller(cluster, 1, token('watcher')).outcome(SNAPSHOT)).toBe('forbidden');
  });
});

describe('the barrier', () => {
  it('leaves a pending write out of the snapshot, and the write completes afterwards', () => {
    const rig = filled();
    const leader = rig.leaderOf(2);
    rig.hold = (message) => isStep(message, 'pause');
    const opening = rig.open();
    rig.cluster.until(() => rig.held.length === 1);
    const pause = rig.held.splice(0);
    rig.hold = (message, _from, to) => message.type === 'replica' && to === leader;
    const write = rig.put(2, 'proposed');
    rig.cluster.run(10);
    rig.deliver(pause);
    rig.cluster.run(20);
    rig.deliverHeld();
    expect(rig.values(opening.wait())).toBe('old old');
    write.wait();
  });

  it('pins a leader only after it has applied what it has decided', () => {
    const rig = filled();
    const { node, logStorage } = rig.cluster.server(rig.leaderOf(2));
    rig.hold = (message) => isStep(message, 'pause') || isStep(message, 'announce');
    const opening = rig.open();
    rig.cluster.until(() => rig.held.some(({ message }) => isStep(message, 'pause')));
    logStorage.commits.later = (finish) => void rig.cluster.clock.setTimer(60, finish);
    rig.put(2, 'decided');
    rig.cluster.until(() => node.group(2)!.log!.decidedIndex > node.group(2)!.applied.index);
    rig.deliverHeld();
    expect(rig.values(opening.wait())).toBe('old decided');
  });

  it('pauses nobody if its coordinator cannot reach a leader, and the client asks another node', () => {
    const rig = filled();
    const coordinator = rig.leaderOf(1);
    rig.cluster.cut(coordinator, rig.leaderOf(2));
    rig.cluster.run(1000);
    expect(attempt(rig, coordinator)()).toMatch(/^unavailable: .*cannot reach/);
    expect(rig.cluster.server(coordinator).metrics.quantile('snapshot_pause_seconds', 1)).toBe(0);
    expect(rig.values(rig.open().wait())).toBe('old old');
  });

  it('holds writes back until all leaders have pinned', () => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'pause');
    const opening = rig.open();
    rig.cluster.until(() => rig.held.length === 1);
    const write = rig.put(1, 'new');
    rig.deliverHeld();
    expect(rig.values(opening.wait())).toBe('old old');
    write.wait();
  });

  it('discards a pin whose leader has decided more before the others were pinned', () => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'pause');
    const opening = rig.open();
    rig.cluster.until(() => rig.held.length === 1);
    rig.put(1, 'first').wait();
    rig.put(2, 'second').wait();
    rig.deliverHeld();
    expect(rig.values(opening.wait())).toBe('first second');
  });

  it('succeeds over slow links while nothing is written', () => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'pause');
    const outcome = attempt(rig);
    rig.cluster.run(4 * snapshotPauseMsMin);
    rig.deliverHeld();
    expect(outcome()).toBe('snapshot');
  });

  it('discards the pin of a leader that was deposed without knowing it', () => {
    const rig = filled();
    const deposed = rig.leaderOf(2);
    rig.hold = (message) => isStep(message, 'confirm');
    const outcome = attempt(rig);
    rig.cluster.until(() => rig.held.length === 2);
    const confirms = rig.held.splice(0);
    rig.hold = (message, from, to) => message.type !== 'pin' && (from === deposed || to === deposed);
    rig.cluster.until(() =>
      rig.cluster.ids.some((id) => id !== deposed && rig.cluster.server(id).node.group(2)?.serves),
    );
    rig.deliver(confirms);
    expect(outcome()).toMatch(/^unavailable: .*could not confirm that it leads group 2/);
  });

  // In both cases another leader may have decided entries meanwhile, which the pin lacks.
  it.each(['ballot', 'configuration'])('discards a pin whose leader is confirmed in a later %s', (later) => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'confirm');
    const outcome = attempt(rig);
    rig.cluster.until(() => rig.held.length === 2);
    const node = rig.leaderOf(2);
    const replica = rig.cluster.server(node).node.group(2)!;
    const log = replica.log!;
    vi.spyOn(replica, 'submit').mockImplementationOnce((_request, waiter) => {
      const ballot = replica.term.number + (later === 'ballot' ? 1 : 0);
      if (later === 'configuration')
        vi.spyOn(log, 'configuration', 'get').mockReturnValueOnce({ ...log.configuration!, startIndex: log.logLength });
      waiter.reply({ type: 'revision', served: { node, ballot, revision: replica.applied!.revision } });
    });
    rig.deliverHeld();
    expect(outcome()).toMatch(/^unavailable: .*could not confirm that it leads group 2/);
  });

  it('lets the writers go on if the coordinator dies', () => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'pinned');
    attempt(rig);
    rig.cluster.until(() => rig.held.length === 2);
    rig.cluster.kill(rig.bystander);
    const write = rig.put(2, 'new');
    // The pause began one step ago, and the write needs no commit after it.
    rig.cluster.run(snapshotPauseMsMin - 20);
    expect(write.isDone).toBe(false);
    rig.cluster.run(40);
    expect(write.isDone).toBe(true);
    expect(rig.cluster.server(rig.leaderOf(2)).metrics.quantile('snapshot_pause_seconds', 0.5)).toBeGreaterThan(0.05);
    rig.cluster.until(() => rig.openViews === 0);
  });

  it('pauses longer after a pause that was too short, but never beyond its limit', () => {
    const rig = filled();
    // On a network this fast, the first pause is the shortest one.
    rig.cluster.setDelay(5);
    rig.cluster.run(3000);
    /** Returns how long a write waited behind a barrier that never got its `confirm`. */
    const stall = (): number => {
      rig.hold = (message) => isStep(message, 'confirm');
      const outcome = attempt(rig);
      rig.cluster.until(() => rig.held.length === 2);
      const startMs = rig.cluster.clock.monotonicMs();
      rig.put(2, 'new').wait();
      const waitedMs = rig.cluster.clock.monotonicMs() - startMs;
      rig.deliverHeld();
      expect(outcome()).toMatch(/^conflict/);
      rig.cluster.run(5 * snapshotPauseMsMax);
      return waitedMs;
    };
    const expected = [snapshotPauseMsMin, 4 * snapshotPauseMsMin, snapshotPauseMsMax, snapshotPauseMsMax];
    expect(expected.map(stall)).toEqual(expected.map((ms) => expect.closeTo(ms, -2)));
  });

  it('is refused as busy right after a pause, even from another coordinator', () => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'confirm');
    attempt(rig);
    rig.cluster.until(() => rig.held.length === 2);
    rig.cluster.run(snapshotPauseMsMin);
    rig.hold = undefined;
    expect(attempt(rig, rig.leaderOf(2))()).toMatch(/^busy: .*has just paused/);
  });

  it('serves concurrent requests together, beside writers', () => {
    const rig = filled();
    const openings = Array.from({ length: 100 }, () => rig.open());
    rig.put(1, 'new').wait();
    for (const opening of openings) opening.wait();
    expect(rig.openViews).toBeLessThanOrEqual(2 * 2);
  });

  it('pauses nobody while a group has no leader', () => {
    const rig = filled();
    const survivor = rig.leaderOf(1);
    rig.cluster.kill(rig.leaderOf(2), rig.bystander);
    rig.cluster.run(1000);
    const error = errorOf(rig.open());
    expect([error?.code, hasNoInstant(error)]).toEqual(['unavailable', false]);
    expect(rig.cluster.server(survivor).metrics.quantile('snapshot_pause_seconds', 1)).toBe(0);
  });

  it('ignores the pin of a duplicated request', () => {
    const rig = filled();
    const seen: SnapshotRig['held'] = [];
    rig.hold = (message, from, to) => message.type === 'pin' && seen.push({ message, from, to }) < 0;
    const snapshot = rig.open().wait();
    rig.put(2, 'new').wait();
    rig.cluster.run(1000);
    rig.hold = undefined;
    rig.deliver(seen);
    rig.cluster.run(1000);
    expect([rig.values(snapshot), rig.openViews]).toEqual(['old old', 2]);
  });
});

describe('a renewal during a pause', () => {
  /** Pauses the leaders for 500 ms, when a lease of one second in group 1 is about `ageMs` old. */
  function paused(ageMs = 0) {
    const rig = filled(3, { settings: settingsWith({ timings: { snapshotPauseMsMin: snapshotPauseMsMax } }) });
    const send = (command: Command) => {
      const done = vi.fn();
      rig.core.submit(command, 5000, done, undefined, { group: 1, splits: 0 });
      return () => done.mock.calls[0]?.[0].result;
    };
    send(grant(1));
    rig.cluster.run(50 + ageMs);
    rig.hold = (message) => isStep(message, 'confirm');
    const outcome = attempt(rig);
    rig.cluster.until(() => rig.held.length === 2);
    return { rig, send, outcome };
  }

  it('is answered while a write of the same turn waits, and the snapshot succeeds', () => {
    const { rig, send, outcome } = paused();
    const write = send({ type: 'put', key: rig.key(1), value: b('new') });
    const renewal = send(renew(1));
    rig.cluster.run(50);
    expect([write(), renewal()]).toMatchObject([undefined, { leases: [{ parts: [] }] }]);
    rig.deliverHeld();
    expect(outcome()).toBe('snapshot');
    expect(write()).toMatchObject({ type: 'written' });
  });

  it('is not answered before a quorum has it on disk', () => {
    const { rig, send } = paused();
    for (const node of [rig.leaderOf(1), rig.bystander])
      rig.cluster.server(node).logStorage.commits.later = (finish) => void rig.cluster.clock.setTimer(100, finish);
    const renewal = send(renew(1));
    rig.cluster.run(90);
    expect(renewal()).toBeUndefined();
    rig.cluster.run(150);
    expect(renewal()).toMatchObject({ type: 'renewed' });
  });

  it('stays in effect under the next leader if the one that answered dies', () => {
    const { rig, send } = paused(400);
    const deadlineAt = (node: number) =>
      rig.cluster.server(node).node.group(1)!.applied.coordination!.leases.get(leaseId(1))!.deadlineMs;
    const renewal = send(renew(1));
    rig.cluster.until(() => renewal() !== undefined);
    const unrenewedMs = deadlineAt(rig.leaderOf(1));
    rig.cluster.kill(rig.leaderOf(1));
    rig.put(1, 'new').wait();
    expect(deadlineAt(rig.leaderOf(1))).toBeGreaterThan(unrenewedMs + 400);
  });

  it('ends the pause in time if its result depends on a held command', () => {
    const { rig, send, outcome } = paused(600);
    send(link(1, 2));
    const renewal = send(renew(1));
    rig.cluster.run(150);
    expect(renewal()).toMatchObject({ leases: [{ parts: [{ group: 2 }] }] });
    rig.deliverHeld();
    expect(outcome()).toMatch(/^conflict: .*to renew a lease/);
  });
});

describe('an intent', () => {
  it('counts as committed if its home group has the commit record', () => {
    const rig = filled();
    rig.hold = isOutcome;
    rig
      .transact(putStep(rig, 1), { ...putStep(rig, 2), key: laterKey(rig) }, { type: 'delete', key: rig.key(2) })
      .wait();
    expect(rig.values(rig.open().wait())).toBe('new new');
  });

  it('keeps the value of a key whose TTL it changes', () => {
    const rig = filled();
    rig.hold = isOutcome;
    rig.transact(putStep(rig, 1), { type: 'touch', key: rig.key(2), expiry: { type: 'ttl', ttlMs: 60_000 } }).wait();
    const [entry] = rig.entries(rig.open().wait(), 2);
    expect([text(entry?.value ?? b('')), Math.round((entry?.expiresInMs ?? 0) / 10_000)]).toEqual(['old', 6]);
  });

  it('counts as aborted without a commit record, and does not delay the barrier', () => {
    const rig = filled();
    rig.hold = (message) => message.type === 'forwarded' && message.reply.type === 'results';
    const transaction = rig.transact(putStep(rig, 1), putStep(rig, 2));
    rig.cluster.until(() => rig.held.length === 1);
    const snapshot = rig.open().wait();
    rig.deliverHeld();
    transaction.wait();
    expect(rig.values(snapshot)).toBe('old old');
  });

  it('delays the export of its group, which must have every acknowledged transaction', () => {
    const rig = filled();
    // The read that begins an export waits for the intents on the first keys anyway.
    rig.submit({ type: 'put', key: laterKey(rig), value: b('old') }).wait();
    const key = laterKey(rig, '~~');
    rig.hold = isOutcome;
    rig.transact(putStep(rig, 1), { ...putStep(rig, 2), key }).wait();
    const page = new Caller(rig.cluster, rig.leaderOf(2), ANONYMOUS).send({ type: 'export', group: 2 }, 1 << 20);
    rig.cluster.run(150);
    rig.deliverHeld();
    expect(page()).toMatchObject({ entries: [{ value: b('old') }, { value: b('old') }, { key, value: b('new') }] });
  });
});

describe('an open snapshot', () => {
  const settings = settingsWith({
    timings: { exportIdleRoundsMax: 20, snapshotLifetimeMsMax: 30_000 },
    limits: { clusterSnapshotsMax: 2 },
  });
  const readError = (rig: SnapshotRig, snapshot: Parameters<SnapshotRig['values']>[0]) =>
    errorOf(rig.start(snapshot.get(rig.key(2))));

  it('ends when it is released or its connection closes', () => {
    const rig = filled();
    const other = rig.connect();
    rig.open(other).wait();
    rig.open().wait().release();
    rig.cluster.run(30);
    expect(rig.openViews).toBe(2);
    other.close();
    rig.cluster.run(30);
    expect(rig.openViews).toBe(0);
  });

  it('expires when the client stops reading', () => {
    const rig = filled(3, { settings });
    const snapshot = rig.open().wait();
    rig.cluster.run(2500);
    expect(rig.openViews).toBe(0);
    expect(readError(rig, snapshot)).toMatchObject({ code: 'snapshot-expired', retryable: true });
    expect(readError(rig, snapshot)?.message).toMatch(/stopped reading; start the read again/);
  });

  it('is extended by keepAlive, but not beyond its maximum lifetime', () => {
    const rig = filled(3, { settings });
    const snapshot = rig.open().wait();
    const idle = (seconds: number): void => {
      for (let left = seconds; left > 0; left -= 1) {
        snapshot.keepAlive();
        rig.cluster.run(1000);
      }
    };
    idle(25);
    expect(rig.values(snapshot)).toBe('old old');
    idle(6);
    expect(readError(rig, snapshot)?.message).toMatch(/maximum lifetime/);
  });

  it.each([1, 2])('expires when the leader of group %i restarts', (group) => {
    const rig = filled();
    const port = rig.leaderOf(group);
    const snapshot = rig.open().wait();
    rig.cluster.kill(port);
    rig.cluster.start(port);
    expect(readError(rig, snapshot)?.code).toBe('snapshot-expired');
    expect(rig.values(rig.open().wait())).toBe('old old');
  });

  it('expires when a node with one of its pins has stopped', () => {
    const rig = filled();
    const snapshot = rig.open().wait();
    rig.cluster.kill(rig.leaderOf(2));
    expect(errorOf(rig.start(snapshot.get(rig.key(2))))?.message).toMatch(/expired because n\d has stopped/);
  });

  describe.each([
    ['the coordinator', 1],
    ['a node with a pin', 2],
  ])('when %s falls silent', (_, group) => {
    it('expires before a read reaches its default timeout', () => {
      const rig = filled();
      const snapshot = rig.open().wait();
      rig.unplug(rig.leaderOf(group));
      expect(readError(rig, snapshot)?.code).toBe('snapshot-expired');
      expect(rig.values(rig.open().wait())).toBe('old old');
    });

    it('survives two seconds of silence', () => {
      const rig = filled();
      const node = rig.leaderOf(group);
      const snapshot = rig.open().wait();
      rig.unplug(node);
      const read = rig.start(snapshot.get(rig.key(2)));
      rig.cluster.run(2000);
      expect(read.isDone).toBe(false);
      rig.plugIn(node);
      expect(read.wait().found?.value).toEqual(b('old'));
    });
  });

  it('is released at the other nodes when its coordinator restarts', () => {
    const rig = filled();
    const coordinator = rig.leaderOf(1);
    const { stateStorage } = rig.cluster.server(rig.leaderOf(2));
    rig.open().wait();
    rig.cluster.kill(coordinator);
    expect(stateStorage.openViews).toBe(1);
    rig.cluster.start(coordinator);
    rig.cluster.run(2000);
    expect(stateStorage.openViews).toBe(0);
  });

  it('counts against the limit of snapshots until it is released', () => {
    const rig = filled(3, { settings });
    const [first] = [rig.open().wait(), rig.open().wait()];
    expect(errorOf(rig.open(rig.core, 700))).toMatchObject({ code: 'busy', outcome: 'not-applied' });
    first.release();
    expect(errorOf(rig.open())).toBeUndefined();
  });
});

describe('a resumable snapshot', () => {
  const resumable = (id?: number) =>
    ({ type: 'snapshot', resumable: { mayPauseLong: false, resumes: id && { coordinator: 1, id } } }) as const;

  function openAndDisconnect(rig: SnapshotRig): void {
    const { cluster } = rig;
    const { node } = cluster.server(rig.leaderOf(1));
    const link = node.openClient(new FakeConnection());
    node.onClientFrame(link, encodeRequests([{ id: 1, body: resumable(), credit: 64 }]));
    cluster.run(500);
    node.onClientClose(link);
  }

  it('is resumed only with the token that opened it', () => {
    const cluster = formSecured();
    manage(cluster, 1, create('owner', 'reader'), create('other', 'reader'));
    const ask = (name: string, id?: number) => new Caller(cluster, 1, token(name)).send(resumable(id), 64)();
    const { id } = ask('owner');
    expect(ask('other', id)).toMatchObject({ code: 'snapshot-expired' });
    expect(ask('owner', id)).toEqual({ type: 'snapshot', id });
  });

  it('expires a minute after its connection was lost', () => {
    const rig = filled();
    openAndDisconnect(rig);
    rig.cluster.run(55_000);
    expect(rig.openViews).toBe(2);
    rig.cluster.run(10_000);
    expect(rig.openViews).toBe(0);
  });

  it('without a connection yields to a new snapshot at the limit', () => {
    const rig = filled(3, { settings: settingsWith({ limits: { clusterSnapshotsMax: 1 } }) });
    openAndDisconnect(rig);
    expect([rig.values(rig.open().wait()), rig.openViews]).toEqual(['old old', 2]);
  });
});

describe('opening a snapshot fails', () => {
  it('with unsupported under a lab protocol', () => {
    const error = errorOf(new SnapshotRig(3, { protocol: 'raft' }).open());
    expect([error?.code, hasNoInstant(error)]).toEqual(['unsupported', true]);
  });

  it('with conflict if the pause requests do not arrive in time', () => {
    const rig = filled();
    rig.hold = (message) => isStep(message, 'pause');
    const error = errorOf(rig.open());
    expect([error?.code, hasNoInstant(error)]).toEqual(['conflict', true]);
  });
});
