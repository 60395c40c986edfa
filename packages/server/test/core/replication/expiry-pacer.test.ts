import { expect, it } from 'vitest';
import { ExpiryPacer } from '../../../src/core/replication/expiry-pacer.ts';
import { FEW_TOMBSTONE_BYTES } from '../../../src/core/state/tombstone-limit.ts';

function rig() {
  const log = { applied: 5, length: 5, needsPause: false };
  const pacer = new ExpiryPacer({
    appliedIndex: () => log.applied,
    logLength: () => log.length,
    needsPause: () => log.needsPause,
  });
  pacer.bytesMax = 50_000;
  const append = (nowMs: number, hasUse = true): number => {
    const limit = pacer.take(hasUse, nowMs);
    log.length += 1;
    return limit;
  };
  return { log, append };
}

it('gives the full limit to one entry at a time, and only to one that has a use for it', () => {
  const { log, append } = rig();
  expect([append(0, false), append(1), append(2)]).toEqual([0, 50_000, 0]);
  log.applied = 6;
  expect(append(3)).toBe(0);
  log.applied = 7;
  expect(append(4)).toBe(50_000);
});

it('gives a small limit once a second during a pause, however many entries there are', () => {
  const { log, append } = rig();
  log.needsPause = true;
  expect([0, 1, 999, 1000].map((nowMs) => append(nowMs))).toEqual([FEW_TOMBSTONE_BYTES, 0, 0, FEW_TOMBSTONE_BYTES]);
});
