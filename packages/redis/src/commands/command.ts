/**
 * The shape of a data command: a synchronous function over a draft, which runs alike alone, in a MULTI and in a script.
 */
import type { Draft } from '../data/draft.ts';
import type { Reply } from '../resp/reply.ts';
import { fail } from '../resp/reply.ts';
import type { Words } from '../resp/request-parser.ts';
import { withAlternative } from './alternatives.ts';

/** The words after the name. The arity guarantees those that a command reads without a check. */
export type Arguments = readonly [string, string, string, ...string[]];

export interface Wait {
  readonly type: 'list' | 'zset' | 'stream';
  readonly names: readonly string[];
  /** The consumer group that reads the streams. */
  readonly group?: string | undefined;
  /** The longest wait; Infinity for no limit. */
  readonly timeoutMs: number;
}

export interface Command {
  /** The number of words, including the name. A negative one is a minimum. */
  readonly arity: number;
  readonly keys: (args: Arguments) => readonly string[];
  readonly writes: boolean;
  readonly subcommands?: readonly string[];
  /** Whether it reads none of its keys. A wrong answer costs only time. */
  readonly isBlind?: (args: Arguments) => boolean;
  /** Whether it looks at the TTL of a key. A wrong answer costs only time. */
  readonly readsTtl?: (args: Arguments) => boolean;
  /** Returns the queries that the command will ask. */
  readonly queries?: (args: Arguments) => readonly string[];
  /**
   * Returns how the command blocks, or undefined if these arguments do not. Alone, it waits for a change of its keys
   * while its reply is null.
   */
  readonly wait?: (args: Arguments) => Wait | undefined;
  /**
   * Returns arguments that write less and still satisfy the client, if there are any. They are tried at a full quota.
   */
  readonly reduce?: (args: Arguments) => string[] | undefined;
  /** Checks everything before it changes anything. */
  readonly run: (draft: Draft, args: Arguments) => Reply;
  /** Has the effects and errors of `run`, but skips the reads that only the reply needs. */
  readonly runWithoutReply?: (draft: Draft, args: Arguments) => null;
}

export type Commands = Readonly<Record<string, Command>>;

const firstKey: Command['keys'] = (args) => [args[0]];
export const allKeys: Command['keys'] = (args) => args;
export const noKeys: Command['keys'] = () => [];

export function reading(arity: number, run: Command['run'], keys = firstKey): Command {
  return { arity, keys, writes: false, run };
}

export function writing(arity: number, run: Command['run'], keys = firstKey): Command {
  return { arity, keys, writes: true, run };
}

/** Marks a command that looks at the TTL of a key, always or with certain arguments. */
export function withTtl(command: Command, readsTtl: (args: Arguments) => boolean = () => true): Command {
  return { ...command, readsTtl };
}

export function argumentsOf(words: Words): Arguments {
  return words.slice(1) as unknown as Arguments;
}

export function hasArity(words: Words, arity: number): boolean {
  return arity < 0 ? words.length >= -arity : words.length === arity;
}

export function unknownSubcommand(name: string, command: string): never {
  const shown = name.slice(0, 128);
  return fail(withAlternative(`ERR unknown subcommand '${shown}': it is unsupported in Kvorum`, `${command} ${shown}`));
}
