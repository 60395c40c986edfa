/** The release whose tests run against this build, and those of its tests that are left out. */
import type { LeftOut } from './public-tests.ts';

export const LAST_RELEASE = '31c3686c';

export const LEFT_OUT: readonly LeftOut[] = [
  {
    file: 'packages/client/test/indexes/covering-writes.ci.test.ts',
    literal: 'is a transaction while the index is not built, and is not rejected each time',
    reason: 'It counts requests while the index builds itself in the background.',
  },
  {
    file: 'packages/client/test/indexes/covering-writes.ci.test.ts',
    literal: 'refuses a value whose holder is repaired, and loses its entry again in pass %i',
    reason: "It orders a new client's requests by their number, which the client's spot check changes.",
  },
  {
    file: 'packages/client/test/indexes/migration.ci.test.ts',
    literal: 'begins when the cluster is finalized',
    reason: 'It pretends cluster version 7, and races with the background build.',
  },
];
