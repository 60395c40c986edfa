/** The tests of the last release that expect a default which the changelog lists as replaced. */
import type { Difference } from './verdict.ts';
import { differencesFor } from './verdict.ts';

const replaced = differencesFor('replaced default');

export const REPLACED_DEFAULTS: readonly Difference[] = [
  ...replaced('--identity refuses an unencrypted backup.', [
    'kvorum/test/process/scheduled-backups.release.test.ts',
    'the backup is not encrypted',
    'an encrypted backup in several parts is opened by age, and restored from the bucket',
  ]),
  ...replaced(
    'The backup of an unfinished restore gives the exit status 3.',
    [
      'cli/test/backup/places.ci.test.ts',
      'expected { status: 3, …(2) } to match object { Object',
      'a backup during an unfinished restore > succeeds, verifies and restores with a warning, but is refused with --delete',
    ],
    [
      'kvorum/test/process/s3-credentials.release.test.ts',
      'unfinished restore',
      'verify signs with the key AssumeRoleWithWebIdentity-1, and the SDK prints nothing',
      'verify signs with the key container-1, and the SDK prints nothing',
      'verify signs with the key metadata-1, and the SDK prints nothing',
      'verify signs with the key AssumeRole-2, and the SDK prints nothing',
      'verify signs with the key process, and the SDK prints nothing',
    ],
  ),
  ...replaced(
    'A script stops at its first failure.',
    [
      'cli/test/expiry-commands.test.ts',
      "expected [ { error: { code: 'usage', …(3) } } ] to match",
      'a TTL beyond the limits applies nothing',
    ],
    [
      'cli/test/locks.test.ts',
      'expected [ { error: { …(4) } } ] to match object [ …(7) ]',
      'guarded writes succeed only while the lock is held',
    ],
    [
      'cli/test/script.ci.test.ts',
      'expected 1 to be 3',
      'a line that fails does not stop the script; the first failure is the status',
      'a quote that is never closed is an error at the line where it was opened, and nothing behind it runs',
    ],
    [
      'cli/test/script.ci.test.ts',
      "expected { status: 4, out: '', …(1) } to match object {",
      'a write whose outcome is unknown gives 4, and the script goes on',
    ],
    [
      'cli/test/script.ci.test.ts',
      "expected 'OK version 2\\n' to be 'OK version 2\\nGöte\\nborg'",
      'scripts as editors save them > UTF-8 > is read correctly with the line ending "\\n"',
      'scripts as editors save them > UTF-8 > is read correctly with the line ending "\\r\\n"',
      'scripts as editors save them > UTF-8 > is read correctly with the line ending "\\r"',
      'scripts as editors save them > UTF-16LE > is read correctly with the line ending "\\n"',
      'scripts as editors save them > UTF-16LE > is read correctly with the line ending "\\r\\n"',
      'scripts as editors save them > UTF-16LE > is read correctly with the line ending "\\r"',
    ],
    [
      'cli/test/script.ci.test.ts',
      "expected [] to deeply equal [ 'get url' ]",
      'no command of a line runs if one of them is unknown',
    ],
    [
      'cli/test/script.ci.test.ts',
      'to be greater than 800',
      'a parallel script prints the same as a sequential one, apart from versions',
    ],
    [
      'cli/test/transactions.test.ts',
      "expected '{d}2\\n' to be '{d}2\\n{d}3\\n'",
      'commands run outside a transaction again after discard or a failed block',
    ],
    [
      'kvorum/test/process/history.release.test.ts',
      'expected \'{"error":{"code":"forbidden","message…\' to match',
      'names the token of a change, and keeps history and its settings within the rights of a token',
    ],
  ),
  ...replaced(
    'A revert restores the deadline of a value, and refuses a value that is past it.',
    [
      'cli/test/revert-ttls.test.ts',
      "expected { command: 'revert', …(9) } to match object {",
      'counts the keys that a prefix revert leaves permanent, in the preview and in the result',
    ],
    [
      'cli/test/revert-ttls.test.ts',
      'to match /^OK version',
      'says so for one key, unless it keeps a TTL or gets its own back',
    ],
    [
      'client/test/buckets/history.test.ts',
      'to be less than or equal to 60000',
      "gives a reverted key the bucket's TTL, or its original TTL with restoreTtl",
    ],
    [
      'client/test/history.test.ts',
      'actual value must be',
      'revert > writes an earlier value again, keeps the TTL, and can undo or redo a deletion',
    ],
    [
      'client/test/indexes/against-scans.ci.test.ts',
      'has expired by now',
      'look-ups equal filtered scans > in a short run',
      'look-ups equal filtered scans > with seed 1',
      'look-ups equal filtered scans > with seed 2',
      'look-ups equal filtered scans > with seed 3',
      'look-ups equal filtered scans > with seed 4',
      'look-ups equal filtered scans > with seed 5',
      'look-ups equal filtered scans > with seed 6',
      'look-ups equal filtered scans > with seed 7',
      'look-ups equal filtered scans > with seed 8',
    ],
    [
      'client/test/revert-prefix.ci.test.ts',
      'to be undefined',
      'revertPrefix > restores TTLs on request, and no key whose lease has ended',
    ],
    [
      'client/test/revert-prefix.ci.test.ts',
      'expected [ undefined, undefined, …(2) ] to deeply equal [',
      'revertPrefix > makes a permanent key permanent again, and keeps the present TTL of another',
    ],
  ),
  ...replaced(
    'An export shows one instant, and holds deadlines.',
    [
      'cli/test/transfer/commands.ci.test.ts',
      'expected [ Array(2) ] to deeply equal [ Array(2) ]',
      'export --snapshot has the values and TTLs of one instant, and no leased keys',
    ],
    [
      'cli/test/transfer/commands.ci.test.ts',
      'expected \'{"key":"a","value":"Göteborg"}\\n{"key…\' to be',
      'the export fixture imports, and exports again in the same format',
    ],
    ['cli/test/transfer/commands.ci.test.ts', '"value":"old"', 'export pairs a TTL with the value that it belongs to'],
    ['cli/test/transfer/commands.ci.test.ts', 'expected +0 to be 2', 'the output of a failed export is refused'],
  ),
  ...replaced('An update that returns undefined for an existing key is refused.', [
    'client/test/buckets/bucket.test.ts',
    'returned undefined',
    'updates without losing a write or the TTL, and deletes on undefined',
  ]),
  ...replaced(
    "A write through the client inside a transaction's function is refused.",
    [
      'client/test/buckets/update.ci.test.ts',
      'inside the function',
      'runs an update that a callback of the same key starts',
    ],
    ['client/test/call-error.test.ts', 'inside the function', 'names the first key of a transaction that conflicts'],
    [
      'client/test/indexes/indexes.test.ts',
      'inside the function',
      'a unique index > is read by a transaction with its own writes, and makes it conflict',
    ],
    [
      'client/test/tracing.test.ts',
      'inside the function',
      "counts a transaction's attempts, and runs its function in a bound store",
    ],
    [
      'client/test/transactions/across-partitions.ci.test.ts',
      'inside the function',
      'does not deadlock if a retried transaction awaits another one on the same key',
      'retries a transaction that read two keys as absent which were never absent together',
    ],
    [
      'client/test/transactions/reservations.test.ts',
      'inside the function',
      'reports the reads and commits to onServed, and no reservation',
      'still conflicts with a function that awaits its own write',
    ],
    [
      'client/test/transactions/transaction.test.ts',
      'inside the function',
      'repeats reads, and retries if a key that was absent has been created',
      'retries a read-only body that returns after inconsistent reads',
      'retries a read-only body that throws after inconsistent reads',
      'passes on an exception after consistent reads, and writes nothing',
      'ends with a conflict after the last attempt',
      'stops retrying when its signal is aborted, its time is up or its client closes',
    ],
  ),
  ...replaced(
    'A plain string is an idempotency key.',
    [
      'client/test/idempotency-key.test.ts',
      'expected { value: 2n, version:',
      'refuses other arguments, a key without a date or from the future, and a call that cannot be repeated',
    ],
    ['client/test/idempotency-key.test.ts', 'instead of rejecting', 'takes no value of a header for an own key'],
    [
      'client/test/idempotency-key.test.ts',
      'already used for a different request',
      'names idempotencyKeyFrom in every message about a plain id, and never denies the option',
    ],
    [
      'client/test/indexes/indexes.test.ts',
      'instead of rejecting',
      'a bucket with {} > creates only an absent key',
      'a bucket with { indexes: { email: { unique: true, key: [Function key] }, team: { key: [Function key] } } } > creates only an absent key',
    ],
  ),
  ...replaced(
    "A namespace's prefix must end in a separator.",
    [
      'client/test/namespaces/model.ci.test.ts',
      'ends in a letter or a digit',
      'gives the results of a plain client, and spares its neighbours (seed 1)',
    ],
    [
      'client/test/namespaces/namespace.test.ts',
      'ends in a letter or a digit',
      'the prefix > is added as it is, after those of the enclosing namespaces',
      'the prefix > counts against the length of keys and lock names',
      'reverts only its own keys, and reports them by their names',
    ],
  ),
  ...replaced('The client has the method outsideTransaction, and two internal ones.', [
    'client/test/namespaces/namespace.test.ts',
    "expected [ 'accessToken', 'add', …(56) ] to deeply equal [",
    'the members of a client > are each confined, without keys, or refused',
  ]),
  ...replaced(
    'A read outside the Redis port refuses the link of a large Redis value.',
    ['http/test/openapi.test.ts', 'getKey 409', 'describes the responses of every route'],
    [
      'kvorum/test/partial-restore/releases.release.test.ts',
      'large Redis value',
      'restoring each database of 3d80a38d.backup gives what a whole restore gives',
      'restoring each database of 61d75fd2.backup gives what a whole restore gives',
      'restoring each database of b1ecd312.backup gives what a whole restore gives',
      'restoring each database of void-link.backup gives what a whole restore gives',
    ],
  ),
  ...replaced(
    'The server of an opened directory has a private socket, and its Redis port a password.',
    [
      'kvorum/test/process/open-directories.release.test.ts',
      '/PORTS',
      'the command line reaches an open directory at the port in PORTS',
    ],
    [
      'kvorum/test/process/open-directories.release.test.ts',
      'Object.is equality',
      "the guide's steps make a directory the first node of a cluster that survives its loss",
    ],
    [
      'kvorum/test/process/open-sharing.release.test.ts',
      'argument must be specified',
      'sharing > a connection that sends something else to the hold port is closed',
    ],
    [
      'kvorum/test/process/open-sharing.release.test.ts',
      'redis://default:',
      'restarts > the ports stay from run to run, until another program or another store takes them',
    ],
    [
      'kvorum/test/process/open-sharing.release.test.ts',
      'expected [ Array(1) ] to deeply equal [ StringContaining{…}',
      'restarts > a client follows a restart whose ports are taken',
    ],
  ),
  ...replaced(
    'open(undefined) is refused.',
    [
      'kvorum/test/process/open-kills.release.test.ts',
      'expected { status: 1, …(1) } to deeply equal { status: +0,',
      'with a temporary directory, killing > the server when the directory is made leaves nothing',
      'with a temporary directory, killing > the server when the format is written leaves nothing',
      'with a temporary directory, killing > the server when the state is made leaves nothing',
      'with a temporary directory, killing > the server when the client connects leaves nothing',
    ],
    [
      'kvorum/test/process/open-kills.release.test.ts',
      'no write within',
      'with a temporary directory, killing > the server when the client closes leaves nothing',
    ],
  ),
  ...replaced(
    'An import copies all shards, and exits with status 3 after an omission.',
    [
      'redis/test/process/import-sources.ci.test.ts',
      'expected { status: 3, …(2) } to match object { status: +0,',
      'an import from Redis > fails for an empty replica that has never synced, and copies a frozen primary or a replica without a link',
    ],
    [
      'redis/test/process/import-sources.ci.test.ts',
      'expected { status: +0, …(2) } to match object { status: +0,',
      'an import from Redis > counts the shards of a Redis Cluster, and with --all-shards copies all of them or none',
    ],
  ),
  ...replaced('The command `keys` omits index keys.', [
    'kvorum/test/process/indexes.release.test.ts',
    "expected 'users/ada\\n' to be 'users#index#uemail,",
    'survives a backup and an export',
  ]),
  ...replaced('A new directory of `open` has one partition.', [
    'kvorum/test/process/open-sharing.release.test.ts',
    "to contain '12 partitions'",
    "sharing > the application's variables do not reach the server",
  ]),
  ...replaced('A KVORUM_URL that holds no connection URL is refused.', [
    'client/test/tls.test.ts',
    'holds neither a connection URL nor a directory',
    'a connection URL > KVORUM_URL=wss://db:7 and the argument undefined mean the host 127.0.0.1',
  ]),
];
