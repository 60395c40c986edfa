import { expect, it } from 'vitest';
import { nextAction } from '../../src/core/procedures/contention.ts';

it.each([
  ['a writer', {}, 'reserve'],
  ['a writer whose rivals share its queue', { canQueue: true }, 'queue'],
  ['a reader', { readOnlyStreak: 1, canQueue: true }, 'retry'],
  ['a starved reader', { readOnlyStreak: 4 }, 'reserve'],
  ['a reader whose snapshot was lost', { readOnlyStreak: 5 }, 'retry'],
  ['a transaction without time', { mayRepeat: false, canQueue: true }, 'fail'],
])('chooses the next action of %s', (_, loss, action) => {
  expect(nextAction({ readOnlyStreak: 0, mayRepeat: true, canQueue: false, ...loss })).toBe(action);
});
