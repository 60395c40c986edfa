/** The bound on what a link retransmits. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { RepeatBudget } from '../../src/node/repeat-budget.ts';
import { systemClock } from '../../src/node/stdio.ts';

const ITEM_LENGTH_MAX = 40_000;

const steps = fc.array(
  fc.record({
    waitMs: fc.nat(150),
    mayOverdraw: fc.boolean(),
    items: fc.array(fc.record({ length: fc.integer({ min: 1, max: ITEM_LENGTH_MAX }) })),
  }),
  { size: 'medium' },
);

it('grants a prefix of the items, and in all at most 16 KiB, 160 characters per millisecond and one overdraft', () => {
  const property = fc.property(steps, (all) => {
    let [nowMs, granted] = [0, 0];
    const budget = new RepeatBudget({ ...systemClock, monotonicMs: () => nowMs });
    for (const { waitMs, mayOverdraw, items } of all) {
      nowMs += waitMs;
      const taken = mayOverdraw ? budget.takeOrOverdraw(items) : budget.take(items);
      expect(taken).toEqual(items.slice(0, taken.length));
      for (const { length } of taken) granted += length;
      expect(granted).toBeLessThanOrEqual(16 * 1024 + 160 * nowMs + ITEM_LENGTH_MAX);
    }
  });
  fc.assert(property, { seed: 1 });
});

it('an idle link saves up no more than 16 KiB', () => {
  let nowMs = 0;
  const budget = new RepeatBudget({ ...systemClock, monotonicMs: () => nowMs });
  nowMs = 60_000;
  expect(budget.take(Array.from({ length: 100 }, () => ({ length: 1024 })))).toHaveLength(16);
});
