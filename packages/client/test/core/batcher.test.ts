import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import type { Block } from '../../src/core/state/task.ts';
import { Batcher } from '../../src/core/data-path/batcher.ts';
import { Congestion } from '../../src/core/data-path/congestion.ts';
import { defaultClientTimings } from '../../src/core/timings.ts';

class Rig {
  readonly clock = new ManualClock();
  readonly left: Block[] = [];
  readonly batcher = new Batcher(this.clock, defaultClientTimings, (block) => this.left.push(block));

  add(group: number, count: number, { weight = 100, deadlineMs = 1000, bytesMax = Infinity } = {}): this {
    const operation = { type: 'delete', key: new Uint8Array(1) } as const;
    for (let n = 0; n < count; n += 1)
      this.batcher.add(
        { operation, group: 0, weight, done: undefined, task: undefined, sequence: 0 },
        { group, blockBytesMax: bytesMax },
        deadlineMs,
      );
    return this;
  }

  answer(place: number, link?: object): this {
    this.batcher.onEnded({ ...(this.left[place] as Block), servedOver: link as Block['servedOver'] });
    return this;
  }

  /** The sizes of the blocks that leave within that time. */
  after(ms: number): number[] {
    const { length } = this.left;
    this.clock.advance(ms);
    return this.left.slice(length).map(({ calls }) => calls.length);
  }
}

/** Two blocks have been under way for so long. */
function underWay(count: number, ms = 3): Rig {
  const rig = new Rig().add(1, count).add(2, count);
  rig.after(0);
  rig.after(ms);
  return rig;
}

describe('the commands of a turn', () => {
  it('form one block per group before the end-of-turn callbacks run', () => {
    const rig = new Rig();
    let leftBefore = 0;
    rig.batcher.atEndOfTurn(() => (leftBefore = rig.left.length));
    expect(rig.add(1, 2).add(2, 1).add(1, 3).after(0)).toEqual([5, 1]);
    expect(leftBefore).toBe(2);
  });

  it('are split into blocks, in order, by differing deadlines and by count and size limits', () => {
    const rig = new Rig();
    for (const deadlineMs of [1000, 1015, 995, 994]) rig.add(1, 1, { deadlineMs });
    expect(rig.after(0)).toEqual([3, 1]);
    expect(rig.left[0]?.deadlineMs).toBe(1015);
    expect(new Rig().add(1, 2).add(1, 1, { deadlineMs: 5 }).add(1, 3).after(0)).toEqual([2, 1, 3]);
    expect(new Rig().add(1, 1025, { weight: 41 }).after(0)).toEqual([1024, 1]);
    expect(new Rig().add(1, 3, { weight: 32 * 1024 }).after(0)).toEqual([2, 1]);
    expect(new Rig().add(1, 2, { bytesMax: 0 }).after(0)).toEqual([1, 1]);
  });
});

describe('callers who write again at once', () => {
  it('wait for the next reply, and share a block with its callers', () => {
    const rig = underWay(30);
    expect(rig.answer(0).add(1, 30).after(1)).toEqual([]);
    expect(rig.answer(1).add(1, 30).after(0)).toEqual([60]);
  });

  it('stay together with a thousand small writes in flight', () => {
    const rig = underWay(600);
    expect(rig.answer(0).add(1, 600).add(2, 100).after(1)).toEqual([]);
    expect(rig.answer(1).add(2, 500).after(0)).toEqual([600, 600]);
  });

  it.each([
    [3, 3],
    [100, 6],
  ])('whose answer took %i ms wait %i ms for a slow node, once', (tookMs, lingerMs) => {
    const rig = underWay(30, tookMs);
    expect(rig.answer(0).add(1, 30).after(0)).toEqual([]);
    expect(rig.after(lingerMs - 1)).toEqual([]);
    expect(rig.after(1)).toEqual([30]);
    expect(rig.answer(2).add(1, 30).after(0)).toEqual([30]);
    expect(rig.answer(1).answer(3).add(1, 60).after(0)).toEqual([60]);
  });

  it('do not wait, or wait no longer, if one of them has a near deadline', () => {
    const near = { deadlineMs: 104 };
    expect(underWay(30, 100).answer(0).add(1, 30, near).after(0)).toEqual([30]);
    const rig = underWay(30, 100);
    expect(rig.answer(0).add(1, 30).after(0)).toEqual([]);
    expect(rig.add(2, 1, near).after(0)).toEqual([30, 1]);
  });

  it('do not wait if they are few, their writes are large, or not all write again in that turn', () => {
    expect(underWay(20).answer(0).add(1, 20).after(0)).toEqual([20]);
    const heavy = underWay(600).answer(0).add(1, 600);
    expect(heavy.add(2, 4, { weight: 52_000 }).after(0)).toEqual([600, 1, 1, 1, 1]);
    expect(underWay(30).answer(0).add(1, 29).after(0)).toEqual([29]);
    const rig = underWay(30).answer(0);
    rig.after(0);
    expect(rig.add(1, 30).after(0)).toEqual([30]);
  });
});

describe('a few callers who write again at once', () => {
  const [near, far] = [{}, {}];

  /** One write over the near link took `usualMs`. Then two blocks of three have been in flight for `tookMs`. */
  function afterLatencies(usualMs: number, tookMs: number): Rig {
    const rig = new Rig().add(1, 1);
    rig.after(0);
    rig.after(usualMs);
    rig.answer(0, near).add(1, 3).add(2, 3).after(0);
    rig.after(tookMs);
    return rig;
  }

  it('are batched together while their server is congested', () => {
    const rig = afterLatencies(4, 40);
    expect(rig.answer(1, near).add(1, 3).after(0)).toEqual([]);
    expect(rig.answer(2, near).add(1, 3).after(0)).toEqual([6]);
  });

  it('wait no longer than 50 ms', () => {
    const rig = afterLatencies(4, 200);
    rig.answer(1, near).add(1, 3).after(0);
    expect([rig.after(49), rig.after(1)]).toEqual([[], [3]]);
  });

  it('are sent at once when a call with a near deadline joins them', () => {
    const rig = afterLatencies(4, 40);
    expect(rig.answer(1, near).add(1, 3).after(0)).toEqual([]);
    expect(rig.add(2, 1, { deadlineMs: 200 }).after(0)).toEqual([3, 1]);
  });

  it('are sent at once when so many calls with a near deadline join them that they are no longer few', () => {
    const rig = afterLatencies(4, 200);
    expect(rig.answer(1, near).add(1, 3).after(0)).toEqual([]);
    expect(rig.add(2, 60, { deadlineMs: 210 }).after(0)).toEqual([3, 60]);
  });

  it('do not wait after a retried or refused write', () => {
    expect(afterLatencies(4, 40).answer(1).add(1, 3).after(0)).toEqual([3]);
  });

  it('do not wait for a server that is always slow, nor after a short delay, nor with large values', () => {
    expect(afterLatencies(30, 40).answer(1, near).add(1, 3).after(0)).toEqual([3]);
    expect(afterLatencies(4, 40).answer(1, far).add(1, 3).after(0)).toEqual([3]);
    expect(afterLatencies(1, 9).answer(1, near).add(1, 3).after(0)).toEqual([3]);
    expect(afterLatencies(4, 40).answer(1, near).add(1, 3, { weight: 4096 }).after(0)).toEqual([3]);
  });
});

it('a server counts as congested for thousands of slow writes, but not permanently', () => {
  const [congestion, link] = [new Congestion(), {}];
  congestion.note(link, 2);
  const verdicts = Array.from({ length: 20_000 }, () => congestion.note(link, 60));
  expect(verdicts.indexOf(false)).toBeGreaterThan(10_000);
});
