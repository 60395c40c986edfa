/** How the hub serves watches while intents are open. */
import { defaultTimings, WATCH_PROGRESS_MS } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import type { PreparedChange } from '../../../../src/core/state/change-sink.ts';
import { HubRig } from './hub-rig.ts';
import { key, prefix } from './wire-client.ts';

const puts = (...names: string[]): PreparedChange[] => names.map((name) => ({ key: b(name), value: b('v') }));

describe('a pending change', () => {
  it.each([
    [true, ['before', 'a', 'b', 'after']],
    [false, ['before', 'after']],
  ])('holds back a watch of its key until the finish (committed: %s)', (isCommitted, keys) => {
    const rig = new HubRig();
    const stream = rig.connect().watch(prefix(''), { 1: 0 });
    rig.put('before');
    const finish = rig.prepare(puts('a', 'b'));
    rig.put('after');
    rig.clock.advance(2000);
    expect([stream.keys, stream.of().cursor, stream.of().ageMs]).toEqual([['before'], 1, undefined]);
    finish(isCommitted);
    rig.clock.settle();
    expect(stream.keys).toEqual(keys);
  });

  it('holds back no watch of other keys, and none of a lock with its name', () => {
    const rig = new HubRig();
    const client = rig.connect();
    const targets = [key('a'), prefix('b'), { type: 'lock', name: b('ab'), token: undefined } as const];
    const early = targets.map((target) => client.watch(target, { 1: 0 }));
    rig.prepare(puts('ab'));
    const late = targets.map((target) => client.watch(target, { 1: undefined }));
    rig.put('a');
    rig.clock.advance(2000);
    for (const stream of [...early, ...late]) {
      expect(stream.of().cursor).toBe(2);
      expect(stream.of().ageMs).toBeLessThan(WATCH_PROGRESS_MS);
    }
  });

  it('is delivered in revision order even if a later intent finishes first', () => {
    const rig = new HubRig();
    const stream = rig.connect().watch(prefix(''), { 1: 0 });
    const [first, second, third] = ['a', 'b', 'c'].map((name) => rig.prepare(puts(name)));
    const seen = [second, first, third].map((finish) => {
      finish?.(true);
      rig.clock.settle();
      return stream.keys.join('');
    });
    expect(seen).toEqual(['', 'ab', 'abc']);
  });

  it('does not make the hub spin while it blocks a watch', () => {
    const rig = new HubRig();
    rig.connect().watch(prefix(''), { 1: 0 });
    rig.prepare(puts('a'));
    let turns = 0;
    rig.onTurn = () => expect((turns += 1)).toBeLessThan(10);
    rig.clock.advance(WATCH_PROGRESS_MS);
  });

  it('ends the watches that it blocks as compacted when the ring drops it', () => {
    const rig = new HubRig({ watchHistoryBytesPerGroupMax: 100_000 });
    const stream = rig.connect().watch(key('a'), { 1: 0 });
    const finish = rig.prepare(puts('a'));
    rig.put('other', 200_000);
    rig.clock.settle();
    finish(true);
    rig.clock.settle();
    expect([stream.of().cursor, stream.of().end?.type]).toEqual([0, 'compacted']);
  });
});

describe('a start at or above an intent on its target', () => {
  it.each([undefined, 1])('waits for that intent, and for no later one (cursor: %s)', (from) => {
    const rig = new HubRig();
    const finish = rig.prepare(puts('a'));
    const stream = rig.connect().watch(prefix(''), { 1: from });
    rig.clock.advance(10);
    expect(stream.of().start).toBeUndefined();
    rig.prepare(puts('b'));
    finish(true);
    rig.clock.settle();
    expect([stream.of().start, stream.keys]).toEqual([1, []]);
  });

  it('waits although a recovery has emptied the ring, and times out', () => {
    const rig = new HubRig();
    rig.prepare(puts('a'));
    rig.replica().sink.reset(10, 'recovered');
    rig.advanceTo(10);
    const stream = rig.connect().watch(key('a'), { 1: undefined });
    rig.clock.advance(defaultTimings.watchStartMsMax + WATCH_PROGRESS_MS);
    expect(stream.of()).toMatchObject({ start: undefined, end: { type: 'unavailable' } });
  });
});

describe('a large commit', () => {
  function record(rig: HubRig, first: number, last: number): void {
    rig.replica().applied.coordination.largeCommits = {
      overlapping: (from, to) => (last > from && first <= to ? [{ first, last }] : undefined),
    };
  }

  it.each([
    [undefined, []],
    [1, ['b']],
  ])('is skipped whole by a new watch, but resumed halfway from a cursor (%s)', (from, keys) => {
    const rig = new HubRig();
    const first = rig.prepare(puts('a'));
    const stream = rig.connect().watch(prefix(''), { 1: from });
    rig.clock.advance(10);
    const last = rig.prepare(puts('b'));
    record(rig, 1, 2);
    for (const finish of [first, last]) {
      finish(true);
      rig.clock.settle();
    }
    expect([stream.of().start, stream.keys]).toEqual([from ?? 2, keys]);
  });

  it('advances the cursor past its end at once, even without a further change', () => {
    const rig = new HubRig();
    const stream = rig.connect().watch(prefix('a'), { 1: 0 });
    const [first, between] = ['a1', 'a2', 'b'].map((name) => rig.prepare(puts(name)));
    record(rig, 1, 3);
    first?.(true);
    rig.clock.settle();
    between?.(false);
    rig.clock.settle();
    expect(stream.of().cursor).toBe(5);
  });
});
