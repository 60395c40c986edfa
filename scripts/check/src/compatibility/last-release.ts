/** The release whose tests run against this build, and those of its tests that are left out or expected to fail. */
import type { LeftOut } from './public-tests.ts';
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = 'f463d76b';

export const LEFT_OUT: readonly LeftOut[] = [];

export const EXPECTED_DIFFERENCES: readonly Difference[] = [];
