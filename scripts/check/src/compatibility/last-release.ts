/** The release whose tests run against this build, and those of its tests that are expected to fail. */
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = 'b1ecd312';

export const EXPECTED_DIFFERENCES: readonly Difference[] = [];
