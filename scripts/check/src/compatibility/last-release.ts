/** The release whose tests run against this build, and those of its tests that are expected to fail. */
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = 'b1ecd312';

export const EXPECTED_DIFFERENCES: readonly Difference[] = [
  {
    file: 'packages/redis/test/process/import-sources.ci.test.ts',
    title: 'an import from Redis > fails for a replica that has never synced, and copies one that has lost its primary',
    failure: 'REPLICAOF NO ONE',
    reason: 'refusal became a success',
    change: 'A source with keys is imported, with a warning, as in 0.5.',
  },
];
