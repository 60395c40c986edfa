import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import type { Block } from '../../src/core/state/task.ts';
import { Batcher } from '../../src/core/data-path/batcher.ts';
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

  /** The sizes of the blocks that leave within that time. */
  after(ms: number): number[] {
    const { length } = this.left;
    this.clock.advance(ms);
    return this.left.slice(length).map(({ calls }) => calls.length);
  }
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
