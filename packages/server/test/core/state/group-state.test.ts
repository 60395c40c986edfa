import type { Command, CommandOutcome, Settings } from '@kvorum/common';
import { defaultSettings, encodeCommands, MetricsRegistry, settingsWith } from '@kvorum/common';
import { asNewerFormat, MemoryStateStorage, Noise, withFlippedBit } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { b, createMachine, put, remove, text } from '@kvorum/test-support/core/values';
import type {
  AppliedStateStorage,
  Elapsed,
  LoggedCommand,
  StateMachine,
  StateRecord,
} from '../../../src/core/index.ts';
import { CorruptRecord, encodeBatch, storedApplied, UnknownFormat } from '../../../src/core/index.ts';
import type { AppliedReply } from '../../../src/core/state/group-state.ts';
import { GroupState, installedRecord, isInstalledRecord } from '../../../src/core/state/group-state.ts';
import { GROUP_RECORD } from '../../../src/core/state/side-records.ts';

const GROUP = 4;

function execute(session: number, sequence: number, command: Command) {
  return { type: 'execute', session, floor: 0, after: 0, commands: encodeCommands([{ sequence, command }]) } as const;
}

class Rig {
  readonly storage = new MemoryStateStorage();
  readonly settings: Settings;
  state: GroupState;

  constructor(settings = defaultSettings) {
    this.settings = settings;
    this.state = this.#open();
  }

  protected createMachine(storage: AppliedStateStorage): StateMachine {
    return createMachine(GROUP, storage);
  }

  #open(): GroupState {
    return new GroupState(GROUP, this.storage, this.createMachine(this.storage), {
      settings: this.settings,
      metrics: new MetricsRegistry(),
    });
  }

  /** One entry of the log. */
  apply(commands: readonly LoggedCommand[], elapsed: Elapsed = { elapsedMs: 0, outageMs: 0 }): AppliedReply[] {
    return this.state.apply(this.state.applied.index, encodeBatch({ ...elapsed, commands }));
  }

  run(command: Command): void {
    this.apply([execute(0, 0, command)]);
  }

  put(key: string, value: string): void {
    this.run(put(key, value));
  }

  remove(key: string): void {
    this.run(remove(key));
  }

  changeNothing(): void {
    this.run(remove('never there'));
  }

  open(): number {
    const [reply] = this.apply([{ type: 'open-session' }]);
    if (reply?.type !== 'session') throw new Error('no session');
    return reply.session;
  }

  /** The revision that it gets. */
  after(revision: number): number {
    const command = put('k', 'v');
    this.apply([{ ...execute(0, 0, command), after: revision }]);
    return this.state.applied.revision;
  }

  call(session: number, sequence: number, command: Command, elapsed?: Elapsed): CommandOutcome | undefined {
    const [reply] = this.apply([execute(session, sequence, command)], elapsed);
    return reply?.type === 'results' ? reply.results[0] : undefined;
  }

  get(key: string): string | undefined {
    const answer = this.state.query({ type: 'get', key: b(key) });
    return answer.type === 'value' && answer.found ? text(answer.found.value) : undefined;
  }

  /** Begins a flush; the returned function writes it. */
  startFlush(): () => void {
    const flush = this.state.startFlush();
    if (flush === undefined) throw new Error('there is nothing to flush');
    return () => {
      this.storage.write(GROUP, flush.records);
      flush.flushed();
    };
  }

  restart(): void {
    this.state = this.#open();
  }
}

describe('reads', () => {
  it('return the newest value, whether it is only applied, being flushed or stored', () => {
    const rig = new Rig();
    rig.put('stored', '1');
    rig.put('all', '1');
    rig.startFlush()();
    rig.put('flushing', '2');
    rig.put('all', '2');
    const finish = rig.startFlush();
    rig.put('applied', '3');
    const all = (): unknown[] => ['stored', 'flushing', 'applied', 'all'].map((key) => rig.get(key));
    expect(all()).toEqual(['1', '2', '3', '2']);
    rig.put('all', '3');
    expect(all()).toEqual(['1', '2', '3', '3']);
    finish();
    expect(all()).toEqual(['1', '2', '3', '3']);
    rig.startFlush()();
    expect(all()).toEqual(['1', '2', '3', '3']);
    rig.restart();
    expect(all()).toEqual(['1', '2', '3', '3']);
  });

  it('see a key that was removed as absent at every stage', () => {
    const rig = new Rig();
    rig.put('k', '1');
    rig.startFlush()();
    rig.remove('k');
    expect(rig.get('k')).toBeUndefined();
    const finish = rig.startFlush();
    expect(rig.get('k')).toBeUndefined();
    finish();
    expect(rig.get('k')).toBeUndefined();
    rig.put('k', '2');
    const finishPut = rig.startFlush();
    rig.remove('k');
    finishPut();
    expect(rig.get('k')).toBeUndefined();
    rig.restart();
    expect(rig.get('k')).toBe('2');
  });

  it('equal a plain map under any interleaving of writes, flushes and restarts', () => {
    const noise = new Noise(21);
    for (let round = 0; round < runsOf(60); round += 1) {
      const rig = new Rig();
      const model = new Map<string, string>();
      let durable = new Map<string, string>();
      let finish: (() => void) | undefined;
      for (let step = 0; step < 80; step += 1) {
        const key = `k${noise.below(5)}`;
        const choice = noise.below(10);
        if (choice < 4) {
          rig.put(key, String(step));
          model.set(key, String(step));
        } else if (choice < 6) {
          rig.remove(key);
          model.delete(key);
        } else if (choice < 8 && finish === undefined && rig.state.applied.index !== rig.state.durableIndex) {
          const write = rig.startFlush();
          const now = new Map(model);
          finish = () => {
            write();
            durable = now;
          };
        } else if (choice === 8) {
          finish?.();
          finish = undefined;
        } else if (choice === 9 && noise.below(4) === 0) {
          finish = undefined;
          rig.restart();
          model.clear();
          for (const [name, value] of durable) model.set(name, value);
        }
        for (let i = 0; i < 5; i += 1) expect(rig.get(`k${i}`)).toBe(model.get(`k${i}`));
      }
    }
  });
});

describe('a flush', () => {
  it('writes a prefix of what was applied, with its index, and only then counts as durable', () => {
    const rig = new Rig();
    rig.put('a', '1');
    rig.put('b', '2');
    const finish = rig.startFlush();
    rig.put('c', '3');
    expect(rig.state.durableIndex).toBe(0);
    finish();
    expect([rig.state.durableIndex, rig.state.applied.index]).toEqual([2, 3]);
    rig.restart();
    expect(rig.state.applied).toEqual({ index: 2, revision: 2, logMs: 0, leaseMs: 0 });
    expect([rig.get('a'), rig.get('b'), rig.get('c')]).toEqual(['1', '2', undefined]);
  });

  it('is not begun when nothing was applied since', () => {
    const rig = new Rig();
    expect(rig.state.startFlush()).toBeUndefined();
    rig.put('a', '1');
    expect(rig.state.machine.unflushedBytes).toBeGreaterThan(0);
    rig.startFlush()();
    expect(rig.state.machine.unflushedBytes).toBe(0);
    expect(rig.state.startFlush()).toBeUndefined();
  });

  it('is needed again for a command that changed no key while it was under way', () => {
    const rig = new Rig();
    rig.put('a', '1');
    const finish = rig.startFlush();
    rig.changeNothing();
    finish();
    expect(rig.state.hasUnflushed).toBe(true);
    rig.startFlush()();
    expect([rig.state.hasUnflushed, rig.state.durableIndex]).toEqual([false, 2]);
  });

  it('stores the sessions, so a retry after a restart gets its stored reply', () => {
    const rig = new Rig();
    const session = rig.open();
    rig.call(session, 1, put('a', '1'));
    rig.startFlush()();
    rig.restart();
    expect(rig.state.sessions.size).toBe(1);
    expect(rig.call(session, 1, put('a', '2'))).toEqual({ type: 'written', version: 2 });
    expect(rig.get('a')).toBe('1');
  });
});

describe('an installed snapshot', () => {
  /** The records of another replica that applied 50 entries. */
  function foreign(): { readonly records: ReturnType<MemoryStateStorage['dump']> } {
    const other = new Rig();
    for (let i = 1; i < 50; i += 1) other.put('k', `foreign ${i}`);
    other.open();
    other.startFlush()();
    return { records: other.storage.dump(GROUP) };
  }

  const install = (rig: Rig, number: number): void => {
    for (const { key } of rig.storage.dump(GROUP)) rig.storage.write(GROUP, [{ key, value: undefined }]);
    rig.storage.write(GROUP, [...foreign().records, installedRecord(b(`proof ${number}`))]);
    rig.state.reload();
  };

  it('stops flushes of the old state once the replacement begins', () => {
    const rig = new Rig();
    rig.put('a', '1');
    rig.state.beginReplacement();
    rig.put('a', '2');
    expect(rig.state.startFlush()).toBeUndefined();
    expect(rig.get('a')).toBe('2');
  });

  it('replaces the old state entirely at the reload, and ignores a late flush of that state', () => {
    const rig = new Rig();
    rig.put('mine', '1');
    const late = rig.state.startFlush();
    rig.put('k', '2');
    rig.state.beginReplacement();
    install(rig, 9);
    expect([rig.get('mine'), rig.get('k')]).toEqual([undefined, 'foreign 49']);
    expect(rig.state).toMatchObject({ durableIndex: 50, installedProof: b('proof 9') });
    expect(rig.state.machine.unflushedBytes).toBe(0);
    expect(rig.state.applied.index).toBe(50);
    expect(rig.state.sessions.size).toBe(1);
    late?.flushed();
    expect(rig.state.durableIndex).toBe(50);
  });

  it('keeps its installed record until the log is known to agree, over a restart too', () => {
    const rig = new Rig();
    install(rig, 9);
    rig.put('k', '2');
    rig.startFlush()();
    rig.restart();
    expect(rig.state.installedProof).toEqual(b('proof 9'));
    rig.state.noteInstalled();
    expect(rig.state.installedProof).toBeUndefined();
    rig.restart();
    expect(rig.state.installedProof).toEqual(b('proof 9'));
    rig.state.noteInstalled();
    rig.put('k', '3');
    rig.startFlush()();
    rig.restart();
    expect(rig.state.installedProof).toBeUndefined();
    expect(rig.storage.dump(GROUP).some(isInstalledRecord)).toBe(false);
  });

  it('keeps its installed record even if that of the previous snapshot was due for removal', () => {
    const rig = new Rig();
    install(rig, 9);
    rig.state.noteInstalled();
    install(rig, 12);
    rig.put('k', '2');
    rig.startFlush()();
    rig.restart();
    expect(rig.state.installedProof).toEqual(b('proof 12'));
  });
});

describe('a stored record', () => {
  const kinds: [what: string, kind: string, read: (rig: Rig) => unknown][] = [
    ['the applied index', 'm', () => undefined],
    ['a session', 's', () => undefined],
    ['a value', 'k', (rig) => rig.get('a')],
    ['the installed record', 'i', () => undefined],
  ];

  /** Everything of that kind is another one on disk, and the node starts on it. */
  function startOn(
    kind: string,
    change: (record: Uint8Array) => Uint8Array,
    read: (rig: Rig) => unknown,
  ): () => unknown {
    const rig = new Rig();
    rig.open();
    rig.put('a', '1');
    rig.startFlush()();
    rig.storage.write(GROUP, [installedRecord(b('proof'))]);
    const records = rig.storage.dump(GROUP).filter(({ key }) => key[0] === kind.charCodeAt(0));
    expect(records).toHaveLength(1);
    rig.storage.write(
      GROUP,
      records.map(({ key, value }) => ({ key, value: change(value ?? b('')) })),
    );
    return () => {
      rig.restart();
      return read(rig);
    };
  }

  it.each(kinds)('of %s throws CorruptRecord if a bit is flipped', (_what, kind, read) => {
    expect(startOn(kind, (record) => record, read)).not.toThrow();
    expect(startOn(kind, withFlippedBit, read)).toThrow(CorruptRecord);
  });

  it.each(kinds)('of %s in a newer format is refused', (_what, kind, read) => {
    expect(startOn(kind, asNewerFormat, read)).toThrow(UnknownFormat);
    expect(startOn(kind, asNewerFormat, read)).toThrow('format 2; this version of Kvorum reads format 1');
  });

  it('passes the snapshot check if it is intact, and fails it if a bit is flipped', () => {
    const rig = new Rig();
    rig.open();
    rig.put('a', '1');
    rig.startFlush()();
    for (const record of rig.storage.dump(GROUP)) {
      expect(() => rig.state.checkSnapshotRecord(record)).not.toThrow();
      const damaged = { key: record.key, value: withFlippedBit(record.value ?? b('')) };
      expect(() => rig.state.checkSnapshotRecord(damaged)).toThrow(CorruptRecord);
    }
  });

  it('of a key is not scanned when a restart loads the sessions', () => {
    const rig = new Rig();
    const session = rig.open();
    for (let key = 0; key < 100; key += 1) rig.put(`key-${key}`, '1');
    rig.startFlush()();
    const read: StateRecord[] = [];
    const snapshot = rig.storage.snapshot.bind(rig.storage);
    rig.storage.snapshot = (...asked) => {
      const view = snapshot(...asked);
      const next = (maxBytes: number): readonly StateRecord[] => {
        const part = view.next(maxBytes);
        read.push(...part);
        return part;
      };
      return { ...view, next };
    };
    rig.restart();
    expect(read).toHaveLength(1);
    expect(rig.call(session, 0, put('a', '1'))?.type).toBe('written');
  });

  it('holds the applied index, the revision, the log time and the lease time', () => {
    const rig = new Rig();
    expect(storedApplied(GROUP, rig.storage).index).toBe(0);
    rig.apply([], { elapsedMs: 90, outageMs: 20 });
    rig.apply([{ type: 'open-session' }, { type: 'open-session' }], { elapsedMs: 10, outageMs: 0 });
    rig.startFlush()();
    expect(storedApplied(GROUP, rig.storage)).toEqual({ index: 2, revision: 2, logMs: 100, leaseMs: 80 });
  });

  it.each([
    [8, 0],
    [9, 500],
  ])('at cluster version %i, holds a lost time of %i ms', (clusterVersion, storedMs) => {
    const rig = new Rig();
    const header = { wallMs: 0, shares: 1, spareBytes: undefined, clusterVersion, lostMs: 500 };
    rig.state.apply(0, encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [], header }));
    // An entry without a header names no lost time.
    rig.apply([]);
    rig.startFlush()();
    rig.restart();
    expect(rig.state.lostMs).toBe(storedMs);
    expect(rig.storage.dump(GROUP).some(({ key }) => key[0] === GROUP_RECORD.lostTime)).toBe(storedMs > 0);
  });
});

describe('log time', () => {
  const { sessionIdleMs } = defaultSettings.timings;
  const time = (elapsedMs: number, outageMs = 0): Elapsed => ({ elapsedMs, outageMs });

  it("is the sum of the entries' elapsed times, also across a restart", () => {
    const rig = new Rig();
    for (const elapsedMs of [5, 0, 100]) rig.apply([], time(elapsedMs));
    rig.startFlush()();
    rig.restart();
    rig.apply([], time(20, 15));
    expect(rig.state.applied).toMatchObject({ logMs: 125, leaseMs: 110 });
  });

  it('expires a session that was not used for too long, and never one that was', () => {
    const rig = new Rig();
    const [idle, busy] = [rig.open(), rig.open()];
    rig.call(busy, 1, put('a', '1'), time(sessionIdleMs));
    expect(rig.state.sessions.size).toBe(2);
    expect(rig.call(idle, 1, put('a', '2'), time(1))).toMatchObject({ type: 'refused', code: 'session-expired' });
    expect(rig.call(busy, 2, put('a', '3'), time(sessionIdleMs - 1))).toMatchObject({ type: 'written' });
    expect(rig.call(idle, 1, put('a', '4'))).toMatchObject({ code: 'session-expired' });
    expect(rig.get('a')).toBe('3');
  });

  it('does not age a session by an outage, however long that was', () => {
    const rig = new Rig();
    const session = rig.open();
    for (let hour = 0; hour < 24; hour += 1) rig.apply([], time(3_600_000, 3_600_000));
    expect(rig.call(session, 1, put('a', '1'))).toMatchObject({ type: 'written' });
    rig.apply([], time(10 * sessionIdleMs, 9 * sessionIdleMs - 1));
    expect(rig.call(session, 2, put('a', '2'))).toMatchObject({ code: 'session-expired' });
  });

  // With wall-clock stamps one entry of a leader whose clock was an hour ahead expired every session, then time stood
  // still.
  it('advances and expires sessions normally after a gap of an hour', () => {
    const rig = new Rig(settingsWith({ timings: { sessionIdleMs: 1000 } }));
    rig.apply([], time(3_600_000));
    const session = rig.open();
    for (let entry = 0; entry < 20; entry += 1) {
      expect(rig.call(session, entry, put('a', `${entry}`), time(900))).toMatchObject({ type: 'written' });
    }
    expect(rig.state.applied.logMs).toBe(3_600_000 + 20 * 900);
    expect(rig.call(session, 99, put('a', 'late'), time(1001))).toMatchObject({ code: 'session-expired' });
  });

  it('is the same on every replica that applied the same entries, whenever it flushed or restarted', () => {
    const noise = new Noise(61);
    const straight = new Rig();
    const restarted = new Rig();
    for (let entry = 0; entry < 300; entry += 1) {
      const elapsedMs = noise.below(1000);
      const elapsed = time(elapsedMs, noise.below(elapsedMs + 1));
      for (const rig of [straight, restarted]) rig.apply([{ type: 'open-session' }], elapsed);
      if (noise.below(5) !== 0) continue;
      restarted.startFlush()();
      restarted.restart();
    }
    expect(restarted.state.applied).toEqual(straight.state.applied);
    expect(restarted.state.sessions.size).toBe(straight.state.sessions.size);
  });
});

/** A key-value machine that does not execute commands on some keys. */
class RefusingRig extends Rig {
  readonly refused = new Set<string>();

  protected override createMachine(storage: AppliedStateStorage): StateMachine {
    const machine = createMachine(GROUP, storage);
    return {
      apply: (command, version, context) =>
        this.refused.has(text(command.decode().key))
          ? { type: 'not-executed', code: 'unavailable', message: 'the transaction is under way' }
          : machine.apply(command, version, context),
      query: (query, now) => machine.query(query, now),
      startFlush: () => machine.startFlush(),
      entryOf: (record) => machine.entryOf(record),
      restore: () => machine.restore(),
      get unflushedBytes() {
        return machine.unflushedBytes;
      },
    };
  }
}

describe('a command that the machine refuses', () => {
  it('leaves the session untouched: the same sequence is executed later, and once', () => {
    const rig = new RefusingRig();
    const session = rig.open();
    rig.refused.add('locked');
    const refused = { type: 'refused', code: 'unavailable', message: 'the transaction is under way' };
    for (let times = 0; times < 3; times += 1) expect(rig.call(session, 1, put('locked', '1'))).toEqual(refused);
    expect(rig.get('locked')).toBeUndefined();
    rig.refused.clear();
    const done = rig.call(session, 1, put('locked', '1'));
    expect(done).toMatchObject({ type: 'written' });
    rig.refused.add('locked');
    expect(rig.call(session, 1, put('locked', '2'))).toEqual(done);
    expect(rig.get('locked')).toBe('1');
  });

  it('can be executed with the same sequence number after a restart', () => {
    const rig = new RefusingRig();
    const session = rig.open();
    rig.refused.add('locked');
    rig.call(session, 1, put('locked', '1'));
    rig.startFlush()();
    rig.restart();
    rig.refused.clear();
    expect(rig.call(session, 1, put('locked', '1'))).toMatchObject({ type: 'written' });
  });

  it('does not count against the replies that are kept for the session', () => {
    const rig = new RefusingRig(settingsWith({ limits: { replyBytesPerSessionMax: 40, sessionWindowMax: 100 } }));
    const session = rig.open();
    rig.refused.add('locked');
    for (let sequence = 1; sequence <= 50; sequence += 1) rig.call(session, sequence, put('locked', '1'));
    expect(rig.call(session, 60, put('a', '1'))).toMatchObject({ type: 'written' });
  });
});

it('a command with an unknown tag passes the batch check, but applying it throws UnknownFormat', () => {
  const rig = new Rig();
  const entry = encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [execute(0, 0, remove('k'))] });
  // The last byte but two is the command's tag: its key has a length and a letter.
  entry[entry.length - 3] = 77;
  // It may be decided: whoever knows it applies it.
  expect(() => rig.state.apply(0, entry)).toThrow(UnknownFormat);
  expect(() => rig.state.apply(0, entry)).toThrow(
    /a command in the log of group 4 has format 77; this version of Kvorum reads format \d/,
  );
});

it('gives a command a revision above all that its client has seen', () => {
  const rig = new Rig();
  expect([rig.after(0), rig.after(40), rig.after(7)]).toEqual([1, 41, 42]);
  expect(rig.apply([{ type: 'advance', after: 50 }])).toEqual([{ type: 'revision' }]);
  expect(rig.state.applied.revision).toBe(51);
});
