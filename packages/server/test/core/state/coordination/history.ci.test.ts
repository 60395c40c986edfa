import { readFileSync } from 'node:fs';
import type { Command } from '@kvorum/common';
import { bytesToMapKey, decodeChanges, Arena, keysWith, NO_EXPIRY } from '@kvorum/common';
import type { HistoryQuery, PastChange } from '@kvorum/common/internal';
import fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  grant,
  GROUP,
  leased,
  names,
  putAll,
  putWith,
  revoke,
  Rig,
  step,
  ttl,
} from '@kvorum/test-support/core/rig';
import { b, historyOf, put, remove, setHistory, text } from '@kvorum/test-support/core/values';
import { fixturePath } from '@kvorum/test-support/fixture';
import { runsOf } from '@kvorum/test-support/sample';
import { decodeBatch, encodeBatch } from '../../../../src/core/state/batch.ts';
import type { GroupHistory } from '../../../../src/core/state/history/group-history.ts';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';
import { HistoryReader } from '../../../../src/core/features/watch/history-reader.ts';
import { abort, commit, intentOf, prepare } from '../../features/transactions/commands.ts';

const HOUR_MS = 3_600_000;
const HEADER = { wallMs: 5, shares: 1, spareBytes: undefined };

function recording(): Rig {
  const rig = new Rig();
  rig.header = HEADER;
  return rig;
}

const historyIn = (rig: Rig): GroupHistory => rig.state.coordination?.tables?.history as GroupHistory;
const bytesOf = (rig: Rig): number => Number(historyIn(rig).table.describe().historyBytes ?? 0);
const storedOf = (rig: Rig, kind: number) =>
  rig
    .flush()
    .storage.dump(GROUP)
    .filter(({ key }) => key[0] === SIDE_RECORD && key[1] === kind);

function changesOf(rig: Rig, query: HistoryQuery = historyOf('')): PastChange[] {
  const answer = rig.state.query(query);
  if (answer.type !== 'history') throw new Error(`got ${answer.type}`);
  return [...answer.changes, ...(answer.next ? changesOf(rig, { ...query, before: answer.next }) : [])];
}

const lineOf = ({
  type,
  key,
  revision,
  value,
}: {
  type: string;
  key: Uint8Array;
  revision: number;
  value?: Uint8Array | undefined;
}): string => `${revision} ${type} ${text(key)}${value ? `=${text(value)}` : ''}`;

/** What a watch gets from the history alone; undefined if it is reset. */
function resume(rig: Rig, prefix: string, from: number, bytesMax: number): string[] | undefined {
  const [reader, place, lines] = [new HistoryReader({}), { low: 0, high: Infinity }, new Array<string>()];
  const read = { range: keysWith(b(prefix)), from, through: rig.state.applied.revision, bytesMax };
  while (read.from < read.through) {
    const batch = reader.read(historyIn(rig).view, place, read, new Arena());
    if (typeof batch !== 'object') return undefined;
    lines.push(...decodeChanges(batch.changes).map(lineOf));
    if (batch.isHeld) break;
    read.from = batch.to;
  }
  return lines;
}

it('starts recording at the first entry with a header, and continues for entries without one', () => {
  const rig = new Rig();
  rig.run(put('before', ''));
  expect([storedOf(rig, sideKinds.historySummary), historyIn(rig).view.floor]).toEqual([[], Infinity]);
  rig.header = HEADER;
  rig.run(put('a', ''));
  rig.header = undefined;
  rig.reopen().run(put('b', ''));
  expect(changesOf(rig).map(lineOf)).toEqual(['3 put b=', '2 put a=']);
  expect([resume(rig, '', 0, 1), resume(rig, '', 1, 1)]).toEqual([undefined, ['2 put a=', '3 put b=']]);
});

it('has the author and time of each change, and no author for an expiry', () => {
  const rig = recording();
  const by = (author: string, command: Command) => ({ ...execute([command], 7), author });
  rig.apply([by('app', putWith('k', ttl(10))), execute([put('open', '')]), by('ops', put('other', ''))]);
  rig.header = { ...HEADER, wallMs: 99 };
  rig.apply([by('ops', remove('other'))], 20);
  expect(changesOf(rig.reopen()).map(({ type, author, wallMs }) => `${type} ${author} ${wallMs}`)).toEqual([
    'delete ops 99',
    'expired  99',
    'put ops 5',
    'put  5',
    'put app 5',
  ]);
  expect(changesOf(rig, historyOf('', undefined, { sinceWallMs: 6 }))).toHaveLength(2);
});

it('keeps the encoding of an entry with an author and a header', () => {
  const batch = {
    elapsedMs: 1,
    outageMs: 0,
    commands: [{ ...execute([put('k', 'v')], 7), author: 'app' }],
    header: { ...HEADER, spareBytes: 9 },
  };
  const payload = encodeBatch(batch);
  expect(decodeBatch(payload)).toMatchObject({
    commands: [{ principal: 7, author: 'app' }],
    header: batch.header,
    tombstoneBytesMax: undefined,
    expiredKeysMax: undefined,
  });
  expect(Buffer.from(payload).toString('hex')).toMatchInlineSnapshot(
    `"010001070007036170700000010100016b01768080808040ff7f05010109"`,
  );
});

it('keeps previous values under the chosen prefixes, even if the changes that wrote them were purged', () => {
  const rig = recording();
  rig.runAll([
    put('app/a', 'old'),
    put('app/b', 'old'),
    put('other', 'old'),
    grant(1, 2 * HOUR_MS),
    putWith('app/leased', leased(1)),
  ]);
  rig.run(setHistory({ prefixes: [b('app/')], purges: true }));
  rig.runAll([put('app/a', 'new'), put('other', 'new'), revoke(1), deleteRange('app/b'), put('app/c', 'new')]);
  const previous = changesOf(rig.reopen()).map(
    ({ key, previous }) => `${text(key)} ${previous ? `${previous.version} ${text(previous.value)}` : '-'}`,
  );
  expect(previous).toEqual(['app/c -', 'other -', 'app/b 2 old', 'app/leased -', 'other -', 'app/a 1 old']);
  expect(changesOf(rig, historyOf('', undefined, { version: 1 })).map(lineOf)).toEqual(['7 put app/a=new']);
});

it('keeps the previous values of the largest batch of a delete by prefix', () => {
  const rig = recording();
  rig.runAll([put('app/a', 'a'.repeat(1_048_000)), put('app/b', 'b'.repeat(1_048_576))]);
  rig.run(setHistory({ prefixes: [b('app/')], purges: true }));
  rig.runAll([put('other', 'x'.repeat(30_000)), deleteRange('app/')]);
  expect(changesOf(rig).map(({ previous }) => previous?.value.length)).toEqual([1_048_576, 1_048_000, undefined]);
});

describe('deadlines', () => {
  const detailed = historyOf('', undefined, { isDetailed: true, hasDeadlines: true });

  /** Each key is written at log time 0. */
  function replacing(clusterVersion: number): Rig {
    const rig = new Rig();
    rig.header = { ...HEADER, clusterVersion };
    rig.runAll(['touched', 'persisted', 'overwritten', 'expired'].map((key) => putWith(key, ttl(900))));
    rig.run(atomic([step.touch('touched', ttl(5000)), step.touch('persisted', NO_EXPIRY)]));
    rig.runAll([remove('touched'), remove('persisted'), putWith('overwritten', ttl(7000))]);
    rig.tick(1000);
    return rig;
  }
  const openSegmentOf = (rig: Rig) => historyIn(rig).view.segment(historyIn(rig).view.openNumber)?.bytes ?? [];

  it('are those that the values had when they were replaced, also after a restart', () => {
    const rig = replacing(8).reopen();
    const changes = changesOf(rig, detailed).slice(0, 4);
    expect(rig.state.query(detailed)).toMatchObject({ logMs: 1000 });
    expect(changes.map(({ key, details }) => [text(key), details?.previousDeadlineMs, details?.deadlineMs])).toEqual([
      ['expired', 900, undefined],
      ['overwritten', 900, 7000],
      ['persisted', undefined, undefined],
      ['touched', 5000, undefined],
    ]);
  });

  it('are stored as in the fixture', () => {
    const stored = readFileSync(fixturePath('history-deadlines.hex'), 'utf8').trim();
    expect(Buffer.from(openSegmentOf(replacing(8))).toString('hex')).toBe(stored);
  });

  it('are not stored in a segment before cluster version 8', () => {
    const rig = replacing(7);
    expect(changesOf(rig, detailed).filter(({ details }) => details?.deadlineMs)).toEqual([]);
    expect(changesOf(rig, detailed)[0]?.details).toMatchObject({ previousExpiry: 900, previousDeadlineMs: undefined });
  });

  it('are restored exactly, but never beyond the TTL, and a passed one ends the key', () => {
    const rig = replacing(8);
    const until = (deadlineMs: number) => ({ type: 'past-deadline', deadlineMs, ttlMs: 9000 }) as const;
    rig.runAll([putWith('ahead', until(5000)), putWith('far', until(1e9)), putWith('passed', until(900))]);
    rig.tick(1);
    expect(['ahead', 'far', 'passed'].map((key) => rig.ttl(key)?.expiresInMs)).toEqual([3999, 8999, undefined]);
  });
});

describe('from cluster version 4', () => {
  const at = (wallMs: number, more = {}) => ({ ...HEADER, wallMs, clusterVersion: 4, ...more });
  const detailed = historyOf('', undefined, { isDetailed: true });
  const sinceOf = (rig: Rig): number => historyIn(rig).view.reachOf(keysWith(b(''))).sinceMs;
  const hold = (isHeld: boolean, id = 1): Command => ({ type: 'history-hold', key: b(''), end: undefined, id, isHeld });

  function undoing(): Rig {
    const rig = new Rig();
    rig.header = at(5);
    return rig;
  }

  it("omits the previous value only for a busy entry's plain puts outside the chosen prefixes", () => {
    const rig = undoing();
    rig.runAll([put('a', '1'), putWith('b', ttl(900), '1'), put('c', '1'), setHistory({ prefixes: [b('c')] })]);
    rig.reopen().header = at(5, { isBusy: true });
    rig.runAll([put('a', '2'), put('c', '2'), putWith('a', ttl(700), '3'), remove('b')]);
    const replaced = changesOf(rig.reopen(), detailed).map(({ previous, details }) => [
      previous ? text(previous.value) : details?.wasAbsent ? 'absent' : 'missing',
      details?.previousExpiry ?? details?.expiry,
    ]);
    expect(replaced.reverse().map((each) => each.join(' ').trim())).toEqual([
      'absent',
      'absent 900',
      'absent',
      'missing',
      '1',
      '2 700',
      '1 900',
    ]);
  });

  // Replicas of different releases must store the same bytes: see `ApplyContext.isLarge`.
  it('omits the previous value of an expiry that follows a large command, until the next command has run', () => {
    const rig = undoing();
    rig.runAll([putWith('a', ttl(1), 'old'), putWith('b', ttl(1), 'old')]);
    const large = putAll(['x', 'y'], NO_EXPIRY, 'v'.repeat(800_000));
    const expiredKeysMax = 0;
    rig.apply([execute([large, remove('a'), remove('b')])], 1, 0, expiredKeysMax);
    const expiries = changesOf(rig).filter(({ type }) => type === 'expired');
    expect(expiries.map(({ key, previous }) => [text(key), previous && text(previous.value)])).toEqual([
      ['b', 'old'],
      ['a', undefined],
    ]);
  });

  it("gives an intent its transaction's time and id, and no later change an earlier time", () => {
    const rig = undoing();
    const revision = intentOf(rig.run(prepare([step.put('a', 'v'.repeat(200_000), ttl(900))])));
    expect(historyIn(rig).view.segment(historyIn(rig).view.openNumber)?.bytes).toHaveLength(0);
    rig.reopen().run({ ...commit(revision), decisions: [{ revision, decidedAt: 77, timeMs: 5000 }] } as Command);
    rig.reopen().run(remove('a'));
    expect(changesOf(rig, { ...detailed, sinceWallMs: 5000 })).toMatchObject([
      { wallMs: 5000, details: { previousExpiry: 900, home: 0 } },
      { wallMs: 5000, details: { decidedAt: 77 } },
    ]);
  });

  it('after the clock jumps far back, uses the new time and allows no revert among the earlier changes', () => {
    const rig = undoing();
    rig.header = at(1000 * HOUR_MS);
    rig.run(put('a', ''));
    rig.header = at(9);
    rig.run(put('a', ''));
    expect([changesOf(rig)[0]?.wallMs, sinceOf(rig.reopen())]).toEqual([9, 1000 * HOUR_MS]);
    rig.tick(24 * HOUR_MS);
    expect(historyIn(rig).view.reachOf(keysWith(b('')))).toMatchObject({ sinceMs: 9, bornMs: 9 });
  });

  it('distinguishes a previous value without a TTL from one whose TTL is unknown', () => {
    const rig = recording();
    rig.run(putWith('upgraded', ttl(900)));
    rig.header = at(5);
    rig.runAll([put('touched', ''), putWith('persisted', ttl(900))]);
    rig.run(atomic([step.touch('touched', ttl(900)), step.touch('persisted', NO_EXPIRY)]));
    rig.runAll(['persisted', 'touched', 'upgraded'].map((key) => remove(key)));
    const deletes = changesOf(rig.reopen(), detailed).slice(0, 3);
    expect(deletes.map(({ details }) => details?.previousExpiry)).toEqual(['unknown', 'unknown', undefined]);
  });

  it('keeps a history hold while another principal takes and releases 40 others', () => {
    const rig = undoing();
    rig.runAll([setHistory({ bytes: 100_000 }), hold(true)], 1);
    for (const isHeld of [true, false]) {
      for (let id = 0; id < 40; id += 1) rig.run(hold(isHeld, id), 2);
      rig.reopen();
    }
    for (let count = 0; count < 200; count += 1) rig.run(put(`${count}`, 'v'.repeat(1000)));
    expect(bytesOf(rig)).toBeGreaterThan(200_000);
    rig.tick(HOUR_MS);
    expect(bytesOf(rig)).toBeLessThanOrEqual(100_000);
  });

  it('allows no revert to a time among the changes that a slow clock has stamped', () => {
    const rig = undoing();
    for (const hours of [12, 11.5, 12.75, 13]) {
      rig.header = at(hours * HOUR_MS);
      rig.reopen().run(put('a', ''));
    }
    expect(sinceOf(rig)).toBe(12.75 * HOUR_MS);
  });

  it('resets only the watches that would miss a change of an excluded prefix', () => {
    const rig = undoing();
    const exclude = (...prefixes: string[]) => rig.run(setHistory({ isDetailed: true, excluded: prefixes.map(b) }));
    exclude('app/cache/', 'app/idle/');
    rig.runAll([put('app/cache/a', ''), put('app/mode', '')]);
    exclude();
    rig.run(put('app/cache/a', ''));
    rig.reopen();
    expect(['', 'app/', 'app/cache/a'].map((prefix) => resume(rig, prefix, 1, 1))).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    expect(['app/m', 'app/idle/'].map((prefix) => resume(rig, prefix, 0, 1))).toEqual([['3 put app/mode='], []]);
    expect(resume(rig, 'app/', 2, 1)).toEqual(['3 put app/mode=', '5 put app/cache/a=']);
  });

  it.each<[string, (rig: Rig) => unknown]>([
    ['it is ended', (rig) => rig.run(hold(false))],
    ['it lapses', (rig) => rig.tick(HOUR_MS)],
    ['a disk runs short', (rig) => (rig.header = at(5, { spareBytes: 90_000 }))],
    ['a purge', (rig) => rig.run(setHistory({ purges: true }))],
  ])('lets a held history grow to three times its budget, until %s', (_, end) => {
    const rig = undoing();
    rig.runAll([setHistory({ bytes: 100_000 }), hold(true)]);
    for (let count = 0; count < 400; count += 1) rig.run(put(`${count}`, 'v'.repeat(1000)));
    rig.reopen().tick(0);
    expect(bytesOf(rig)).toSatisfy((bytes: number) => bytes > 280_000 && bytes <= 300_000);
    end(rig);
    rig.tick(0);
    expect(bytesOf(rig)).toBeLessThanOrEqual(100_000);
  });
});

describe('from cluster version 5', () => {
  const MIB = 1024 * 1024;
  const previousOf = (rig: Rig) => changesOf(rig).map(({ previous }) => previous?.value.length);

  function deferring(): Rig {
    const rig = new Rig();
    rig.header = { ...HEADER, clusterVersion: 5 };
    return rig;
  }

  it('records the previous values of a put or a transaction without reading the storage', () => {
    const rig = deferring();
    rig.run(put('a', 'one'));
    const get = vi.spyOn(rig.reopen().storage, 'get');
    rig.runAll([put('a', 'three'), atomic([step.put('a', ''), step.put('b', '')])]);
    expect(get).not.toHaveBeenCalled();
    expect(previousOf(rig)).toEqual([undefined, 5, 3, undefined]);
  });

  it('records a previous value that was excluded from the history and never flushed', () => {
    const rig = deferring();
    rig.runAll([setHistory({ isDetailed: true, excluded: [b('a')] }), put('a', 'one')]);
    rig.run(setHistory({ isDetailed: true, excluded: [] }));
    rig.run(put('a', ''));
    expect([previousOf(rig), previousOf(rig.reopen())]).toEqual([[3], [3]]);
  });

  it('flushes in one write, without the previous value, if that value was purged before the flush', () => {
    const rig = deferring();
    rig.runAll([put('a', 'secret'), put('a', ''), { type: 'purge', key: b('a'), end: b('b') }]);
    rig.tick(25);
    const write = vi.spyOn(rig.storage, 'write');
    rig.flush();
    expect(write).toHaveBeenCalledOnce();
    const stored = Buffer.concat(storedOf(rig, sideKinds.historySegment).map(({ value }) => value));
    expect(stored.includes('secret')).toBe(false);
  });

  it('keeps all previous values of a large transaction', { tags: 'release' }, () => {
    const rig = deferring();
    for (const key of names(6)) rig.run(put(key, 'x'.repeat(MIB)));
    rig.flush().run(atomic(names(6).map((key) => step.delete(key))));
    expect(previousOf(rig.reopen()).slice(0, 6)).toEqual(Array(6).fill(MIB));
  });

  it("keeps a burst's previous values beyond the budget, until newer changes fill half of the budget", () => {
    const rig = deferring();
    rig.run(setHistory({ isEnabled: false }));
    for (const key of names(8)) rig.run(put(key, 'x'.repeat(MIB / 4)));
    rig.flush().run(setHistory({ isEnabled: true, bytes: MIB }));
    for (const key of names(8)) rig.run(put(key, ''));
    rig.header = { ...rig.header, deferred: historyIn(rig.flush()).trimmer.uncounted };
    rig.tick(25);
    expect(previousOf(rig)).toEqual(Array(8).fill(MIB / 4));
    expect(historyIn(rig).trimmer.tickInMs(25, 0, undefined, 1)).toBeGreaterThan(1000);
    rig.run(put('new', 'x'.repeat(MIB / 2)));
    rig.tick(25);
    expect(previousOf(rig)).toEqual([undefined]);
  });

  it('stores at most three budgets when small puts replace large values, and asks the leader to trim them', () => {
    const rig = deferring();
    rig.run(setHistory({ isEnabled: false }));
    for (const key of names(20)) rig.run(put(key, 'x'.repeat(MIB / 4)));
    rig.flush().run(setHistory({ isEnabled: true, bytes: MIB }));
    for (const key of names(20)) rig.run(put(key, ''));
    const flush = rig.state.startFlush();
    while (rig.step(flush));
    rig.storage.write(GROUP, flush.records);
    // The values that did not fit are missing, and are not taken from the keys that the flush has written.
    expect(new Set(previousOf(rig))).toEqual(new Set([undefined, MIB / 4]));
    flush.flushed();
    const storedBytes = () => storedOf(rig, sideKinds.historySegment).reduce((sum, { value }) => sum + value.length, 0);
    expect(storedBytes()).toBeLessThan(3.3 * MIB);
    rig.header = { ...rig.header, deferred: historyIn(rig).trimmer.uncounted };
    rig.tick(25);
    expect([changesOf(rig), storedBytes()]).toEqual([[], 0]);
  });

  describe.each(['size', 'disk'])('when the ceiling rises with the %s during a burst', (cause) => {
    const SIZE = 128 * 1024;

    /** The old ceiling holds 11 of the 20 values. The follower flushes just before the rise. */
    function previousAtBoth(putsBefore: number, leaderRestartsAt: number[]) {
      const [leader, follower] = [deferring(), deferring()];
      for (const rig of [leader, follower]) {
        rig.run(setHistory({ isEnabled: false }));
        for (const key of names(20)) rig.run(put(key, 'x'.repeat(SIZE / 4)));
        if (cause === 'disk') rig.header = { ...rig.header, spareBytes: 3 * SIZE };
        rig.flush().run(setHistory({ isEnabled: true, bytes: cause === 'size' ? SIZE : 100 * SIZE }));
        for (const [place, key] of names(20).entries()) {
          if (rig === leader ? leaderRestartsAt.includes(place) : place === putsBefore) rig.reopen();
          if (place === putsBefore) {
            rig.header = { ...rig.header, spareBytes: undefined };
            if (cause === 'size') rig.run(setHistory({ bytes: 100 * SIZE }));
          }
          rig.run(put(key, ''));
        }
      }
      const deferred = historyIn(leader.flush()).trimmer.uncounted;
      return [leader, follower].map((rig) => {
        rig.header = { ...rig.header, deferred };
        rig.tick(25);
        return previousOf(rig.flush());
      });
    }

    it.each([[[]], [[8]], [[8, 16]]])('trims what a follower could not store (leader restarts at %j)', (restarts) => {
      expect(previousAtBoth(16, restarts)).toEqual([[], []]);
    });

    it('keeps all previous values on both replicas if they fitted under the old ceiling so far', () => {
      expect(previousAtBoth(8, [])).toEqual(Array(2).fill(Array(20).fill(SIZE / 4)));
    });
  });
});

describe('trimming', () => {
  it('keeps a change for 24 hours, and makes an idle group tick until the history is empty', () => {
    const rig = recording();
    rig.run(put('a', ''));
    let ticks = 0;
    for (; ticks < 100 && bytesOf(rig) > 0; ticks += 1)
      rig.tick(historyIn(rig).trimmer.tickInMs(rig.state.applied.logMs, 0, undefined, 1));
    expect([ticks, rig.state.applied.logMs]).toEqual([64, 24 * HOUR_MS]);
    expect([
      historyIn(rig).trimmer.tickInMs(24 * HOUR_MS, 0, undefined, 1),
      storedOf(rig, sideKinds.historySegment),
    ]).toEqual([Infinity, []]);
    expect([resume(rig, '', 0, 1), historyIn(rig).view.floor]).toEqual([undefined, 1]);
  });

  it("keeps the stored history between 95% and 100% of the group's share", { tags: 'release' }, () => {
    const rig = recording();
    rig.header = { ...HEADER, shares: 4 };
    rig.run(setHistory({ bytes: 4_000_000 }));
    for (let count = 0; count < 10_000; count += 1) rig.run(put('k', 'v'.repeat(1000)));
    rig.tick(0);
    const stored = storedOf(rig, sideKinds.historySegment).reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    expect(stored).toSatisfy((bytes: number) => bytes > 950_000 && bytes <= 1_000_000);
  });

  it('shrinks to the spare disk space, stops when there is none, and resumes with a new floor', () => {
    const rig = recording();
    for (let count = 0; count < 100; count += 1) rig.runAll([put('k', 'v'.repeat(1000))], 0, HOUR_MS / 10);
    const short = { ...HEADER, spareBytes: 50_000 };
    expect(historyIn(rig).trimmer.tickInMs(rig.state.applied.logMs, 100, short.spareBytes, 1)).toBeLessThan(0);
    rig.header = short;
    rig.tick(0);
    expect(bytesOf(rig)).toSatisfy((bytes: number) => bytes > 40_000 && bytes <= 50_000);
    rig.header = { ...HEADER, spareBytes: 0 };
    rig.run(put('unrecorded', ''));
    expect([bytesOf(rig), storedOf(rig, sideKinds.historySegment)]).toEqual([0, []]);
    rig.header = HEADER;
    rig.run(put('a', ''));
    expect([resume(rig, '', 100, 1), resume(rig, '', 101, 1)]).toEqual([undefined, ['102 put a=']]);
  });

  it('has an idle group tick to start recording, unless history is off', () => {
    const rig = new Rig();
    rig.run(put('before', ''));
    const isDue = (spareBytes: number | undefined, shares: number) =>
      historyIn(rig).trimmer.tickInMs(0, 100, spareBytes, shares) <= 0;
    expect([isDue(undefined, 0), isDue(0, 1), isDue(undefined, 1)]).toEqual([false, false, true]);
    rig.header = HEADER;
    rig.tick(0);
    expect(isDue(undefined, 1)).toBe(false);
    rig.run(setHistory({ isEnabled: false }));
    expect(isDue(undefined, 1)).toBe(false);
  });

  it('removes a purged history over several entries, and hides it at once', () => {
    const rig = recording();
    for (let count = 0; count < 600; count += 1) rig.runAll([put('k', '')], 0, 10_000);
    rig.flush().run(setHistory({ purges: true }));
    expect(changesOf(rig)).toEqual([]);
    const left = [1, 2, 3].map(() => (rig.tick(0), storedOf(rig, sideKinds.historySegment).length));
    expect(left).toEqual([344, 88, 0]);
  });
});

it('matches a model, and is the same on replicas that flush and restart at different times', () => {
  const key = fc.constantFrom('a/1', 'a/2', 'b/1');
  const action = fc.oneof(
    {
      weight: 6,
      arbitrary: fc.record({
        type: fc.constantFrom('put', 'put', 'prepare'),
        key,
        bytes: fc.constantFrom(1, 300, 20_000),
      }),
    },
    { weight: 2, arbitrary: fc.record({ type: fc.constantFrom('delete', 'commit', 'abort', 'abort'), key }) },
    fc.record({ type: fc.constant('wait'), ms: fc.constantFrom(1, 11_000, HOUR_MS, 12 * HOUR_MS) }),
    fc.record({ type: fc.constantFrom('flush', 'reopen') }),
  );
  const size = fc.constantFrom(50_000, 10_000_000);
  const property = fc.property(
    fc.array(action, { maxLength: 120, size: 'max' }),
    size,
    fc.nat(),
    fc.integer({ min: 1, max: 5 }),
    (actions, bytes, pick, changesMax) => {
      const [one, other] = [recording(), recording()];
      const run = (command: Command) => (other.run(command), one.run(command));
      run(setHistory({ bytes }));
      let model: { revision: number; key: string; line: string; isPending: boolean }[] = [];
      for (const each of actions) {
        if (each.type === 'wait') for (const rig of [one, other]) rig.tick(each.ms);
        else if (!('key' in each)) one[each.type]();
        else {
          const pending = model.find(({ key, isPending }) => isPending && key === each.key);
          if (pending !== undefined) {
            if (each.type !== 'commit' && each.type !== 'abort') continue;
            run((each.type === 'commit' ? commit : abort)(pending.revision));
            pending.isPending = false;
            if (each.type === 'abort') model = model.filter((change) => change !== pending);
          } else if ('bytes' in each) {
            const value = 'v'.repeat(each.bytes);
            const isPending = each.type === 'prepare';
            const result = run(isPending ? prepare([step.put(each.key, value)]) : put(each.key, value));
            const revision = isPending ? intentOf(result) : one.state.applied.revision;
            model.push({ revision, key: each.key, line: `${revision} put ${each.key}=${value}`, isPending });
          } else if (each.type === 'delete' && one.get(each.key) !== undefined) {
            run(remove(each.key));
            const { revision } = one.state.applied;
            model.push({ revision, key: each.key, line: `${revision} delete ${each.key}`, isPending: false });
          }
        }
      }
      const { floor } = historyIn(one).view;
      if (bytes > 3_000_000 && one.state.applied.logMs < 24 * HOUR_MS) expect(floor).toBe(0);
      const retained = model.filter(({ revision, key }) => revision > floor && key.startsWith('a/'));
      const listed = changesOf(one, historyOf('a/', 'a0', { changesMax })).map(lineOf);
      expect(listed).toEqual(retained.flatMap(({ line, isPending }) => (isPending ? [] : line)).reverse());

      const from = floor + (pick % (one.state.applied.revision - floor + 1));
      const due = retained.filter(({ revision }) => revision > from);
      const held = due.findIndex(({ isPending }) => isPending);
      expect(resume(one, 'a/', from, changesMax * 300)).toEqual(
        due.slice(0, held < 0 ? undefined : held).map(({ line }) => line),
      );

      const dumpOf = (rig: Rig) =>
        rig
          .flush()
          .storage.dump(GROUP)
          .map(({ key, value }) => `${bytesToMapKey(key)} ${Buffer.from(value ?? []).toString('base64')}`);
      expect(dumpOf(one)).toEqual(dumpOf(other));
    },
  );
  fc.assert(property, { seed: 1, numRuns: runsOf(200) });
});
