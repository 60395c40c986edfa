import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { defaultClientTimings } from '../../src/core/timings.ts';
import { Backlog, Window } from '../../src/core/state/window.ts';

const timings = { ...defaultClientTimings, backlogMax: 100, backlogMsMax: 500 };

/** Items are named by what they weigh and when they came. */
class Rig {
  readonly clock = new ManualClock();
  readonly backlog = new Backlog(this.clock, timings);
  readonly window = new Window<string>(10, this.backlog);
  readonly begun: string[] = [];

  leave(bytes: number): void {
    this.window.leave(bytes, (item) => this.begun.push(item));
  }
}

describe('a window', () => {
  it('admits items that fit, and queued items in order as space is freed', () => {
    const rig = new Rig();
    expect([rig.window.enter('a', 6), rig.window.enter('b', 5), rig.window.enter('c', 1)]).toEqual([
      true,
      false,
      false,
    ]);
    rig.leave(6);
    expect(rig.begun).toEqual(['b', 'c']);
    expect(rig.window.enter('d', 4)).toBe(true);
  });

  it('admits an item larger than the whole window, but nothing beside it', () => {
    const rig = new Rig();
    expect(rig.window.enter('large', 99)).toBe(true);
    expect(rig.window.enter('small', 1)).toBe(false);
    rig.leave(99);
    expect(rig.begun).toEqual(['small']);
  });

  it('drains 10,000 queued items that each finish synchronously', () => {
    const rig = new Rig();
    rig.window.enter('a', 10);
    for (let n = 0; n < 10_000; n += 1) rig.window.enter(`${n}`, 10);
    const begin = (item: string): void => {
      rig.begun.push(item);
      rig.window.leave(10, begin);
    };
    rig.window.leave(10, begin);
    expect(rig.begun).toHaveLength(10_000);
    expect(rig.window.enter('b', 10)).toBe(true);
  });
});

describe('a backlog', () => {
  it('is not overloaded by a sudden burst, or by a lasting queue within its limit', () => {
    const rig = new Rig();
    for (let n = 0; n < 101; n += 1) rig.window.enter('', 10);
    rig.clock.advance(5000);
    expect(rig.backlog.isTooMuch()).toBe(false);
    for (let n = 0; n < 1000; n += 1) rig.window.enter('', 10);
    for (let n = 0; n < 1101; n += 1) rig.leave(10);
    for (let n = 0; n < 1000; n += 1) rig.window.enter('', 10);
    expect(rig.backlog.isTooMuch()).toBe(false);
  });

  it('is overloaded while arrivals keep exceeding completions, and recovers as it drains', () => {
    const rig = new Rig();
    /** How many of those that come, three for each that goes, are not taken. */
    const refusedIn = (ms: number): number => {
      let refused = 0;
      for (let at = 0; at < ms; at += 10) {
        for (let n = 0; n < 3; n += 1) {
          if (rig.backlog.isTooMuch()) refused += 1;
          else rig.window.enter('', 10);
        }
        rig.clock.advance(10);
        rig.leave(10);
      }
      return refused;
    };
    expect(refusedIn(500)).toBe(0);
    expect(refusedIn(1000)).toBeGreaterThan(190);
    const before = rig.begun.length;
    expect(refusedIn(1000)).toBe(200);
    expect(rig.begun.length - before).toBe(100);
    rig.leave(10);
    rig.leave(10);
    expect(rig.backlog.isTooMuch()).toBe(false);
  });
});
