/**
 * The description of a command, from which its parser, help and completion are derived.
 */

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
  readonly name: string;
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
  watch: 'Watching and history',
  expiry: 'Expiry and leases',
  locks: 'Locks and elections',
  cluster: 'The cluster',
  session: 'This session',
} as const;

export type Topic = keyof typeof sections;

/** The words that `help` takes for the sections. */
export const topics = Object.keys(sections) as readonly Topic[];

export const keyArgument: ArgumentSpec = { name: 'KEY', kind: 'key' };
export const prefixArgument: ArgumentSpec = { name: 'PREFIX', kind: 'key', optional: true };

/** Understood by every command. */
export const commonFlags: readonly FlagSpec[] = [
  { name: '--json', summary: 'print JSON: one object, or one per listed key or event' },
  { name: '--timeout', value: 'DURATION', summary: 'timeout for this command, such as 10s' },
  { name: '--help', summary: 'show help for this command' },
];

export function usageOf(spec: CommandSpec): string {
  const words = spec.arguments.map(({ name, optional, repeats }) => {
    const word = repeats ? `${name}...` : name;
    return optional ? `[${word}]` : word;
  });
  return [spec.name, ...words, ...(spec.runsProgram ? ['[-- COMMAND]'] : [])].join(' ');
}
