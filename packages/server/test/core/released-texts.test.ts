import { expect, it } from 'vitest';
import { NO_TIME, OVER_BUDGET } from '../../src/core/messages/read-budget.ts';
import { OPEN_SNAPSHOTS } from '../../src/core/features/snapshots/snapshot-host.ts';

it('words its refusals as released peers expect them', () => {
  expect(OVER_BUDGET.message).toBe('too many bytes of read replies are in flight; retry later');
  expect(NO_TIME.message).toBe(
    "this client's reads exceed its share of the node's time; send fewer at once, or retry later",
  );
  expect(OPEN_SNAPSHOTS).toBe('open snapshots');
});
