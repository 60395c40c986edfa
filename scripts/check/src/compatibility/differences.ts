/** The tests of the last release that expect a default or an interface which the changelog lists as changed. */
import type { Difference } from './verdict.ts';
import { differencesFor } from './verdict.ts';

const replaced = differencesFor('replaced default');
const harmless = differencesFor('intended change that breaks no program');
const removed = differencesFor('removed support');

export const EXPECTED_DIFFERENCES: readonly Difference[] = [
  ...replaced(
    'A cluster refuses other clients during a restore.',
    [
      'cli/test/backup/places.ci.test.ts',
      'to match object',
      'a backup during an unfinished restore > is written, verified and restored with status 3, but is refused with --delete',
    ],
    [
      'cli/test/backup/places.ci.test.ts',
      'a restore is unfinished',
      'a backup during an unfinished restore > is marked even if the restore begins and ends within it, and the next backup is not',
    ],
    [
      'kvorum/test/process/restore-interrupted.release.test.ts',
      'a restore is unfinished',
      'an interrupted restore shows in status, and resumes after a crash without undoing later writes',
    ],
  ),
  ...replaced(
    'Arguments have no escapes, and get escapes only for a terminal.',
    ['kvorum/test/process/import.release.test.ts', 'not found', 'data from etcd arrives byte for byte'],
    [
      'cli/test/commands.test.ts',
      'to deeply equal',
      'text output and exit statuses > bytes that do not print are escaped, and exact with --raw',
      '--json > prints keys and values that are not UTF-8 as base64, with an encoding field',
    ],
    [
      'cli/test/script.ci.test.ts',
      'to contain',
      'scripts as editors save them > a bare CR in quotes stays in the value if lines end with LF',
    ],
    ['cli/test/script.ci.test.ts', 'to be', '-e takes several lines too'],
  ),
  ...replaced(
    'An import refuses JSON output that lacks lifetimes.',
    ['cli/test/transfer/commands.ci.test.ts', 'the output of', 'import reads get --json and mget --json'],
    ['cli/test/transfer/commands.ci.test.ts', 'to deeply equal', 'import reads scan --json, under a prefix'],
  ),
  ...replaced('The JSON codecs refuse an integer that JavaScript rounds.', [
    'client/test/buckets/bucket.test.ts',
    'JavaScript would write',
    'never writes the stored number 1234567890123456789 back as another',
    'never writes the stored number -9007199254740993 back as another',
  ]),
  ...replaced('An update is refused if a new element may be an edited copy.', [
    'client/test/buckets/versions.test.ts',
    'edited copy',
    'follows array elements, and gives a new element nothing of an old one',
    'pairs a changed copy by its id, or else by the order and a description of its own',
  ]),
  ...replaced('A look-up rejects if it meets an invalid record.', [
    'client/test/indexes/look-ups.test.ts',
    'is invalid',
    'with 1 partitions > pass over the invalid records of other writers, and warn',
    'with 1 partitions > pass over an invalid record that has entries, unless the bucket asks for the error',
    'with 4 partitions > pass over the invalid records of other writers, and warn',
    'with 4 partitions > pass over an invalid record that has entries, unless the bucket asks for the error',
  ]),
  ...replaced(
    'The redisUrl of a new store names database 1.',
    [
      'kvorum/test/process/open-containers.release.test.ts',
      'total: 1',
      'containers share a directory, and keep their Redis URLs when the one with the server dies',
    ],
    [
      'kvorum/test/process/open-private.ci.test.ts',
      'to deeply equal',
      'another user reaches neither the server, nor its Redis port, nor its files',
    ],
    [
      'kvorum/test/process/open.test.ts',
      'to be',
      'openers share a server, which gets a Redis port on demand and ends with the last of them',
    ],
  ),
  ...replaced(
    'A bad cursor of a page or of an index has the code bad-cursor.',
    [
      'client/test/indexes/pages.test.ts',
      'bad-cursor',
      'pages and counts > of a bucket follow its keys',
      "a page's cursor > shows nothing, and fits only its query, on any client",
      "a page's cursor > is refused by a scan, whatever its nonce is",
      "a page's cursor > stays short for a long value, and goes stale only among almost equal ones",
    ],
    ['client/test/indexes/indexes.test.ts', 'bad-cursor', 'bad input > refuses bad names, values and options'],
  ),
  ...replaced(
    'An index that is not ready scans its bucket, and reindex() reports a full table.',
    [
      'client/test/indexes/reindex.ci.test.ts',
      'instead of rejecting',
      'an index that is not built > refuses look-ups, takes writes, and keeps its values unique',
      'reindex > reports duplicates, and builds the index once they are gone',
      'reindex > stops at an invalid record, unless the bucket skips it',
      'reindex > follows a changed definition, and drops only the undeclared indexes that are named',
      'reindex > does not finish an index that was dropped meanwhile',
    ],
    [
      'client/test/indexes/several-values.test.ts',
      'instead of rejecting',
      'an index with several values per record > is another index than one that is declared with key under its name',
    ],
    [
      'client/test/indexes/migration.ci.test.ts',
      'no room to register',
      'the registration of an index > is left out with one warning if the cluster has no room, and the index works without it',
    ],
  ),
  ...replaced(
    'A record with an absent part of a tuple is in the index.',
    [
      'client/test/indexes/indexes.test.ts',
      'undated',
      'a range > has bounds, prefixes, a limit and a cursor, in both directions',
    ],
    [
      'client/test/indexes/several-values.test.ts',
      'a length of 4 but got 5',
      'an index with several values per record > finds a record under each value, and follows its changes',
    ],
  ),
  ...replaced('A changed function of an index gets its own entries, without a warning.', [
    'client/test/indexes/look-ups.test.ts',
    'new name',
    'with 1 partitions > warn of a changed function',
    'with 4 partitions > warn of a changed function',
  ]),
  ...harmless(
    'An index has a further key, its copy list, which a new client reads.',
    [
      'client/test/indexes/indexes.test.ts',
      'expected 4 to be 2',
      'a unique index > finds a record in a new bucket without reindex(), and follows its changes',
    ],
    [
      'client/test/indexes/reindex.ci.test.ts',
      '#copies,',
      'reindex > reads single keys only where the entries differ from the records',
      'index format 1 > is written',
    ],
    [
      'client/test/indexes/covering-writes.ci.test.ts',
      "to deeply equal [ 'atomic' ]",
      'a put in a bucket within one partition > is one request, also in a new client, and replaces the old entries',
    ],
  ),
  ...harmless('An update that keeps its unique value does not read the entry.', [
    'client/test/indexes/covering-writes.ci.test.ts',
    "expected [ 'get', 'atomic' ]",
    'a bucket in several partitions > does not settle for an update that keeps its unique value',
    'a bucket in one partition > does not settle for an update that keeps its unique value',
  ]),
  ...replaced('A subscription begins when its command arrives.', [
    'redis/test/subscription-order.test.ts',
    'to be',
    'a read waits neither for another name nor for another token',
  ]),
  ...harmless(
    "An error that a test makes up gets no reason from its message's wording.",
    ['cli/test/error-reasons.test.ts', 'to match object', 'keeps the reason when it rewords the error of a restore'],
    [
      'client/test/indexes/registration.test.ts',
      'cannot be registered',
      'an index works with a warning if a partition has no memory for it',
    ],
  ),
  ...harmless('The client has fewer undocumented methods.', [
    'client/test/namespaces/namespace.test.ts',
    'to deeply equal',
    'the members of a client > are each confined, without keys, or refused',
  ]),
  ...removed(
    'Programs of 0.7 are refused, and a client needs cluster version 8.',
    [
      'client/test/connect.test.ts',
      'cluster vers',
      'a cluster below version 7 > serves the first call after another program has finalized it',
    ],
    [
      'client/test/connect.test.ts',
      'the server runs',
      'invalid input and connection failures > servers of another protocol version > connect fails at once, and names both releases',
      'invalid input and connection failures > servers of another protocol version > put and inspect fail with unsupported-version',
    ],
    [
      'client/test/connect.test.ts',
      'layout 7',
      'status events > report the current state, then a disconnect and a reconnect, and end on close',
    ],
    [
      'client/test/transactions/register-protocols.test.ts',
      'cluster vers',
      'refuses writes and snapshots across partitions under a register protocol',
    ],
  ),
  ...replaced(
    'Every call refuses an unknown option.',
    [
      'client/test/application-settings.test.ts',
      'has no option',
      'a client ignores the setting ttl with a warning, but a write refuses it',
      'a client ignores the setting lock with a warning, but a write refuses it',
      'a client refuses the setting dryRun',
    ],
    [
      'client/test/idempotency-key.test.ts',
      'cannot honour',
      'names the calls that take a key when another one gets it, and never denies the option',
    ],
    [
      'client/test/namespaces/namespace.test.ts',
      'as its options',
      'an error > is the same for unknown options and extra arguments',
    ],
    [
      'client/test/options.test.ts',
      'has no option',
      'warns once of each unknown option, and lists the known ones',
      'every method warns once of an unknown option, under its own name',
    ],
    [
      'client/test/refused-options.test.ts',
      'has no option',
      'deletePrefix rejects a missing guard and the option lock',
      'only warns of harmless options',
      'accepts harmless values in shared options, but refuses unsafe values of the same options',
      "takes the servers from a program's configuration",
    ],
    [
      'kvorum/test/backup-check.test.ts',
      'as its options',
      'client.verify checks a backup argument, and points to verifyBackup for an unsupported one',
    ],
    [
      'kvorum/test/backup-check.test.ts',
      'has no option',
      "client.verify and client.backup ignore an application's settings, unless one of them names a backup",
    ],
    [
      'kvorum/test/backup-check.test.ts',
      'verify() got',
      'client.verify applies the options after a backup to its check and to the comparison of replicas',
    ],
  ),
  ...removed('The internal context of a client no longer lists the partitions.', [
    'client/test/indexes/covering-writes.ci.test.ts',
    'dataGroups is not a function',
    'a bucket in several partitions > leaves no mark and lists its entries, however it is written',
    'a bucket in several partitions > covers the record of an unaware writer by a touch',
    'a bucket in several partitions > refuses a value while its entry expires, and after it was deleted',
    'a bucket in several partitions > updates a duplicate, which stays marked and keeps its value when the holder goes',
    'a bucket in several partitions > marks one of two duplicates that are updated together and have no entry',
    'a bucket in one partition > leaves no mark and lists its entries, however it is written',
    'a bucket in one partition > covers the record of an unaware writer by a touch',
    'a bucket in one partition > refuses a value while its entry expires, and after it was deleted',
    'a bucket in one partition > updates a duplicate, which stays marked and keeps its value when the holder goes',
    'a bucket in one partition > marks one of two duplicates that are updated together and have no entry',
    'a bucket in several partitions > is cleared of the entries that an unaware writer has put',
  ]),
];
