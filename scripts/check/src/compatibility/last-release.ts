/** The release whose tests run against this build, and those of its tests that are left out or expected to fail. */
import type { LeftOut } from './public-tests.ts';
import { REPLACED_DEFAULTS } from './replaced-defaults.ts';
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = 'f463d76b';

export const LEFT_OUT: readonly LeftOut[] = [
  {
    file: 'packages/client/test/transactions/reservations.test.ts',
    literal: 'pause',
    reason: "The tests leave a write inside a transaction's function unawaited, so its refusal is an unhandled error.",
  },
];

export const EXPECTED_DIFFERENCES: readonly Difference[] = REPLACED_DEFAULTS;
