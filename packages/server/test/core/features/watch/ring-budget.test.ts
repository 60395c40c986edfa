import { defaultLimits, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { ChangeRing } from '../../../../src/core/features/watch/change-ring.ts';
import { RingBudget } from '../../../../src/core/features/watch/ring-budget.ts';

it('trims the rings that the history can replace before one with prepared events', () => {
  const budget = new RingBudget({ ...defaultLimits, watchHistoryBytesPerNodeMax: 1e6 }, () => 12, { set: () => 0 });
  const rings = [`${hiddenKinds.event}nonce and channel`, 'key'].map((name) => {
    const ring = new ChangeRing(() => undefined);
    ring.prepared(1, [{ key: mapKeyToBytes(name), value: new Uint8Array(600_000) }]);
    budget.charge(ring);
    return ring;
  });
  expect(rings.map(({ floor }) => floor)).toEqual([0, 1]);
});

it('gives the only partition the rings of twelve, and trims its ring after a split', () => {
  let partitions = 1;
  const limits = { ...defaultLimits, watchHistoryBytesPerGroupMax: 100_000 };
  const budget = new RingBudget(limits, () => partitions, { set: () => 0 });
  const ring = new ChangeRing(() => undefined);
  ring.prepared(1, [{ key: mapKeyToBytes('key'), value: new Uint8Array(1_000_000) }]);
  budget.charge(ring);
  expect(ring.floor).toBe(0);
  partitions = 2;
  budget.charge(ring);
  expect(ring.floor).toBe(1);
});
