import type { CommandResult } from '@kvorum/common';
import { defaultLimits, defaultSettings, defaultTimings, MetricsRegistry, Reader, settingsWith } from '@kvorum/common';
import { MemoryStateStorage } from '@kvorum/testing';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { runsOf } from '@kvorum/test-support/sample';
import { Sessions } from '../../../src/core/state/sessions.ts';

const written = (version: number): CommandResult => ({ type: 'written', version });

/** The stored records of one group's sessions. */
class Disk {
  readonly #place = { group: 1, storage: new MemoryStateStorage() };

  /** By the id of the session. */
  get records(): Map<number, Uint8Array | undefined> {
    return new Map(this.#place.storage.dump(1).map(({ key, value }) => [idOf(key), value]));
  }

  /** Returns what it wrote. */
  flush(sessions: Sessions): { id: number; isRemoved: boolean }[] {
    const { records } = sessions.startFlush();
    this.#place.storage.write(1, records);
    return Array.from(records, ({ key, isRemoved }) => ({ id: idOf(key), isRemoved }));
  }

  load(settings = defaultSettings, metrics = new MetricsRegistry()): Sessions {
    return new Sessions(settings, metrics, this.#place);
  }
}

const idOf = (key: Uint8Array): number => new Reader(key, 1).f64();

/** A replica's sessions, with the revisions and records that surround them. */
class Replica {
  readonly metrics = new MetricsRegistry();
  sessions = new Sessions(defaultSettings, this.metrics);
  revision = 0;
  timeMs = 1000;
  readonly disk = new Disk();

  open(): number {
    this.revision += 1;
    this.sessions.open(this.revision, this.timeMs);
    return this.revision;
  }

  /** What becomes of the command; `executed` when it ran. */
  call(session: number, sequence: number, floor = 0, result?: CommandResult): string | CommandResult {
    this.revision += 1;
    const admission = this.sessions.admit(session, sequence, floor, this.revision, this.timeMs);
    if (admission.type === 'done') return admission.result;
    if (admission.type !== 'execute') return admission.type;
    this.sessions.remember(session, sequence, result ?? written(this.revision));
    return 'executed';
  }

  flush(): ReturnType<Disk['flush']> {
    return this.disk.flush(this.sessions);
  }

  /** As after a restart: the sessions from their records, in the order of the storage. */
  reload(): void {
    this.flush();
    this.sessions = this.disk.load(defaultSettings, this.metrics);
  }
}

describe('a session', () => {
  it('executes a command once and gives a retry the stored reply', () => {
    const replica = new Replica();
    const session = replica.open();
    expect(replica.call(session, 1, 0, written(77))).toBe('executed');
    expect(replica.call(session, 1)).toEqual(written(77));
    expect(replica.call(session, 2)).toBe('executed');
    expect(replica.call(session, 1)).toEqual(written(77));
    replica.reload();
    expect(replica.call(session, 1)).toEqual(written(77));
  });

  it('executes the command at its floor even if its stored replies exceed their limit', () => {
    const replica = new Replica();
    const session = replica.open();
    const value = new Uint8Array(defaultLimits.replyBytesPerSessionMax);
    const large: CommandResult = { type: 'mismatch', version: 1, value };
    expect(replica.call(session, 2, 1, large)).toBe('executed');
    expect(replica.call(session, 3, 1)).toBe('beyond-window');
    expect(replica.call(session, 1, 1)).toBe('executed');
    expect(replica.call(session, 3, 3)).toBe('executed');
  });

  it('that was never opened counts as expired', () => {
    const replica = new Replica();
    expect(replica.call(1, 1)).toBe('expired');
    const session = replica.open();
    expect(replica.call(session + 1, 1)).toBe('expired');
  });

  it('expires after the idle timeout in lease time, and stays expired after a reload', () => {
    const replica = new Replica();
    const idle = replica.open();
    const busy = replica.open();
    replica.timeMs += defaultTimings.sessionIdleMs;
    replica.call(busy, 1);
    replica.sessions.expire({ leaseMs: replica.timeMs });
    expect(replica.sessions.size).toBe(2);
    replica.sessions.expire({ leaseMs: replica.timeMs + 1 });
    expect(replica.metrics.value('sessions_expired_total')).toBe(1);
    expect(replica.call(idle, 1)).toBe('expired');
    expect(replica.call(busy, 1)).toEqual(written(4 - 1));
    replica.reload();
    expect(replica.call(idle, 1)).toBe('expired');
    expect(replica.sessions.size).toBe(1);
  });

  it('answers stale to a sequence number below its floor, also after a reload', () => {
    expectMark('session-stale');
    const replica = new Replica();
    const session = replica.open();
    for (const sequence of [1, 2, 3]) replica.call(session, sequence);
    expect(replica.call(session, 3, 3)).toEqual(written(4));
    expect(replica.call(session, 2, 3)).toBe('stale');
    expect(replica.call(session, 2, 0)).toBe('stale');
    replica.reload();
    expect(replica.call(session, 2, 0)).toBe('stale');
    expect(replica.call(session, 3, 0)).toEqual(written(4));
  });

  it('takes sequences in any order within the window above its floor', () => {
    const replica = new Replica();
    const session = replica.open();
    expect(replica.call(session, defaultLimits.sessionWindowMax - 1)).toBe('executed');
    expect(replica.call(session, defaultLimits.sessionWindowMax)).toBe('beyond-window');
    expect(replica.call(session, 5)).toBe('executed');
    expect(replica.call(session, defaultLimits.sessionWindowMax, 1)).toBe('executed');
    expect(replica.call(session, defaultLimits.sessionWindowMax + 1, 1)).toBe('beyond-window');
  });

  it("copies a reply's value, so that the frame it came from can be freed", () => {
    const replica = new Replica();
    const session = replica.open();
    const frame = new Uint8Array(1000).fill(1);
    replica.call(session, 1, 0, { type: 'mismatch', version: 5, value: frame.subarray(10, 12) });
    frame.fill(2);
    const stored = replica.call(session, 1);
    expect(stored).toEqual({ type: 'mismatch', version: 5, value: Uint8Array.of(1, 1) });
    const value = typeof stored === 'object' && stored.type === 'mismatch' ? stored.value : undefined;
    expect(value?.buffer.byteLength).toBe(2);
  });
});

/** As many replies as the limit allows, in values of a legal size: one of each session. */
const many = Math.floor(defaultLimits.sessionReplyBytesMax / (defaultLimits.valueBytesMax + 32));
const large: CommandResult = { type: 'mismatch', version: 1, value: new Uint8Array(defaultLimits.valueBytesMax) };

/** The sessions that are left, by asking for each. */
function survivors(replica: Replica, ids: readonly number[]): number[] {
  const copy = replica.disk.load();
  return ids.filter((id) => copy.admit(id, 1, 0, 1e9, replica.timeMs).type !== 'expired');
}

describe('the session limits', () => {
  it.each([false, true])('evict the least recently used sessions (after a reload: %s)', (reloaded) => {
    const replica = new Replica();
    const ids = Array.from({ length: defaultLimits.sessionsPerGroupMax }, () => replica.open());
    const [first, second, third] = ids as [number, number, number];
    replica.call(first, 1);
    replica.call(third, 1);
    if (reloaded) replica.reload();
    const newer = [replica.open(), replica.open()];
    replica.flush();
    expect(replica.sessions.size).toBe(defaultLimits.sessionsPerGroupMax);
    expect(replica.metrics.value('sessions_evicted_total')).toBe(2);
    const left = new Set(survivors(replica, [...ids, ...newer]));
    expect([...ids, ...newer].filter((id) => !left.has(id))).toEqual([second, ids[3]]);
  });

  it('evict the same sessions on a replica that restarts as on one that does not', () => {
    const run = (reloadEvery: number): { state: [number, string][]; replies: unknown[] } => {
      const replica = new Replica();
      const ids = Array.from({ length: 40 }, () => replica.open());
      const replies: unknown[] = [];
      // Mismatches of a quarter of the limit each, so that eviction never stops.
      const value = new Uint8Array(defaultLimits.sessionReplyBytesMax / 8);
      for (let step = 1; step < 120; step += 1) {
        const session = ids[(step * 7) % 40] as number;
        const result: CommandResult = step % 3 === 0 ? { type: 'mismatch', version: 1, value } : written(step);
        replies.push(typeof replica.call(session, step, 0, result));
        if (step % reloadEvery === 0) replica.reload();
      }
      replica.flush();
      const state = [...replica.disk.records].sort(([a], [b]) => a - b);
      return { state: state.map(([id, record]) => [id, Buffer.from(record).toString('base64').slice(0, 60)]), replies };
    };
    const straight = run(1000);
    expect(run(10)).toEqual(straight);
    expect(straight.state.length).toBeLessThan(40);
  });

  it.each([false, true])('bound the reply bytes of all sessions together (after a reload: %s)', (reloaded) => {
    const replica = new Replica();
    const ids = Array.from({ length: many + 3 }, () => replica.open());
    for (const id of ids.slice(0, many)) expect(replica.call(id, 1, 0, large)).toBe('executed');
    if (reloaded) replica.reload();
    expect(replica.sessions.size).toBe(many + 3);
    const [first, second] = ids as [number, number];
    const [small, last, oneMore] = ids.slice(many) as [number, number, number];
    replica.call(small, 1);
    // What the client no longer waits for makes room.
    replica.call(second, 2, 2);
    replica.call(last, 1, 0, large);
    expect(replica.sessions.size).toBe(many + 3);
    replica.call(oneMore, 1, 0, large);
    replica.flush();
    const left = survivors(replica, ids);
    expect(ids.filter((id) => !left.includes(id))).toEqual([first]);
  });

  it('block a session with too many reply bytes until its client raises the floor', () => {
    const replica = new Replica();
    const session = replica.open();
    expect(replica.call(session, 1, 0, large)).toBe('executed');
    expect(replica.call(session, 2)).toBe('beyond-window');
    expect(replica.call(session, 1)).toMatchObject({ type: 'mismatch', version: 1 });
    expect(replica.call(session, 2, 2)).toBe('executed');
  });
});

describe('a flush', () => {
  it('writes only the sessions that were opened, used or dropped since the last flush', () => {
    const replica = new Replica();
    const [first, second] = [replica.open(), replica.open()];
    expect(replica.flush().map(({ id }) => id)).toEqual([first, second]);
    expect(replica.flush()).toEqual([]);
    replica.call(second, 1);
    expect(replica.flush().map(({ id }) => id)).toEqual([second]);
    replica.sessions.expire({ leaseMs: replica.timeMs + defaultTimings.sessionIdleMs + 1 });
    expect(replica.flush()).toEqual([
      { id: first, isRemoved: true },
      { id: second, isRemoved: true },
    ]);
  });
});

// With registers a command is answered later than it is admitted. The bytes stayed counted, until no session had room.
it('a late reply to an evicted session does not count against the reply budget', () => {
  const bytes = 200;
  const limits = { ...defaultLimits, sessionsPerGroupMax: 1, sessionReplyBytesMax: bytes };
  const sessions = new Sessions({ ...defaultSettings, limits }, new MetricsRegistry());
  for (let id = 1; id <= bytes; id += 1) {
    sessions.open(id, 0);
    const admission = sessions.admit(id, 1, 0, id, 0);
    sessions.open(id + 0.5, 0);
    if (admission.type === 'execute') sessions.remember(id, 1, written(id));
  }
  expect(sessions.size).toBe(1);
});

it("a late reply below the floor does not count against the session's reply limit", () => {
  const limits = { ...defaultLimits, replyBytesPerSessionMax: 200 };
  const sessions = new Sessions({ ...defaultSettings, limits }, new MetricsRegistry());
  sessions.open(1, 0);
  for (let sequence = 1; sequence <= 200; sequence += 1) {
    expect(sessions.admit(1, sequence, sequence, sequence, 0).type).toBe('execute');
    expect(sessions.admit(1, sequence + 2, sequence + 1, sequence, 0).type).toBe('execute');
    sessions.remember(1, sequence, written(sequence));
  }
});

it('evicts and expires the same sessions as an LRU model', () => {
  const settings = settingsWith({ limits: { sessionsPerGroupMax: 5 } });
  const idleMs = settings.timings.sessionIdleMs;
  const step = fc.record({ kind: fc.constantFrom('open', 'use', 'use', 'reload'), pick: fc.nat(), fifths: fc.nat(3) });
  const property = fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
    let sessions = new Sessions(settings, new MetricsRegistry());
    const disk = new Disk();
    let model: { id: number; usedMs: number }[] = [];
    let nowMs = 0;
    for (const [place, { kind, pick, fifths }] of steps.entries()) {
      const revision = place + 1;
      nowMs += (fifths * idleMs) / 5;
      sessions.expire({ leaseMs: nowMs });
      model = model.filter(({ usedMs }) => usedMs + idleMs >= nowMs);
      const id = kind === 'open' ? revision : model[pick % model.length]?.id;
      if (kind !== 'reload' && id !== undefined) {
        if (kind === 'open') sessions.open(id, nowMs);
        else sessions.admit(id, revision, 0, revision, nowMs);
        model = [...model.filter((each) => each.id !== id), { id, usedMs: nowMs }].slice(-5);
      }
      disk.flush(sessions);
      if (kind === 'reload') sessions = disk.load(settings);
      expect(new Set(disk.records.keys())).toEqual(new Set(model.map((each) => each.id)));
    }
  });
  fc.assert(property, { seed: 1, numRuns: runsOf(200) });
});

it('evicts in LRU order even if revisions are out of order, as in a protocol without a log', () => {
  const sessions = new Sessions(settingsWith({ limits: { sessionsPerGroupMax: 2 } }), new MetricsRegistry());
  sessions.open(1025, 0);
  sessions.open(2049, 0);
  sessions.admit(1025, 1, 0, 2, 0);
  sessions.open(3073, 0);
  expect([1025, 2049].map((id) => sessions.admit(id, 2, 0, 3, 0).type)).toEqual(['execute', 'expired']);
});
