import { describe, expect, it } from 'vitest';
import type { GroupNeed } from '../../../src/adapters/storage/write-ahead-log/retention.ts';
import { retention } from '../../../src/adapters/storage/write-ahead-log/retention.ts';

const SEGMENT = 1000;
const need = (oldestSegment: number, bytes = 0, oldestBytes = SEGMENT): GroupNeed => {
  return { oldestSegment, oldestBytes, bytes };
};

describe('the segments that the log keeps', () => {
  it('start with the oldest segment that any group needs', () => {
    expect(retention([need(7), need(5), need(9)], 9, SEGMENT).oldest).toBe(5);
    expect(retention([need(9)], 9, SEGMENT).oldest).toBe(9);
  });

  it('are the newest alone when no group has written yet', () => {
    expect(retention([], 3, SEGMENT)).toEqual({ oldest: 3, copies: false, filesMax: 4 });
  });

  it('are compacted by copying once they exceed four plus twice the live data', () => {
    expect(retention([need(1)], 4, SEGMENT).copies).toBe(false);
    expect(retention([need(1)], 5, SEGMENT).copies).toBe(true);
    const busy = need(20, 3 * SEGMENT);
    expect(retention([need(11), busy], 20, SEGMENT)).toEqual({ oldest: 11, copies: false, filesMax: 10 });
    expect(retention([need(10), busy], 20, SEGMENT)).toEqual({ oldest: 10, copies: true, filesMax: 10 });
  });

  it('are compacted by copying if there are more than four and the oldest holds almost no live data', () => {
    const busy = need(20, 9 * SEGMENT);
    expect(retention([need(10, 0, 10), need(10, 0, 5), busy], 20, SEGMENT).copies).toBe(true);
    expect(retention([need(10, 0, 10), need(10, 0, 6), busy], 20, SEGMENT).copies).toBe(false);
    expect(retention([need(11, 0, 100), need(10, 0, 15), need(11, 0, 100), busy], 20, SEGMENT).copies).toBe(true);
    expect(retention([need(17, 0, 0), busy], 20, SEGMENT).copies).toBe(false);
  });
});
