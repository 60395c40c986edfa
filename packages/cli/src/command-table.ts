/**
 * The commands: how each is written, what it is for. Parsing, help and completion all read this table.
 */
import type { ArgumentSpec, CommandSpec, FlagSpec } from './command-spec.ts';
import { keyArgument as key, readFlags, sections } from './command-spec.ts';
import { prefixFlags } from './keys/delete-prefix.ts';
import { mgetSpec } from './keys/mget.ts';
import { ttlSpecs } from './keys/ttl.ts';
import { expiryFlags, guardFlags } from './keys/write-flags.ts';
import { leaseSpec } from './leases/lease-command.ts';
import { lockSpecs } from './locks/lock-commands.ts';
import { locksSpec } from './locks/locks-command.ts';
import { transactionSpecs } from './transactions/transaction-commands.ts';
import { transferSpecs } from './transfer/transfer-commands.ts';
import { watchSpec } from './watch/watch-command.ts';

export { commonFlags } from './command-spec.ts';

const prefix: ArgumentSpec = { name: 'PREFIX', kind: 'key', optional: true };
const file: ArgumentSpec = { name: 'FILE', kind: 'text' };
const text = (name: string): ArgumentSpec => ({ name, kind: 'value' });

const rangeFlags: readonly FlagSpec[] = [
  { name: '--from', value: 'KEY', summary: 'start at this key (inclusive)' },
  { name: '--to', value: 'KEY', summary: 'end at this key (exclusive)' },
  ...readFlags,
];
const listFlags: readonly FlagSpec[] = [
  { name: '--limit', value: 'N', summary: 'maximum number of keys' },
  { name: '--reverse', summary: 'list in descending order' },
  { name: '--cursor', value: 'KEY', summary: 'continue after this key, the last one of the previous page' },
  ...rangeFlags,
];
const rangeNotes = [
  'PREFIX is not a pattern: "*" and "?" are ordinary characters.',
  'Keys are sorted bytewise and read in pages. Each page reflects one point in time; concurrent writes may',
  'appear in later pages. --timeout applies to each page.',
];

/** Every escape; `kvorum client --help` shows these lines too. */
export const escapeNotes = [
  'Escapes in keys and values; any other backslash stands for itself:',
  '  in an argument    \\xHH is a byte. An argument that is valid JSON has no escapes.',
  '  at the prompt, in scripts and with -e:',
  '    without quotes  \\xHH is a byte; \\\\ \\" \\\' \\; \\# and "\\ " are the second character',
  '    "..."           \\xHH is a byte; \\\\ \\" \\\' are the second character; \\n \\r \\t are line feed, carriage return, tab',
  "    '...' and JSON  no escapes: write Windows paths and patterns as 'C:\\new\\table'",
  '  after "--"        no escapes, flags, @FILE or "-"; only \\\\ and \\" remain inside "...", as in a shell',
];

const valueNotes = [
  '@FILE reads the value from a file ("~" is the home directory), "-" from standard input (only for a command given as',
  'arguments). Quotes preserve spaces and JSON is stored verbatim. A quote or JSON left open at the end of a line continues',
  'on the next line, so a value can span several lines.',
  '',
  ...escapeNotes,
];

export const commandTable: readonly CommandSpec[] = [
  {
    name: 'get',
    aliases: ['read'],
    section: sections.data,
    summary: 'print the value of a key',
    arguments: [key],
    flags: [
      { name: '--raw', summary: 'print the exact bytes, without a trailing newline (except at the prompt)' },
      ...readFlags,
    ],
    example: 'get city',
    details: ['Non-printable bytes are shown as \\xHH. Exit status 3 if the key does not exist.'],
  },
  mgetSpec,
  {
    name: 'scan',
    aliases: [],
    section: sections.data,
    summary: 'list keys with their values, all or those that begin with PREFIX',
    arguments: [prefix],
    flags: [...listFlags, { name: '--keys', summary: 'list only the keys, like the command "keys"' }],
    example: 'scan user: --limit 10',
    details: ['Each line holds a key, a tab and the value.', ...rangeNotes],
  },
  {
    name: 'keys',
    aliases: [],
    section: sections.data,
    summary: 'list keys, all or those that begin with PREFIX',
    arguments: [prefix],
    flags: listFlags,
    example: 'keys user:',
    details: rangeNotes,
  },
  {
    name: 'count',
    aliases: [],
    section: sections.data,
    summary: 'count keys, all or those that begin with PREFIX',
    arguments: [prefix],
    flags: rangeFlags,
    example: 'count user:',
    details: rangeNotes,
  },
  {
    name: 'put',
    aliases: ['write'],
    section: sections.data,
    summary: 'set the value of a key, replacing any previous value',
    arguments: [key, text('VALUE')],
    flags: [
      ...expiryFlags,
      { name: '--if-version', value: 'N', summary: 'the same as "cas KEY --version N VALUE"' },
      ...guardFlags,
    ],
    example: 'put city Stockholm',
    details: ['Without --ttl, --lease or --keep-ttl the key does not expire, even if it did before.', ...valueNotes],
  },
  {
    name: 'cas',
    aliases: [],
    section: sections.data,
    summary: 'write a value if the current one is as expected (compare and set)',
    arguments: [key, text('EXPECTED'), text('NEXT')],
    flags: [
      { name: '--absent', summary: 'expect that the key does not exist; omit EXPECTED' },
      { name: '--version', value: 'N', summary: 'expect this version of the key; omit EXPECTED' },
      ...expiryFlags,
      ...guardFlags,
    ],
    example: 'cas city Stockholm Göteborg',
    details: [
      'cas KEY --absent NEXT and cas KEY --version N NEXT are the other two forms. If the comparison fails,',
      'nothing is written, the current value is shown, and the exit status is 3.',
      ...valueNotes,
    ],
  },
  {
    name: 'delete',
    aliases: ['del'],
    section: sections.data,
    summary: 'remove a key, or with --prefix all keys that begin with KEY',
    arguments: [key],
    flags: [...prefixFlags, ...guardFlags],
    example: 'delete city',
    details: [
      'Exit status 3 if the key did not exist. A prefix that matches no key is no error.',
      '--prefix deletes in batches, not atomically. If it fails, the error says how many keys were deleted.',
    ],
  },
  {
    name: 'add',
    aliases: ['incr'],
    section: sections.data,
    summary: 'add to a counter and print its new value',
    arguments: [key, { name: 'DELTA', kind: 'text', optional: true }],
    flags: [...expiryFlags, ...guardFlags],
    example: 'add visits 1',
    details: [
      'A counter is a signed 64-bit integer stored as decimal text. An absent key counts as 0, and DELTA defaults to 1.',
      'If the value is not a number or the sum overflows, nothing changes and the exit status is 3.',
      'The counter keeps its TTL or lease, unless --ttl or --lease replaces it.',
      'With both --ttl and --keep-ttl, only a new counter gets the TTL, as a rate limiter needs.',
    ],
  },
  ...transferSpecs,
  ...transactionSpecs,
  watchSpec,
  ...ttlSpecs,
  leaseSpec,
  ...lockSpecs,
  locksSpec,
  {
    name: 'backup',
    aliases: [],
    section: sections.cluster,
    summary: 'write all keys and values to a new file, while the cluster is online',
    arguments: [file],
    flags: [{ name: '--no-tokens', summary: 'leave out the tokens and revocations' }],
    example: 'backup friday.kvorum',
    details: [
      'The backup contains every write acknowledged before it began; each group is captured at one point in time. --timeout is how',
      'long a server may be unresponsive. FILE appears when the backup is complete, and only its owner can read it.',
      'An admin’s backup of a secured cluster also holds the hashes of the tokens, and the revocations.',
      'With "-" as FILE the backup goes to standard output: kvorum client backup - | gzip > friday.kvorum.gz',
    ],
  },
  {
    name: 'restore',
    aliases: [],
    section: sections.cluster,
    summary: 'restore a backup into an empty cluster',
    arguments: [file],
    flags: [{ name: '--no-tokens', summary: "ignore the backup's tokens and revocations" }],
    example: 'restore friday.kvorum',
    details: [
      'The cluster may differ from the original in size and number of partitions. Nothing is written unless the',
      'whole file is intact. Key versions continue above the old ones.',
      'An admin’s restore ends by merging the backup’s tokens into a secured cluster. A token that either side has revoked',
      'is revoked, even the one that runs the restore.',
      'With "-" as FILE the backup comes from standard input: gunzip < friday.kvorum.gz | kvorum client restore -',
      'To complete an interrupted restore, run it again with the same backup.',
    ],
  },
  {
    name: 'verify',
    aliases: [],
    section: sections.cluster,
    summary: 'check that all replicas hold identical data, while the cluster is online',
    arguments: [],
    flags: [],
    example: 'verify',
    details: [
      'Every member sends all of its data. Exit status 3 if keys differ: the data of a member is corrupt or belongs to another',
      'node. Run "kvorum server inspect DIR" on that machine for details.',
    ],
  },
  {
    name: 'where',
    aliases: [],
    section: sections.cluster,
    summary: 'show the group and the nodes that hold a key',
    arguments: [key],
    flags: [],
    example: 'where city',
    details: [],
  },
  {
    name: 'status',
    aliases: [],
    section: sections.cluster,
    summary: 'show a summary of cluster health',
    arguments: [],
    flags: [],
    example: 'status',
    details: [],
  },
  {
    name: 'nodes',
    aliases: [],
    section: sections.cluster,
    summary: 'list nodes with their addresses, health and groups',
    arguments: [],
    flags: [],
    example: 'nodes',
    details: ['"suspected by" lists the peers that get no response from the node.'],
  },
  {
    name: 'groups',
    aliases: [],
    section: sections.cluster,
    summary: 'list groups with their key ranges, members, leaders and log positions',
    arguments: [],
    flags: [],
    example: 'groups',
    details: [
      'KEYS is the range of key hashes. A "!" marks members that do not answer. DECIDED and APPLIED are log',
      'positions, taken from the leader if it answers.',
    ],
  },
  {
    name: 'node',
    aliases: [],
    section: sections.cluster,
    summary: 'show the full status of one node',
    arguments: [{ name: 'NODE', kind: 'node' }],
    flags: [],
    example: 'node n1',
    details: [],
  },
  {
    name: 'group',
    aliases: [],
    section: sections.cluster,
    summary: 'show one group as each of its members sees it',
    arguments: [{ name: 'GROUP', kind: 'group' }],
    flags: [],
    example: 'group 3',
    details: [],
  },
  {
    name: 'dashboard',
    aliases: [],
    section: sections.cluster,
    summary: 'print the link to the dashboard',
    arguments: [],
    flags: [],
    example: 'dashboard',
    details: [
      'Under "kvorum local" the link includes the token for the controls. Otherwise it leads to the first server of -s.',
    ],
  },
  {
    name: 'level',
    aliases: [],
    section: sections.session,
    summary: 'show or set the consistency level of reads',
    arguments: [{ name: 'LEVEL', kind: 'level', optional: true }],
    flags: [],
    example: 'level session',
    details: [
      'linearizable  a read sees every write that was acknowledged before it began (the default)',
      'linearizable:any  the same guarantee from any member: two more messages, but less load on the leader',
      'bounded:MS    a read sees every write that was acknowledged MS milliseconds before it began: bounded:500',
      'sequential    all writes and sequential reads have one total order that respects the order of each client',
      'causal        a read sees everything this client has seen, and every write that causally precedes it',
      'session       a read sees everything this client has written or read',
      'eventual      a read sees some acknowledged value, however old',
      'Each one-command invocation is a new client with no history, so sequential, causal and session need a prompt, -e or',
      'the token of an earlier session ("help token").',
      'Any member of the key’s group can serve all levels but the first. "get KEY --level LEVEL" sets the level of one read. If no',
      'leader is reachable, "--fallback weaker" returns the possibly stale value of a member, and "--fallback refuse" fails.',
    ],
  },
  {
    name: 'token',
    aliases: [],
    section: sections.session,
    summary: 'print a session token, from which another client can continue this session',
    arguments: [],
    flags: [],
    example: 'token',
    details: [
      'kvorum client --after TOKEN sees all that this session has seen, at the levels session, causal and sequential. In programs, use',
      'client.session.token() and connect({ after }).',
    ],
  },
  {
    name: 'timing',
    aliases: [],
    section: sections.session,
    summary: 'show the duration of each command and the node that served it',
    arguments: [{ name: 'on|off', kind: 'switch' }],
    flags: [],
    example: 'timing on',
    details: [],
  },
  {
    name: 'history',
    aliases: [],
    section: sections.session,
    summary: 'list the commands of this and earlier sessions',
    arguments: [{ name: 'TEXT', kind: 'text', optional: true }],
    flags: [],
    example: 'history city',
    details: ['With TEXT, lists only the commands that contain it. Ctrl-R searches as you type.'],
  },
  {
    name: 'help',
    aliases: [],
    section: sections.session,
    summary: 'list all commands, or explain a topic or a command',
    arguments: [{ name: 'TOPIC|COMMAND', kind: 'command', optional: true }],
    flags: [],
    example: 'help cas',
    details: [],
  },
  {
    name: 'exit',
    aliases: ['quit'],
    section: sections.session,
    summary: 'leave (Ctrl-D does too)',
    arguments: [],
    flags: [],
    example: 'exit',
    details: [],
  },
];

export function findCommand(name: string): CommandSpec | undefined {
  return commandTable.find((spec) => spec.name === name || spec.aliases.includes(name));
}
