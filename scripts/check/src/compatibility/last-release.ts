/** The release whose tests run against this build, and those of its tests that are left out or expected to fail. */
import { CHANGED_INTERFACES } from './changed-interfaces.ts';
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
  {
    file: 'packages/client/test/buckets/update.ci.test.ts',
    literal: 'full',
    reason: 'The test imports a constant from a file whose own imports are gone.',
  },
  {
    file: 'packages/client/test/indexes/reindex.ci.test.ts',
    literal: 'repairs what other programs have written, deleted and touched',
    reason: "The servers now delete a deleted record's entry, so it is a race whether `reindex` counts that entry.",
  },
  {
    file: 'packages/client/test/indexes/reindex.ci.test.ts',
    literal: 'deletes the entries, except those of records that are written meanwhile',
    reason: 'With several partitions, the servers delete the entries after `clear()`, which races the assertion.',
  },
  {
    file: 'packages/kvorum/test/process/open-sharing.release.test.ts',
    literal: 'processes that start at once get one server, which outlives its starter and survives a kill',
    reason: "The test may take a killed server for its successor. This release's version waits for the successor.",
  },
  {
    file: 'packages/cli/test/deprecated-entry.test.ts',
    literal: '@kvorum/client/cli runs scripts and commands',
    reason: 'The entry point is gone.',
  },
  {
    file: 'packages/cli/test/deprecated-entry.test.ts',
    literal: '@kvorum/client/cli names the package to install when it is missing',
    reason: 'The entry point is gone.',
  },
  {
    file: 'packages/client/test/write-options.test.ts',
    literal: 'kvorum.client.10',
    reason: 'The client refuses a server of 0.1.',
  },
  {
    file: 'packages/client/test/write-options.test.ts',
    literal: 'kvorum.client.11',
    reason: 'The client refuses a server of 0.2.',
  },
  {
    file: 'packages/client/test/watch/watch.test.ts',
    literal: 'a watch resets when the history has moved on at every member, and a mirror reports the differences',
    reason: 'Two partitions keep more changes than the test writes, so it would wait for a reset until its timeout.',
  },
  {
    file: 'packages/redis/test/long-keys.test.ts',
    literal: 'before the finalize, "%s" with a key over 1,000 bytes fails without affecting its pipeline',
    reason: 'No gateway runs below cluster version 7, so the blocking command would wait.',
  },
];

export const EXPECTED_DIFFERENCES: readonly Difference[] = [...REPLACED_DEFAULTS, ...CHANGED_INTERFACES];
