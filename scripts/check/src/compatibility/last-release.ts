/** The release whose tests run against this build, and those of its tests that are left out. */
import type { LeftOut } from './public-tests.ts';

export const LAST_RELEASE = '31c3686c';

export const LEFT_OUT: readonly LeftOut[] = [];
