import { expect, it } from 'vitest';
import { stuckIntentText } from '../src/cluster/status/transaction-view.ts';

it.each([
  [1, 20_000, 'healthy', false],
  [1, 20_000, 'no leader', true],
  [1, 200_000, 'healthy', true],
  [2, 20_000, 'healthy', true],
])('an intent of home %i after %i ms, with group 1 %s, is stuck: %s', (home, ageMs, state, isStuck) => {
  const text = stuckIntentText({ oldestIntent: { group: 3, home, ageMs } }, [{}, { state }]);
  expect(text !== undefined).toBe(isStuck);
});
