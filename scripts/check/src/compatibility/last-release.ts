/** The release whose tests run against this build, and those of its tests that are expected to fail. */
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = '61d75fd2';

export const EXPECTED_DIFFERENCES: readonly Difference[] = [
  {
    file: 'packages/redis/test/process/import.ci.test.ts',
    title: 'an import from Redis > keeps to the prefixes of a token, and fits a quota without spare room',
    failure: '"err": "the source has served commands that Kvorum lacks',
    reason: 'intended change that breaks no program',
    change: 'An import warns on standard error of commands that the source has served and Kvorum lacks.',
  },
];
