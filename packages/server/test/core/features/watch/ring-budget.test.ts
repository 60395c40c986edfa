import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { ChangeRing } from '../../../../src/core/features/watch/change-ring.ts';
import { RingBudget } from '../../../../src/core/features/watch/ring-budget.ts';

it('trims the rings that the history can replace before one with prepared events', () => {
  const budget = new RingBudget(
    { watchHistoryBytesPerGroupMax: 1e9, watchHistoryBytesPerNodeMax: 1e6 },
    { set: () => 0 },
  );
  const rings = [`${hiddenKinds.event}nonce and channel`, 'key'].map((name) => {
    const ring = new ChangeRing(() => undefined);
    ring.prepared(1, [{ key: mapKeyToBytes(name), value: new Uint8Array(600_000) }]);
    budget.charge(ring);
    return ring;
  });
  expect(rings.map(({ floor }) => floor)).toEqual([0, 1]);
});
