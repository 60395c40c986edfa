import { bytesToMapKey, groupOfKey, mapKeyToBytes } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { runsOf, seedsUpTo } from '@kvorum/test-support/sample';
import { TURN } from '../../../../src/core/features/splits/divided-records.ts';
import { storedProgress } from '../../../../src/core/features/splits/progress.ts';
import { TIMERS_TALLY } from '../../../../src/core/state/expiry/timer-records.ts';
import { numberToName } from '../../../../src/core/state/side-records.ts';
import { asMap, committed, keyOf, PARENT, preparing, ShadowRig, valueOf } from './shadow-rig.ts';

const NAMES = Array.from({ length: 40 }, (_, at) => `n${at}`);
const KINDS = Object.keys(keyOf);
const meanings = new Map(KINDS.flatMap((kind) => NAMES.map((name) => [keyOf[kind](name), { kind, name }])));

/** The records of a state that an heir must get. */
function shareOf(state, heir: number, partitions: number) {
  const layout = committed(1, partitions);
  return [...state].filter(([key]) => {
    const { kind, name } = meanings.get(key);
    if (kind === 'key' || kind === 'timer') return groupOfKey(layout, mapKeyToBytes(name)) === heir;
    return kind === 'result' || (kind !== 'lease' && heir === PARENT);
  });
}

const timersIn = (records) => records.filter(([key]) => meanings.get(key).kind === 'timer').length;
const shown = (records) =>
  [...records]
    .map(([key, value]) => key + bytesToMapKey(value))
    .sort()
    .join();

function checkShadows({ storage }: ShadowRig): void {
  const progress = storedProgress(storage, PARENT);
  if (progress === undefined) return;
  const { counts, cursor, tallies } = progress;
  const copied = [...asMap(storage.dump(PARENT))].filter(([key]) => !cursor || key < bytesToMapKey(cursor));
  const shadows = storage.shadows.statesOf(PARENT);
  expect(shadows.size).toBe(counts[1]);
  for (const [heir, shadow] of shadows) {
    const share = shareOf(copied, heir, counts[1]);
    expect(shown(shadow)).toBe(shown(share));
    expect(tallies.get(heir)?.get(TIMERS_TALLY) ?? 0).toBe(timersIn(share));
  }
}

function randomChanges(noise: Noise, count: number, kinds = KINDS) {
  const pick = (list) => list[noise.below(list.length)];
  const change = () => [keyOf[pick(kinds)](pick(NAMES)), noise.below(3) === 0 ? undefined : valueOf(noise.below(999))];
  return new Map(Array.from({ length: count }, change));
}

function write(rig: ShadowRig, noise: Noise): void {
  for (const [key, value] of randomChanges(noise, 1 + noise.below(20))) rig.state.changes.set(key, value);
  rig.state.unflushedBytes += noise.below(100);
  for (const [key, value] of randomChanges(noise, noise.below(2), ['segment', 'timer']))
    rig.state.ahead.set(key, value);
}

function act(rig: ShadowRig, noise: Noise): void {
  const roll = noise.below(200);
  if (roll < 30) write(rig, noise);
  else if (roll < 50) rig.flush();
  else if (roll < 55) rig.storage.evictAll();
  else if (roll < 75 && rig.storage.commits.waiting.length > 0) rig.storage.commits.finish();
  else if (roll < 90) rig.clock.advance(1);
  else if (roll < 196) rig.step();
  else if (roll < 198) rig.restart();
  else if (roll < 199) rig.layout = noise.below(3) === 0 ? layoutOf(1) : preparing(2 + noise.below(3));
  else if (!rig.state.isBeingReplaced) rig.install(randomChanges(noise, 150));
}

it.each(seedsUpTo(runsOf(60)))('shadows equal the division of the parent after every commit, seed %i', (seed) => {
  const noise = new Noise(seed);
  const rig = new ShadowRig();
  rig.install(randomChanges(noise, 150));
  rig.layout = preparing(3);
  rig.storage.onCommitted = () => checkShadows(rig);
  for (let actions = 0; actions < 500; actions += 1) act(rig, noise);
  rig.layout = committed(1, 3);
  rig.runUntil(() => rig.shadows.prepareCut(PARENT, [1, 3]) && rig.storage.commits.waiting.length === 0);
  let isFlushed = false;
  rig.flusher.flushAll(() => (isFlushed = true));
  rig.runUntil(() => isFlushed);

  write(rig, noise);
  const last = new Map([...asMap(rig.storage.dump(PARENT)), ...rig.state.ahead, ...rig.state.changes]);
  const state = [...last].filter(([, value]) => value !== undefined);
  expect(rig.storage.waits).toEqual([]);
  const timers = new Map();
  rig.cut([1, 3], ({ group, tallies }) => (timers.set(group, tallies.get(TIMERS_TALLY) ?? 0), []));
  for (const heir of [1, 2, 3]) {
    const share = shareOf(state, heir, 3);
    expect(shown(asMap(rig.storage.dump(heir)))).toBe(shown(share));
    expect(timers.get(heir)).toBe(timersIn(share));
  }
  expect([rig.hasShadows, rig.storage.openViews]).toEqual([false, 0]);
});

function readyRig(): ShadowRig {
  const rig = new ShadowRig().fill(50);
  rig.layout = preparing(2);
  rig.runUntil(() => rig.shadows.report.isReady);
  return rig;
}

function run(rig: ShadowRig): void {
  for (let steps = 0; steps < 100; steps += 1) rig.step();
}

describe('the preparation', () => {
  it('writes nothing without a split', () => {
    const rig = new ShadowRig().fill(50);
    rig.storage.onCommitted = () => expect.unreachable();
    run(rig);
    expect([rig.shadows.report, rig.clock.timers]).toEqual([undefined, 0]);
  });

  it('resumes after a restart, and a ready replica stays ready', () => {
    const rig = new ShadowRig().fill(50);
    rig.layout = preparing(2);
    rig.runUntil(() => rig.hasShadows);
    const { report } = rig.shadows;
    expect(report).toMatchObject({ counts: [1, 2], isReady: false });
    rig.restart();
    expect(rig.shadows.report).toEqual(report);
    rig.runUntil(() => rig.shadows.report.isReady);
    rig.restart();
    const { copiedBytes } = readyRig().shadows.report;
    expect(rig.shadows.report).toMatchObject({ isReady: true, copiedBytes, totalBytes: copiedBytes });
  });

  it('keeps to the rate of replica snapshots, unless the replica stands at the cut', () => {
    const rig = new ShadowRig({ snapshotBytesPerSecond: 100 }).fill(200);
    rig.layout = preparing(2);
    run(rig);
    expect(rig.shadows.report.copiedBytes).toBeLessThan(400);
    rig.runUntil(() => rig.shadows.prepareCut(PARENT, [1, 2]));
    expect(rig.clock.monotonicMs()).toBeLessThan(4000);
    expect(rig.woken).toContain(PARENT);
  });

  it.each([Infinity, 100])('overtakes writes ahead of its cursor, at a rate limit of %d', (snapshotBytesPerSecond) => {
    const rig = new ShadowRig({ snapshotBytesPerSecond }).fill(200);
    rig.layout = preparing(2);
    let segments = 0;
    rig.runUntil(() => {
      if (!rig.state.hasUnflushed) {
        for (let count = 0; count < 10; count += 1)
          rig.state.changes.set(keyOf.segment(numberToName(segments++)), new Uint8Array(91));
        rig.state.unflushedBytes = 1000;
        rig.flush();
      }
      return rig.shadows.report.isReady;
    });
    // The copy takes turns with the flushes, and gains about 400 bytes on each.
    expect(segments / 10).toBeGreaterThan(2);
    expect(segments / 10).toBeLessThan(20);
  });

  it('reads many chunks in one turn of the event loop', () => {
    const rig = new ShadowRig({ flushBytes: 4096, snapshotBytesPerSecond: Infinity }).fill(50);
    const snapshot = vi.spyOn(rig.storage, 'snapshot');
    rig.logStorage.space = undefined;
    rig.layout = preparing(2);
    rig.runUntil(() => rig.shadows.report.isReady);
    expect(snapshot).toHaveBeenCalledOnce();
  });

  it('plans for margins, and for the records that every heir gets', () => {
    const rig = new ShadowRig({ snapshotBytesPerSecond: 100 });
    Object.assign(rig.storage, { liveBytes: 400, commonShare: 0.1 });
    const needs = { isSupported: true, bytes: 500, commonBytes: 50, spareBytes: 1000 - 150 - 128, durationMs: 4000 };
    expect(rig.shadows.needs).toEqual(needs);
  });

  it.each([
    ['goes on if it frees space', { freeBytes: 1000 }, false, true],
    ['ends if it frees none', {}, false, false],
    ['ends if it reaches the reserve', { isLow: true }, true, false],
  ])('waits for a compaction on a short disk, and %s', (_, space, isCompacting, isReady) => {
    const rig = new ShadowRig().fill(50);
    rig.layout = preparing(2);
    rig.runUntil(() => rig.hasShadows);
    rig.logStorage.space.freeBytes = 110;
    rig.storage.isCompacting = true;
    run(rig);
    expect([rig.hasShadows, rig.shadows.report]).toMatchObject([true, { isReady: false, isShortOfDisk: false }]);
    Object.assign(rig.logStorage.space, space);
    rig.storage.isCompacting = isCompacting;
    run(rig);
    expect([rig.hasShadows, rig.shadows.report]).toMatchObject([isReady, { isReady, isShortOfDisk: !isReady }]);
  });

  it('counts a mirrored flush twice, and mirrors records of any size', () => {
    const rig = readyRig();
    const sizes = [100_000, 10, 40_000, 40_000, 10];
    for (const [at, size] of sizes.entries())
      rig.state.changes.set(keyOf.result(`r${at}`), new Uint8Array(size).fill(at));
    const written = shown(rig.state.changes);
    rig.state.unflushedBytes = 1000;
    rig.flush();
    rig.runUntil(() => rig.flusher.unwrittenBytes > 0);
    expect(rig.flusher.unwrittenBytes).toBe(2000);
    rig.cut([1, 2]);
    expect(shown(asMap(rig.storage.dump(2).slice(-sizes.length)))).toBe(written);
  });

  it('drops the shadows on a cancel, and is not ready while it does', () => {
    const rig = readyRig();
    rig.clock.advance(1000);
    rig.layout = layoutOf(1);
    rig.shadows.onHeartbeatRound();
    expect([rig.hasShadows, rig.shadows.isReady(PARENT, [1, 2])]).toEqual([true, false]);
    run(rig);
    expect([rig.hasShadows, rig.storage.dump(PARENT).length]).toEqual([false, 50]);
  });

  it('ends before the disk is down to its reserve, and begins again only for another plan', () => {
    const rig = readyRig();
    rig.logStorage.space.freeBytes = 110;
    rig.runUntil(() => !rig.hasShadows);
    rig.logStorage.space.freeBytes = 1000;
    run(rig);
    expect(rig.shadows.report).toMatchObject({ isReady: false, isShortOfDisk: true, copiedBytes: 0 });
    expect(rig.storage.dump(PARENT)).toHaveLength(50);
    rig.layout = preparing(2);
    rig.runUntil(() => rig.shadows.report.isReady);
  });

  it('only pauses for a short disk after the commit', () => {
    const rig = new ShadowRig().fill(50);
    rig.layout = committed(1, 2);
    rig.runUntil(() => rig.hasShadows);
    rig.logStorage.isFull = true;
    run(rig);
    expect([rig.hasShadows, rig.shadows.report]).toMatchObject([true, { isReady: false, isShortOfDisk: true }]);
    rig.logStorage.isFull = false;
    rig.runUntil(() => rig.shadows.report.isReady);
  });

  it('discards what it has read if a replica snapshot replaces the state during a load', () => {
    const rig = new ShadowRig().fill(50);
    rig.layout = preparing(2);
    rig.storage.evictAll();
    rig.shadows.onHeartbeatRound();
    rig.storage.load();
    rig.clock.settle();
    expect(rig.storage.loading).not.toEqual([]);
    rig.install(new Map([[keyOf.key('new'), valueOf(1)]]));
    rig.storage.commits.finishAll();
    rig.cut([1, 2]);
    expect([...rig.storage.dump(1), ...rig.storage.dump(2)]).toHaveLength(1);
  });
});

describe('the cut', () => {
  it('is one commit, which no transfer follows', () => {
    const rig = readyRig();
    let commits = 0;
    rig.storage.onCommitted = () => (commits += 1);
    rig.state.changes.set(keyOf.result('r'), valueOf(1)).set(keyOf.result('s'), valueOf(2));
    const added = (number) => [keyOf.result('r'), keyOf.lease('l')].map((key) => [key, valueOf(number)]);
    rig.cut([1, 2], ({ group }) => added(10 + group).map(([key, value]) => ({ key: mapKeyToBytes(key), value })));
    expect([commits, rig.followed]).toEqual([1, []]);
    for (const heir of [1, 2])
      expect([...asMap(rig.storage.dump(heir))].slice(-3)).toEqual([
        ...added(10 + heir).reverse(),
        [keyOf.result('s'), valueOf(2)],
      ]);
  });

  it('leaves a child alone that the node has', () => {
    const rig = readyRig();
    rig.storage.write(2, [{ key: mapKeyToBytes(keyOf.key('own')), value: valueOf(1) }]);
    rig.replicas.set(2, { group: 2, applied: {} });
    rig.cut([1, 2]);
    expect([...asMap(rig.storage.dump(2)).keys()]).toEqual([keyOf.key('own')]);
  });

  it('keeps its shadows whatever the layout and the disk say', () => {
    const rig = readyRig();
    expect(rig.shadows.prepareCut(PARENT, [1, 2])).toBe(true);
    rig.layout = layoutOf(1);
    rig.logStorage.isFull = true;
    run(rig);
    expect(rig.shadows.isReady(PARENT, [1, 2])).toBe(true);
  });

  it('fails loudly without complete shadows', () => {
    const rig = new ShadowRig().fill(50);
    rig.state.cut = { recordsOf: () => [] };
    rig.flush();
    expect(() => rig.step()).toThrow('has applied a cut without complete shadows');
  });

  it('passes missed splits in order', () => {
    const rig = new ShadowRig().fill(50);
    rig.layout = committed(1, 2, 6);
    for (const counts of [
      [1, 2],
      [1, 2, 6],
    ]) {
      rig.runUntil(() => rig.shadows.isReady(PARENT, counts));
      rig.cut(counts);
    }
    const groupsIn = (group) => rig.storage.dump(group).map(({ key }) => groupOfKey(rig.layout, key.subarray(1)));
    for (const group of [1, 3, 5]) expect(new Set(groupsIn(group))).toEqual(new Set([group]));
    expect([1, 2, 3, 5].flatMap(groupsIn)).toHaveLength(50);
    expect(rig.shadows.report).toBeUndefined();
  });
});

it('gathers the many records of a cut in several turns', () => {
  const rig = new ShadowRig().fill(10);
  rig.layout = committed(1, 2);
  const deferrals = vi.spyOn(rig.clock, 'defer');
  const recordsByTurn = new Map<number, number>();
  rig.cut([1, 2], function* ({ group }) {
    for (let id = 0; group === PARENT && id < 3 * TURN.records; id += 1) {
      const turn = deferrals.mock.calls.length;
      recordsByTurn.set(turn, (recordsByTurn.get(turn) ?? 0) + 1);
      yield { key: mapKeyToBytes(keyOf.lease(numberToName(id))), value: valueOf(id) };
    }
  });
  expect([...recordsByTurn.values()]).toEqual([TURN.records, TURN.records, TURN.records]);
  expect(rig.storage.dump(PARENT).length).toBeGreaterThan(3 * TURN.records);
});
