import { Arena, decodeChanges, keysWith, NO_KEY } from '@kvorum/common';
import type { HistoryAnswer, HistoryQuery } from '@kvorum/common/internal';
import { MOVED_KEYS } from '@kvorum/common/internal';
import { describe, expect, it } from 'vitest';
import { names, Rig, VERSION_3 } from '@kvorum/test-support/core/rig';
import { b, historyOf, put, setHistory, text } from '@kvorum/test-support/core/values';
import { HistoryReader } from '../../../../src/core/features/watch/history-reader.ts';
import { Division } from '../../../../src/core/state/splits/division.ts';
import { encodeRecord } from '../../../../src/core/state/side-records.ts';
import { countsRecord } from '../../../../src/core/state/stored-counts.ts';
import { fateOf } from '../../../../src/core/state/heirs/record-fates.ts';
import { spansOf } from '../../../../src/core/storage/record-span.ts';

const HEADER = { ...VERSION_3, wallMs: 5, clusterVersion: 8 };
const KEYS = names(16);
const DIVISION = new Division(1, 'tag', [1, 4]);
const keysOf = (group: number): string[] => KEYS.filter((key) => DIVISION.heirOf(b(key)) === group);

function filled(value = 'old', policy = {}): Rig {
  const rig = new Rig();
  rig.header = HEADER;
  rig.run(setHistory(policy));
  for (const key of KEYS) rig.run(put(key, value));
  return rig;
}

/** The state of an heir after the cut. */
function heirOf(parent: Rig, group: number): Rig {
  const rig = new Rig(group);
  const mirrored = parent
    .flush()
    .storage.dump(1)
    .filter((record) => [...spansOf([record])].every((span) => [group, 'copied'].includes(fateOf(span, DIVISION))));
  rig.storage.write(group, spansOf([...mirrored, encodeRecord(countsRecord, '', DIVISION.counts)]));
  rig.storage.write(
    group,
    spansOf([...parent.state.machine.recordsAtCut({ group, division: DIVISION, tallies: new Map() })]),
  );
  rig.header = { ...HEADER, shares: 4 };
  rig.restart();
  return rig;
}

const viewOf = (rig: Rig) => rig.state.coordination.history.view;
const pageOf = (rig: Rig, part: Partial<HistoryQuery> = {}) =>
  rig.state.query({ ...historyOf(''), ...part }) as HistoryAnswer;
const listedBy = (rig: Rig, part?: Partial<HistoryQuery>): string[] =>
  pageOf(rig, part)
    .changes.map(({ key }) => text(key))
    .reverse();

describe("a parent's history", () => {
  it("gives each heir its own keys, and a watch only the parent's", () => {
    const parent = heirOf(filled(), 1);
    expect(listedBy(parent)).toEqual(keysOf(1));
    for (const heir of [2, 3, 4]) expect(listedBy(parent, { heir })).toEqual(keysOf(heir));
    const read = { range: keysWith(NO_KEY), from: 0, through: parent.state.applied.revision, bytesMax: 1 << 20 };
    const batch = new HistoryReader({}).read(viewOf(parent), { low: 0, high: Infinity }, read, new Arena());
    expect(decodeChanges(batch.changes).map(({ key }) => text(key))).toEqual(keysOf(1));
  });

  it('gives an heir nothing if the parent was restarted empty by a recovery', () => {
    expect(listedBy(filled(), { heir: 2 })).toEqual([]);
  });

  it('keeps its share of the budget until the changes from before the cut are dropped', () => {
    const [bytes, value] = [1 << 20, 'x'.repeat(40_000)];
    const parent = heirOf(filled(value, { bytes }), 1);
    parent.tick(1);
    expect([viewOf(parent).floor, viewOf(parent).limits.bytes]).toEqual([0, bytes]);
    for (let count = 0; count < 30; count += 1) parent.run(put(keysOf(1)[0], value));
    expect(viewOf(parent).limits.bytes).toBe(bytes / 4);
    expect(parent.state.coordination.history.table.bytes).toBeLessThan(bytes / 3);
  });

  it('erases the name of a moved key when a client asks, but only from a purged change', () => {
    const parent = heirOf(filled(), 1);
    parent.header = { ...parent.header, clusterVersion: 9 };
    const moved = () => pageOf(parent, { heir: MOVED_KEYS, isDetailed: true }).changes;
    const all = moved();
    expect(all).toHaveLength(KEYS.length - keysOf(1).length);
    const [{ key, position }, ...rest] = all;
    const command = { type: 'purge-names', key: NO_KEY, segment: position.segment, offsets: [position.offset] };
    const isStored = () =>
      parent
        .flush()
        .storage.dump(1)
        .some(({ value }) => Buffer.from(value).includes(Buffer.from(key)));
    parent.run(command);
    expect(moved()).toEqual(all);

    parent.run({ type: 'purge', key: b('k'), end: undefined });
    for (let step = 0; step < 10; step += 1) parent.tick(25);
    expect(isStored()).toBe(true);
    parent.run(command);
    expect([isStored(), moved().map((change) => change.key)]).toEqual([false, rest.map((change) => change.key)]);
  });

  it("erases a child's values for a purge that was open at the cut", () => {
    const whole = filled('secret');
    for (const key of KEYS) whole.run(put(key, 'public'));
    whole.run({ type: 'purge', key: b('k'), end: undefined });
    for (const group of DIVISION.heirs) {
      const heir = heirOf(whole, group);
      expect(heir.state.coordination.purges.isSweeping).toBe(true);
      for (let step = 0; step < 10; step += 1) heir.tick(25);
      expect(heir.state.coordination.purges.isSweeping).toBe(false);
      const stored = heir.flush().storage.dump(group);
      expect(stored.filter(({ value }) => Buffer.from(value).includes('secret'))).toEqual([]);
    }
  });
});

describe("a child's history", () => {
  it("has the parent's policy and holds, and continues its segments, also after a restart", () => {
    const parent = filled('old', { excluded: [b('x')], isDetailed: true });
    parent.run({ type: 'history-hold', key: NO_KEY, end: undefined, id: 1, isHeld: true });
    const child = heirOf(parent, 2);
    child.run(put(keysOf(2)[0], 'new'));
    const { changes, inherited } = pageOf(child.reopen());
    expect(inherited).toEqual({ parent: 1, firstSegment: 1, revision: 1 + KEYS.length, timeMs: HEADER.wallMs });
    expect(changes).toMatchObject([{ position: { segment: 1 }, previous: { value: b('old') } }]);
    expect(viewOf(child).floor).toBe(inherited?.revision);
    expect(child.run(setHistory({ isDetailed: true }))).toMatchObject({ excluded: [b('x')], heldForMs: 3_600_000 });
  });

  it.each([
    ['a purge of all keys', (child: Rig) => child.run(setHistory({ purges: true }))],
    ['a trimmed span', (child: Rig) => [child.run(put(keysOf(2)[0], 'new')), child.tick(25 * 3_600_000)]],
    ['a full disk', (child: Rig) => [(child.header = { ...HEADER, spareBytes: 0 }), child.tick(1)]],
  ])("stops referring to the parent's after %s, and reaches only to the cut", (_, lose) => {
    const child = heirOf(filled(), 2);
    expect(pageOf(child, { isDetailed: true }).reach).toMatchObject({ floor: 0, sinceMs: 0 });
    lose(child);
    const { inherited, reach } = pageOf(child, { isDetailed: true });
    expect(inherited).toBeUndefined();
    expect(reach?.floor).toBeGreaterThan(KEYS.length);
    expect(reach?.sinceMs).toBeGreaterThanOrEqual(HEADER.wallMs);
  });

  it('knows that a step back of its clock passes inherited changes', () => {
    const parent = filled();
    parent.header = { ...HEADER, wallMs: 3_600_000 };
    parent.run(put(keysOf(2)[0], 'late'));
    const child = heirOf(parent, 2);
    child.tick(1);
    expect(pageOf(child, { isDetailed: true }).reach).toMatchObject({ sinceMs: 3_600_000, nowMs: HEADER.wallMs });
  });
});
