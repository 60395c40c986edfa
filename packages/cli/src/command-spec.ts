/**
 * The description of a command, from which its parser, help and completion are derived.
 */

export type CommandName =
  | 'get'
  | 'mget'
  | 'scan'
  | 'keys'
  | 'count'
  | 'put'
  | 'cas'
  | 'delete'
  | 'add'
  | 'export'
  | 'import'
  | 'txn'
  | 'check'
  | 'commit'
  | 'discard'
  | 'watch'
  | 'ttl'
  | 'touch'
  | 'persist'
  | 'lease'
  | 'lock'
  | 'elect'
  | 'locks'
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
  | 'dashboard'
  | 'help'
  | 'exit';

/** What stands at a place of a command, for completion. */
export type ArgumentKind = 'key' | 'value' | 'node' | 'group' | 'switch' | 'level' | 'command' | 'text';

export interface ArgumentSpec {
  readonly name: string;
  readonly kind: ArgumentKind;
  readonly optional?: boolean;
  /** The last argument may be given several times. */
  readonly repeats?: boolean;
  /** The only words that are valid here. */
  readonly choices?: readonly string[];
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
  /** The words after "--" are a program to run. */
  readonly runsProgram?: boolean;
  readonly flags: readonly FlagSpec[];
  readonly example: string;
  readonly details: readonly string[];
}

/** The topics of the help, in order. */
export const sections = {
  data: 'Keys and values',
  transactions: 'Transactions',
  watch: 'Watching',
  expiry: 'Expiry and leases',
  locks: 'Locks and elections',
  cluster: 'The cluster',
  session: 'This session',
} as const;

export type Topic = keyof typeof sections;

/** The words that `help` takes for the sections. */
export const topics = Object.keys(sections) as readonly Topic[];

export const keyArgument: ArgumentSpec = { name: 'KEY', kind: 'key' };

export const readFlags: readonly FlagSpec[] = [
  { name: '--level', value: 'LEVEL', summary: 'consistency level of this read: see "help level"' },
  {
    name: '--fallback',
    value: 'HOW',
    summary: 'what to do if a replica is too far behind for LEVEL: leader, weaker or refuse',
  },
];

/** Understood by every command. */
export const commonFlags: readonly FlagSpec[] = [
  { name: '--json', summary: 'print JSON: one object, or one per listed key or event' },
  { name: '--timeout', value: 'MS', summary: 'timeout for this command' },
  { name: '--help', summary: 'show help for this command' },
];

export function usageOf(spec: CommandSpec): string {
  const words = spec.arguments.map(({ name, optional, repeats }) => {
    const word = repeats ? `${name}...` : name;
    return optional ? `[${word}]` : word;
  });
  return [spec.name, ...words, ...(spec.runsProgram ? ['[-- COMMAND]'] : [])].join(' ');
}
