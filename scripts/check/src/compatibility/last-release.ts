/** The release whose tests run against this build, and those of its tests that are left out or expected to fail. */
import type { LeftOut } from './public-tests.ts';
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = 'b1ecd312';

const DIALS_NOWHERE: readonly LeftOut[] = [
  'packages/cli/test/process.release.test.ts',
  'packages/client/test/connect.test.ts',
  'packages/kvorum/test/program.ci.test.ts',
].map((file) => ({
  file,
  literal: 'nowhere',
  reason: 'A host without a port is no longer refused, so the client would dial this one.',
}));

export const LEFT_OUT: readonly LeftOut[] = [
  ...DIALS_NOWHERE,
  {
    file: 'packages/http/test/keys.test.ts',
    literal: 'lost?level=eventual',
    reason:
      'The test expects the latest put from an eventual read, which a follower may lack until the next heartbeat. ' +
      'Its failure leaves the cluster partitioned for the later tests.',
  },
];

export const EXPECTED_DIFFERENCES: readonly Difference[] = [
  {
    file: 'packages/redis/test/process/import-sources.ci.test.ts',
    title: 'an import from Redis > fails for a replica that has never synced, and copies one that has lost its primary',
    failure: 'REPLICAOF NO ONE',
    reason: 'refusal became a success',
    change: 'A source with keys is imported, with a warning, as in 0.5.',
  },
  {
    file: 'packages/client/test/refused-options.test.ts',
    title: 'refuses to create a client of "db"',
    failure: 'to throw an error',
    reason: 'refusal became a success',
    change: 'A host without a port means port 45678.',
  },
  {
    file: 'packages/redis/test/gateway.ci.test.ts',
    title: 'bad input > fails alone in its pipeline',
    failure: 'unsupported',
    reason: 'refusal became a success',
    change: 'GEOADD is supported, so without arguments it gets the error of a wrong arity.',
  },
  {
    file: 'packages/redis/test/alternatives.test.ts',
    title: "a missing command's error begins as in Redis, and ends with its alternative",
    failure: 'wrong number of arguments',
    reason: 'refusal became a success',
    change: 'The GEO commands are no longer missing.',
  },
];
