/** Log time and expiry in whole nodes, on a manual clock. The cluster has one partition. */
import type { Command, CommandOutcome, ProtocolName, Query, ReplyBody } from '@kvorum/common';
import { encodeCommands, settingsWith } from '@kvorum/common';
import { NEVER } from '@kvorum/common/internal';
import { describe, expect, it, vi } from 'vitest';
import { at, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { grant, GROUP, leased, lock, names, putAll, putWith, renew, ttl } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, historyOf, put } from '@kvorum/test-support/core/values';
import type { GroupView, NodeOptions } from '../../../src/core/index.ts';
import { DiskGuard } from '../../../src/core/features/disk-space/disk-guard.ts';
import { GroupReplica } from '../../../src/core/replication/group-replica.ts';

const PORTS = [1, 2, 3];
/** The most that an expiry may be late without an outage. */
const LATE_MS = 200;
/** What a request and its reply take here, at most. */
const CALL_MS = 50;

class Rig {
  readonly cluster: MemoryCluster;
  readonly #session: number;
  #sequence = 0;

  constructor(options: Partial<NodeOptions> = {}) {
    this.cluster = MemoryCluster.form(3, { partitions: 1, ...options });
    // Leadership settles at the preferred node.
    this.cluster.run(3000);
    const reply = this.cluster.ask(this.leader(), toGroup({ type: 'open-session', group: GROUP }));
    this.#session = reply?.type === 'session' ? reply.session : 0;
  }

  get nowMs(): number {
    return this.cluster.clock.monotonicMs();
  }

  view(port: number): GroupView | undefined {
    return this.cluster.server(port).running?.group(GROUP);
  }

  /** Waits for one. */
  leader(among = [...PORTS, 4]): number {
    const find = (): number | undefined => among.find((port) => this.view(port)?.serves === true);
    this.cluster.until(() => find() !== undefined);
    return find() ?? 0;
  }

  /** Sends the commands at once, and returns the function that waits for their results. */
  send(port: number, ...commands: Command[]): () => readonly CommandOutcome[] {
    const floor = this.#sequence + 1;
    const block = encodeCommands(commands.map((command) => ({ sequence: (this.#sequence += 1), command })));
    const head = { type: 'execute', group: GROUP, session: this.#session, floor, after: 0 } as const;
    const wait = this.cluster.send(port, toGroup({ ...head, commands: block }));
    return () => {
      const reply = wait();
      return reply?.type === 'results' ? reply.results : [];
    };
  }

  run(...commands: Command[]): readonly CommandOutcome[] {
    return this.send(this.leader(), ...commands)();
  }

  query(query: Query): ReplyBody | undefined {
    return this.cluster.ask(this.leader(), toGroup({ type: 'read', group: GROUP, query }));
  }

  expired(port: number, kind: 'key' | 'lease'): number {
    return this.cluster.server(port).metrics.value('expirations_total', { kind }) ?? 0;
  }

  /** Waits until one of the servers has expired this many, and returns the time. */
  whenExpired(kind: 'key' | 'lease', count = 1, ports = PORTS): number {
    this.cluster.until(() => ports.some((port) => this.expired(port, kind) >= count));
    return this.nowMs;
  }

  entriesDuring(ms: number): number {
    const length = (): number => this.view(this.leader())?.log?.logLength ?? 0;
    const before = length();
    this.cluster.run(ms);
    return length() - before;
  }
}

function expectBetween(value: number, min: number, max: number): void {
  expect(value).toBeGreaterThanOrEqual(min);
  expect(value).toBeLessThanOrEqual(max);
}

describe('a leader', () => {
  it('ticks each 10 s for a far deadline, more often as it nears, and never without one', () => {
    const rig = new Rig();
    rig.run(put('plain', ''));
    expect(rig.entriesDuring(11_000)).toBe(0);
    rig.run(putWith('a', ttl(3_600_000)));
    expect(rig.entriesDuring(21_000)).toBe(2);
    expect(rig.query({ type: 'ttl', key: b('a') })).toMatchObject({
      found: { expiresInMs: expect.closeTo(3_579_000, -2.5) as number },
    });
    rig.run(putWith('a', ttl(50_000)));
    expect(rig.entriesDuring(13_000)).toBe(3);
    rig.run(putWith('a', ttl(4500)));
    expect([1700, 200, 1100, 1000, 300].map((ms) => rig.entriesDuring(ms))).toEqual([0, 1, 1, 1, 0]);
    expect(rig.entriesDuring(11_000)).toBe(1);
  });

  it('needs no tick, few heartbeat rounds and few flushes while a lock is renewed', () => {
    const rig = new Rig();
    rig.run(lock('l', 1, { ttlMs: 10_000 }));
    const rounds = vi.spyOn(GroupReplica.prototype, 'onHeartbeatRound');
    const flushes = vi.spyOn(rig.cluster.server(1).stateStorage, 'commit');
    for (let renewals = 0; renewals < 9; renewals += 1) {
      expect(rig.run(renew(1))).toMatchObject([{ leases: [{ parts: [] }] }]);
      expect(rig.entriesDuring(3333)).toBe(0);
    }
    const roundsPerReplica = rounds.mock.calls.length / (2 * PORTS.length);
    rounds.mockRestore();
    // 300 rounds have passed.
    expect(roundsPerReplica).toBeLessThan(100);
    expectBetween(flushes.mock.calls.length, 2, 4);
  });

  it('ticks after a change of members, so that a new member has the time that has passed', () => {
    const rig = new Rig();
    rig.run(putWith('a', ttl(3_600_000)));
    const startMs = rig.nowMs;
    rig.cluster.run(3000);
    rig.cluster.startSpare(4);
    rig.cluster.change(1, { type: 'add', addresses: [at(4)] });
    rig.cluster.change(1, { type: 'drain', nodes: [3] });
    rig.cluster.run(300);
    const query = { type: 'ttl', key: b('a') } as const;
    const read = { type: 'local-read', group: GROUP, query, floor: 0, ageMsMax: undefined, after: undefined } as const;
    const reply = rig.cluster.ask(4, toGroup(read));
    const leftMs = reply?.type === 'ttl' ? reply.found?.expiresInMs : undefined;
    expectBetween(3_600_000 - (leftMs ?? 0), rig.nowMs - startMs - 1000, rig.nowMs - startMs + CALL_MS);
  });

  it('expires on time even if heartbeat rounds are long', () => {
    const rig = new Rig({ settings: settingsWith({ timings: { heartbeatRoundMs: 900, electionTimeoutMs: 900 } }) });
    for (const [place, ttlMs] of [100, 330, 1270].entries()) {
      const startMs = rig.nowMs;
      rig.run(putWith('a', ttl(ttlMs)));
      expectBetween(rig.whenExpired('key', place + 1) - startMs, ttlMs, ttlMs + CALL_MS);
    }
  });

  it('works off a backlog in ticks that grow after a slow start', () => {
    const rig = new Rig({ settings: settingsWith({ limits: { expiriesPerTurnMax: 1000 } }) });
    for (const prefix of ['a', 'b', 'c']) rig.send(rig.leader(), putAll(names(1000, prefix), ttl(500)));
    rig.cluster.run(CALL_MS);
    // The first ticks expire 125 keys each, 16 ms apart.
    expectBetween(rig.entriesDuring(500 + 24 * 16), 4, 24);
    expect(PORTS.map((port) => rig.expired(port, 'key'))).toEqual([3000, 3000, 3000]);
  });
});

describe.each<ProtocolName>(['sequence-paxos', 'raft', 'multi-paxos'])('under %s', (protocol) => {
  it('an election extends a lease by the outage at most, and a TTL not at all', () => {
    const rig = new Rig({ protocol });
    const startMs = rig.nowMs;
    rig.run(grant(1, 4000), putWith('a', ttl(4000)));
    // Just before the next tick, which makes the most of the time since the last entry.
    rig.cluster.run(2500);
    const killedMs = rig.nowMs;
    rig.cluster.kill(rig.leader());
    rig.leader();
    const outageMs = rig.nowMs - killedMs;
    expectBetween(rig.whenExpired('key') - startMs, 4000, 4000 + LATE_MS);
    expectBetween(rig.whenExpired('lease') - startMs, 4000, 4000 + outageMs + LATE_MS);
  });

  it('a deposed leader expires nothing', () => {
    const rig = new Rig({ protocol });
    const deposed = rig.leader();
    rig.run(grant(1, 2000));
    // Its next tick is appended, and never decided.
    rig.cluster.run(950);
    rig.cluster.isolate(deposed);
    const successor = rig.leader(PORTS.filter((port) => port !== deposed));
    for (let renewals = 0; renewals < 4; renewals += 1) {
      expect(rig.send(successor, renew(1))()).toMatchObject([{ leases: [{ parts: [] }] }]);
      rig.cluster.run(500);
    }
    rig.cluster.isolate(deposed, false);
    rig.cluster.run(1000);
    expect(PORTS.map((port) => rig.expired(port, 'lease'))).toEqual([0, 0, 0]);
  });
});

it('a pause of all nodes extends a lease by that pause, although they skipped the rounds before it', () => {
  const rig = new Rig();
  for (let lease = 1; lease <= 3; lease += 1) {
    const startMs = rig.nowMs;
    rig.run(grant(lease, 10_000));
    rig.cluster.run(2000 + 300 * lease);
    rig.cluster.pause(3000);
    expectBetween(rig.whenExpired('lease', lease) - startMs, 13_000, 13_000 + LATE_MS);
  }
});

it('a lease outlives the loss of the majority, and a TTL does not, even if writes are refused meanwhile', () => {
  const rig = new Rig();
  const leader = rig.leader();
  const followers = PORTS.filter((port) => port !== leader);
  rig.run(grant(1, 2000), putWith('a', ttl(4000)));
  rig.cluster.kill(...followers);
  for (let attempts = 0; attempts < 10; attempts += 1) {
    rig.cluster.run(500);
    rig.send(leader, put('b', ''));
  }
  for (const port of followers) rig.cluster.start(port);
  const healedMs = rig.nowMs;
  expect(rig.whenExpired('key') - healedMs).toBeLessThan(1000);
  expect(rig.run(renew(1))).toMatchObject([{ leases: [{ parts: [] }] }]);
});

it('after a restart of all nodes, a TTL has counted the downtime, and a lease resumes from the last tick', () => {
  const rig = new Rig();
  rig.run(lock('l', 1, { ttlMs: 5000 }), putWith('a', ttl(5000)));
  rig.cluster.run(3900);
  rig.cluster.kill(...PORTS);
  rig.cluster.run(60_000);
  for (const port of PORTS) rig.cluster.start(port);
  const restartedMs = rig.nowMs;
  expectBetween(rig.whenExpired('key') - restartedMs, 0, 500);
  expectBetween(rig.whenExpired('lease') - restartedMs, 1100, 3000);
});

it('timers, leases and locks move to another node in a snapshot', () => {
  const limits = { sharesPerGroupMax: 1, retainedEntriesMax: 1 };
  const rig = new Rig({ settings: settingsWith({ limits }) });
  const startMs = rig.nowMs;
  rig.run(lock('l', 1, { ttlMs: 20_000 }), lock('l', 2, { ttlMs: 60_000 }), putWith('leased', leased(1)));
  rig.run(putAll(names(1000), ttl(20_000)));
  rig.cluster.run(3000);
  rig.cluster.startSpare(4);
  rig.cluster.change(1, { type: 'add', addresses: [at(4)] });
  rig.cluster.change(1, { type: 'drain', nodes: [3] });
  expect(rig.cluster.server(4).metrics.value('snapshot_transfers_total', { result: 'installed' })).toBeGreaterThan(0);
  expectBetween(rig.whenExpired('key', 1000, [4]) - startMs, 20_000, 21_000);
  rig.whenExpired('lease', 1, [4]);
  expect(rig.query({ type: 'lock-state', key: b('l'), token: 0 })).toMatchObject({
    holders: [{ value: b('of 2') }],
    waiting: 0,
  });
  // A group is flushed after a whole interval without entries.
  rig.cluster.run(2200);
  const [first, moved] = [1, 4].map((port) => rig.cluster.server(port).stateStorage.dump(GROUP));
  expect(moved).toEqual(first);
});

it('records the history of an idle group again once its disks have space', () => {
  const rig = new Rig();
  const isRecording = (): boolean => {
    const reply = rig.query(historyOf('', undefined, { isDetailed: true }));
    return reply?.type === 'history' && reply.reach?.sinceMs !== NEVER;
  };
  const full = vi.spyOn(DiskGuard.prototype, 'spareForHistory').mockReturnValue(0);
  rig.run(put('k', 'v'));
  const whileFull = [rig.entriesDuring(1000), isRecording()];
  full.mockRestore();
  expect([whileFull, [rig.entriesDuring(1000), isRecording()]]).toEqual([
    [0, false],
    [1, true],
  ]);
});
