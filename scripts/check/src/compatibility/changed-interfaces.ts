/** The tests of the last release that expect something removed or rebuilt, or that lack an added field. */
import type { Difference } from './verdict.ts';
import { differencesFor } from './verdict.ts';

const removed = differencesFor('removed support');
const added = differencesFor('added field');
const harmless = differencesFor('intended change that breaks no program');

export const CHANGED_INTERFACES: readonly Difference[] = [
  ...added(
    'The status has a verdict, and lists faulty nodes.',
    ['cli/test/cluster-view.test.ts', 'health', '"groups", "nodes" and "status" show a node that does not answer'],
    ['cli/test/commands.test.ts', 'health', '--json > prints status, where, nodes and group as one object each'],
  ),
  ...added(
    'INFO has a section CPU, and more statistics.',
    [
      'redis/test/info.test.ts',
      "expected 'Server Clients Memory",
      ...['[]', '["default"]', '["memory","ALL"]', '["everything"]'].map(
        (words) =>
          `INFO with the arguments ${words} has the sections "Server Clients Memory Persistence Stats Replication Cluster Keyspace"`,
      ),
    ],
    ['redis/test/info.test.ts', 'to deeply equal', 'the totals include a closed connection and its commands'],
  ),
  ...removed(
    'UTF-16 needs a byte order mark.',
    [
      'cli/test/script.ci.test.ts',
      "expected '' to be",
      'scripts as editors save them > UTF-16BE > is read correctly with the line ending "\\n"',
      'scripts as editors save them > UTF-16BE > is read correctly with the line ending "\\r\\n"',
      'scripts as editors save them > UTF-16BE > is read correctly with the line ending "\\r"',
    ],
    [
      'kvorum/test/cluster-file.test.ts',
      'is binary data',
      'a cluster file > saved with UTF-16BE > gives the same cluster as plain UTF-8',
      'a cluster file > saved with UTF-16BE > has its errors reported at the right line',
    ],
  ),
  ...removed(
    'Only a list of exact names is refused among unknown options.',
    [
      'client/test/application-settings.test.ts',
      'no dry run',
      'a client ignores the setting preview with a warning, but a write refuses it',
      'a client ignores the setting simulate with a warning, but a write refuses it',
    ],
    [
      'client/test/refused-options.test.ts',
      'instead of rejecting',
      'put refuses unknown options that are unsafe to ignore',
      'cas refuses unknown options that are unsafe to ignore',
      'add refuses unknown options that are unsafe to ignore',
      'delete refuses unknown options that are unsafe to ignore',
      'accepts harmless values in shared options, but refuses unsafe values of the same options',
    ],
    [
      'client/test/refused-options.test.ts',
      'expected function to throw',
      'refuses to create a client of {"sevrers":"x"}',
      'refuses to create a client of {"baseURL":"x"}',
      'refuses to create a client of {"requireTls":true}',
      'refuses to create a client of {"nodes":[{"host":"db","port":7}]}',
    ],
  ),
  ...removed('Results have no served.index.', [
    'client/test/connect.test.ts',
    '"index"',
    'operations > put, get, cas and delete return their results with versions and the serving node',
    'operations > onServed is called for a get of an absent key',
  ]),
  ...removed('Clients and servers before 0.7 are refused, with the names of both releases.', [
    'client/test/connect.test.ts',
    'the server runs release',
    'invalid input and connection failures > servers of another protocol version > connect fails at once, and names both versions',
    'invalid input and connection failures > servers of another protocol version > put and inspect fail with unsupported-version',
  ]),
  ...removed(
    'A client uses no cluster below cluster version 7.',
    [
      'client/test/connect.test.ts',
      'layout 7',
      'status events > report the current state, then a disconnect and a reconnect, and end on close',
    ],
    [
      'client/test/transactions/finalize.test.ts',
      'unsupported-version',
      'refuses atomic across partitions until the finalize',
      'refuses transaction across partitions until the finalize',
      'refuses a read-only transaction across partitions until the finalize, but not getMany',
      'refuses writes and snapshots across partitions under a register protocol',
    ],
    ['redis/test/keyspace-events.test.ts', 'needs cluster version 6', 'refuses CONFIG SET before the finalize'],
  ),
  ...removed('The name localhost is resolved like any other.', [
    'client/test/tls.test.ts',
    "host: 'localhost'",
    'a connection URL > KVORUM_URL=kvorum://db and the argument "localhost" mean the host 127.0.0.1',
  ]),
  ...harmless('The gateway compiles its Lua engine without a code cache.', [
    'kvorum/test/program.ci.test.ts',
    'to deeply equal { out:',
    "V8 accepts the build's code cache",
  ]),
];
