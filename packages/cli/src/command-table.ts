/**
 * The commands: how each is written, what it is for. Parsing, help and completion all read this table.
 */

export type CommandName =
  | 'get'
  | 'scan'
  | 'keys'
  | 'count'
  | 'put'
  | 'cas'
  | 'delete'
  | 'add'
  | 'backup'
  | 'restore'
  | 'verify'
  | 'where'
  | 'status'
  | 'nodes'
  | 'groups'
  | 'node'
  | 'group'
  | 'level'
  | 'token'
  | 'timing'
  | 'history'
  | 'help'
  | 'exit';

/** What stands at a place of a command, for completion. */
export type ArgumentKind = 'key' | 'value' | 'node' | 'group' | 'switch' | 'level' | 'command' | 'text';

export interface ArgumentSpec {
  readonly name: string;
  readonly kind: ArgumentKind;
  readonly optional?: boolean;
}

export interface FlagSpec {
  readonly name: string;
  /** The name of its value; undefined for a flag without one. */
  readonly value?: string;
  readonly summary: string;
}

export interface CommandSpec {
  readonly name: CommandName;
  readonly aliases: readonly string[];
  readonly section: string;
  readonly summary: string;
  readonly arguments: readonly ArgumentSpec[];
  readonly flags: readonly FlagSpec[];
  readonly example: string;
  readonly details: readonly string[];
}

const key: ArgumentSpec = { name: 'KEY', kind: 'key' };
const prefix: ArgumentSpec = { name: 'PREFIX', kind: 'key', optional: true };
const file: ArgumentSpec = { name: 'FILE', kind: 'text' };
const text = (name: string): ArgumentSpec => ({ name, kind: 'value' });

export const DATA = 'Keys and values';
export const CLUSTER = 'The cluster';
export const SESSION = 'This session';

const levelFlag: FlagSpec = {
  name: '--level',
  value: 'LEVEL',
  summary: 'what this read promises: see "help level"',
};
const fallbackFlag: FlagSpec = {
  name: '--fallback',
  value: 'HOW',
  summary: 'where a member has not come as far as LEVEL asks: leader, weaker or refuse',
};
const rangeFlags: readonly FlagSpec[] = [
  { name: '--from', value: 'KEY', summary: 'only from this key on' },
  { name: '--to', value: 'KEY', summary: 'only up to this key, without it' },
  levelFlag,
  fallbackFlag,
];
const listFlags: readonly FlagSpec[] = [
  { name: '--limit', value: 'N', summary: 'so many at most' },
  { name: '--reverse', summary: 'the last one first' },
  { name: '--cursor', value: 'KEY', summary: 'go on after this key, the last one of a page before' },
  ...rangeFlags,
];
const rangeNotes = [
  'PREFIX is no pattern: "*" and "?" are ordinary characters.',
  'Keys are in the order of their bytes. They are read by pages, each as it is at one moment; what is written meanwhile may',
  'be in later pages. --timeout is that of a page.',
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
  '@FILE takes the content of a file ("~" is the home directory), "-" what comes on standard input (only for a command given',
  'as arguments). Quotes keep spaces, JSON is taken as it stands, and what is open at the end of a line goes on in the next',
  'one: so a value gets several lines.',
  '',
  ...escapeNotes,
];

export const commandTable: readonly CommandSpec[] = [
  {
    name: 'get',
    aliases: ['read'],
    section: DATA,
    summary: 'print the value of a key',
    arguments: [key],
    flags: [
      { name: '--raw', summary: 'the exact bytes and nothing else, no line end either (at the prompt its own line)' },
      levelFlag,
      fallbackFlag,
    ],
    example: 'get city',
    details: ['Bytes that do not print are shown as \\xHH. Exit status 3 when there is no such key.'],
  },
  {
    name: 'scan',
    aliases: [],
    section: DATA,
    summary: 'list keys with their values, all or those that begin with PREFIX',
    arguments: [prefix],
    flags: listFlags,
    example: 'scan user: --limit 10',
    details: ['A line has a key, a tab and its value.', ...rangeNotes],
  },
  {
    name: 'keys',
    aliases: [],
    section: DATA,
    summary: 'list keys, all or those that begin with PREFIX',
    arguments: [prefix],
    flags: listFlags,
    example: 'keys user:',
    details: rangeNotes,
  },
  {
    name: 'count',
    aliases: [],
    section: DATA,
    summary: 'how many keys there are, all or those that begin with PREFIX',
    arguments: [prefix],
    flags: rangeFlags,
    example: 'count user:',
    details: rangeNotes,
  },
  {
    name: 'put',
    aliases: ['write'],
    section: DATA,
    summary: 'write a value, whatever the key had before',
    arguments: [key, text('VALUE')],
    flags: [],
    example: 'put city Stockholm',
    details: valueNotes,
  },
  {
    name: 'cas',
    aliases: [],
    section: DATA,
    summary: 'write a value if the key has an expected one (compare and set)',
    arguments: [key, text('EXPECTED'), text('NEXT')],
    flags: [
      { name: '--absent', summary: 'expect that there is no such key; leave EXPECTED out' },
      { name: '--version', value: 'N', summary: 'expect this version of the key; leave EXPECTED out' },
    ],
    example: 'cas city Stockholm Göteborg',
    details: [
      'cas KEY --absent NEXT and cas KEY --version N NEXT are the other two forms. When the key has something else,',
      'nothing is written, what it has is shown, and the exit status is 3.',
      ...valueNotes,
    ],
  },
  {
    name: 'delete',
    aliases: ['del'],
    section: DATA,
    summary: 'remove a key',
    arguments: [key],
    flags: [],
    example: 'delete city',
    details: ['Exit status 3 when there was no such key.'],
  },
  {
    name: 'add',
    aliases: ['incr'],
    section: DATA,
    summary: 'add to a counter and print what it is then',
    arguments: [key, { name: 'DELTA', kind: 'text', optional: true }],
    flags: [],
    example: 'add visits 1',
    details: [
      'A counter is a value that is a decimal number of 64 bits, signed; an absent key counts as 0, and DELTA is 1 unless it',
      'is given. Exit status 3, and nothing changed, when the value is no number or the sum does not fit.',
    ],
  },
  {
    name: 'backup',
    aliases: [],
    section: CLUSTER,
    summary: 'write all keys and values to a new file, while the cluster serves',
    arguments: [file],
    flags: [],
    example: 'backup friday.kvorum',
    details: [
      'What was acknowledged before is in it; each group is as it was at one moment. --timeout is how long a server may be',
      'silent. FILE is there when the backup is complete, and can be read by its owner only.',
      'With "-" as FILE the backup goes to standard output: kvorum client backup - | gzip > friday.kvorum.gz',
    ],
  },
  {
    name: 'restore',
    aliases: [],
    section: CLUSTER,
    summary: 'write what a backup has into an empty cluster',
    arguments: [file],
    flags: [],
    example: 'restore friday.kvorum',
    details: [
      'The cluster may have another size and other partitions than the one that the backup is of. Nothing is written unless the',
      'whole file is sound. Versions of keys go on above the old ones.',
      'With "-" as FILE the backup comes from standard input: gunzip < friday.kvorum.gz | kvorum client restore -',
      'A restore that was interrupted completes when it is run again with the same backup.',
    ],
  },
  {
    name: 'verify',
    aliases: [],
    section: CLUSTER,
    summary: 'compare what all members of each group have, key by key, while the cluster serves',
    arguments: [],
    flags: [],
    example: 'verify',
    details: [
      'Every member sends all that it has. Exit status 3 when keys differ: the disk of a member is damaged, or its data are not',
      'its own. "kvorum server inspect DIR" on that machine says more.',
    ],
  },
  {
    name: 'where',
    aliases: [],
    section: CLUSTER,
    summary: 'the group and the nodes that hold a key',
    arguments: [key],
    flags: [],
    example: 'where city',
    details: [],
  },
  {
    name: 'status',
    aliases: [],
    section: CLUSTER,
    summary: 'how the cluster is, in short',
    arguments: [],
    flags: [],
    example: 'status',
    details: [],
  },
  {
    name: 'nodes',
    aliases: [],
    section: CLUSTER,
    summary: 'all nodes: where they are, whether they answer, what they hold',
    arguments: [],
    flags: [],
    example: 'nodes',
    details: ['"suspected by" names the nodes that hear nothing from it.'],
  },
  {
    name: 'groups',
    aliases: [],
    section: CLUSTER,
    summary: 'all groups: their keys, members, leader and log',
    arguments: [],
    flags: [],
    example: 'groups',
    details: [
      'KEYS is the range of the keys’ hashes. A "!" marks members that do not answer. DECIDED and APPLIED are log',
      'positions, the leader’s where it answers.',
    ],
  },
  {
    name: 'node',
    aliases: [],
    section: CLUSTER,
    summary: 'everything one node says about itself',
    arguments: [{ name: 'NODE', kind: 'node' }],
    flags: [],
    example: 'node n1',
    details: [],
  },
  {
    name: 'group',
    aliases: [],
    section: CLUSTER,
    summary: 'one group as each of its members sees it',
    arguments: [{ name: 'GROUP', kind: 'group' }],
    flags: [],
    example: 'group 3',
    details: [],
  },
  {
    name: 'level',
    aliases: [],
    section: SESSION,
    summary: 'what reads promise from now on, or what they do now',
    arguments: [{ name: 'LEVEL', kind: 'level', optional: true }],
    flags: [],
    example: 'level session',
    details: [
      'linearizable  a read sees every write that was acknowledged before it began (this is how it starts)',
      'linearizable:any  the same from any member: it takes two messages more, and the leader does less',
      'bounded:MS    it sees every write that was acknowledged MS milliseconds before it began: bounded:500',
      'sequential    all writes and all such reads have one order, which is that of each client too',
      'causal        it sees what this client has seen, and all that came before that, whoever wrote it',
      'session       it sees what this client has written and read before',
      'eventual      it sees some acknowledged value, however old',
      'A command line with one command is a client of its own, which has seen nothing: these three need a prompt, -e or',
      'the token of an earlier session ("help token").',
      'All but the first are answered by any member of the key’s group. "get KEY --level LEVEL" asks for one read only, and with',
      '"--fallback weaker" it takes what a member has where no leader can be asked, with "--fallback refuse" it fails.',
    ],
  },
  {
    name: 'token',
    aliases: [],
    section: SESSION,
    summary: 'what this session has written and read so far, for another one to go on from',
    arguments: [],
    flags: [],
    example: 'token',
    details: [
      'kvorum client --after TOKEN sees at least that, at the levels session, causal and sequential. Programs have the same:',
      'client.session.token() and connect({ after }).',
    ],
  },
  {
    name: 'timing',
    aliases: [],
    section: SESSION,
    summary: 'show how long commands take and who served them',
    arguments: [{ name: 'on|off', kind: 'switch' }],
    flags: [],
    example: 'timing on',
    details: [],
  },
  {
    name: 'history',
    aliases: [],
    section: SESSION,
    summary: 'commands of this and earlier sessions',
    arguments: [{ name: 'TEXT', kind: 'text', optional: true }],
    flags: [],
    example: 'history city',
    details: ['With TEXT only those that contain it. Ctrl-R searches as you type.'],
  },
  {
    name: 'help',
    aliases: [],
    section: SESSION,
    summary: 'all commands, or everything about one',
    arguments: [{ name: 'COMMAND', kind: 'command', optional: true }],
    flags: [],
    example: 'help cas',
    details: [],
  },
  {
    name: 'exit',
    aliases: ['quit'],
    section: SESSION,
    summary: 'leave (Ctrl-D does too)',
    arguments: [],
    flags: [],
    example: 'exit',
    details: [],
  },
];

/** Understood by every command. */
export const commonFlags: readonly FlagSpec[] = [
  { name: '--json', summary: 'as JSON: one object, or one for each key that is listed' },
  { name: '--timeout', value: 'MS', summary: 'how long this command may take' },
  { name: '--help', summary: 'what this command does' },
];

export function findCommand(name: string): CommandSpec | undefined {
  return commandTable.find((spec) => spec.name === name || spec.aliases.includes(name));
}

export function usageOf(spec: CommandSpec): string {
  const words = spec.arguments.map((argument) => (argument.optional ? `[${argument.name}]` : argument.name));
  return [spec.name, ...words].join(' ');
}
