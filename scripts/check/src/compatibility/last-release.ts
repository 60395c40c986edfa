/** The release whose tests run against this build, and those of its tests that are expected to fail. */
import type { Difference } from './verdict.ts';

export const LAST_RELEASE = '61d75fd2';

export const EXPECTED_DIFFERENCES: readonly Difference[] = [
  {
    file: 'packages/redis/test/gateway.ci.test.ts',
    title: 'bad input > fails alone in its pipeline',
    failure: "wrong number of arguments for 'xreadgroup' command",
    reason: 'refusal became a success',
    change: 'Values above 1 MiB and XREADGROUP are no longer refused.',
  },
  {
    file: 'packages/redis/test/large.ci.test.ts',
    title: 'refuses a request beyond the limits of its budget, and writes nothing',
    failure: "to contain 'exceeds 6291456 bytes'",
    reason: 'refusal became a success',
    change: 'A request with few arguments can have 9 MiB at any budget, so that a value of 8 MiB fits.',
  },
  {
    file: 'packages/redis/test/process/differential.ci.test.ts',
    title: "the gateway replies as redis-server does > except to \"return redis.call('xinfo', 'stream', 'absent')\"",
    failure: '-ERR no such key',
    reason: 'refusal became a success',
    change: 'XINFO is served, and answers as in Redis.',
  },
  {
    file: 'packages/redis/test/process/import.ci.test.ts',
    title: 'an import from Redis > names what it leaves out',
    failure: '2 keys imported from redis, 2 left out',
    reason: 'refusal became a success',
    change: 'An import copies values above 1 MiB and consumer groups.',
  },
];
