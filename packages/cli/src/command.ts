/**
 * A command of the client: its spec, a `parse` that checks its words before anything is sent, and a `run` that returns
 * a report.
 */
import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import type { Atomic, CallOptions, Client, Fallback, Guard, ReadLevel, ServedBy } from '@kvorum/client';
import type { KvorumError, Layout } from '@kvorum/common';
import type { ClaimableOutput } from './output/claimable-output.ts';
import type { Given } from './arguments/command-arguments.ts';
import { checkCount } from './arguments/command-arguments.ts';
import type { CommandSpec } from './arguments/command-spec.ts';
import { usageOf } from './arguments/command-spec.ts';
import type { Message, Report } from './output/report.ts';
import { withSpinner } from './output/spinner.ts';
import type { ValueSource } from './input/value-source.ts';
import type { Word } from './text/words.ts';

/**
 * How the session treats a command. The definition sets it, and `parse` may override it for one form of the command.
 */
interface Behaviour {
  readonly name: string;
  /**
   * By default a command is one request, with a spinner and a timing. A `foreground` command prints as it goes, most of
   * them until they are stopped. A `session` command is about the session itself, and runs inside a transaction too.
   */
  readonly mode?: 'foreground' | 'session' | undefined;
  /**
   * If the session has a namespace, a command gets a view of it as its client by default. An `unconfined` command gets
   * the whole client, and adds the namespace to any keys itself. A `refused` command does not run.
   */
  readonly inNamespace?: 'unconfined' | 'refused' | undefined;
  /** The message for an error whose outcome is unknown. By default it gives no advice. */
  readonly ifUnknown?: ((error: KvorumError) => string) | undefined;
}

/** The arguments that the session reads too. */
interface KnownArguments extends Partial<Behaviour> {
  /** The only key that the command touches. Script lines with different keys may run concurrently. */
  readonly key?: Word;
  /** Present, even if undefined, for every read. */
  readonly level?: ReadLevel | undefined;
  readonly fallback?: Fallback | undefined;
  readonly guard?: Guard;
}

export interface CommonFlags {
  readonly json: boolean;
  readonly timeoutMs: number | undefined;
}

/** What every command has besides its own arguments. */
export interface CommonArguments extends CommonFlags {
  readonly given: Given;
}

type Lists = 'aliases' | 'arguments' | 'flags' | 'details';

interface Definition<Args> extends Behaviour, Omit<CommandSpec, Lists>, Partial<Pick<CommandSpec, Lists>> {
  /** The command has several forms, so `parse` counts the operands itself. */
  readonly hasForms?: boolean;
  /** Throws a UsageError. */
  readonly parse?: (given: Given, ...operands: Word[]) => Args;
  readonly run: (args: Args & CommonArguments, context: CommandContext) => Report | Promise<Report>;
  /** Replaces `run` inside a transaction. */
  readonly step?: (args: Args, atomic: Atomic, values: ValueSource) => unknown;
}

export interface Command extends CommandSpec {
  readonly parse: (given: Given, common: CommonFlags) => ParsedCommand;
}

/** A command that is bound to its arguments. */
export interface ParsedCommand extends KnownArguments, CommonArguments {
  readonly name: string;
  readonly run: (context: CommandContext) => Report | Promise<Report>;
  readonly step?: ((atomic: Atomic, values: ValueSource) => unknown) | undefined;
}

export function defineCommand<Args extends KnownArguments & object>(definition: Definition<Args>): Command {
  const { hasForms, parse, run, step, mode, inNamespace, ifUnknown, ...described } = definition;
  const spec = { aliases: [], arguments: [], flags: [], details: [], ...described };
  return {
    ...spec,
    parse(given, common) {
      if (!hasForms) checkCount(given, spec.arguments.length, usageOf(spec));
      const args = {
        name: spec.name,
        mode,
        inNamespace,
        ifUnknown,
        given,
        ...common,
        ...(parse?.(given, ...given.operands) as Args),
      };
      return { ...args, run: (context) => run(args, context), step: step?.bind(undefined, args) };
    },
  };
}

/** The arguments of `txn`. */
export interface Txn extends CommonArguments {
  /** The steps of the one-shot form; undefined if they follow as commands. */
  readonly steps: readonly (readonly Word[])[] | undefined;
  readonly guard?: Guard;
}

/** What commands use of their session's `TransactionBlock`. */
export interface SessionTransaction {
  readonly isOpen: boolean;
  begin(txn: Txn): Promise<ParsedCommand | undefined>;
  commit(flags: CommonFlags): ParsedCommand;
  close(name: string): void;
}

/** What lasts from one command to the next. */
export interface SessionState {
  /** Of reads that name none; undefined for what the protocol promises, which is linearizable with nearly all. */
  level: ReadLevel | undefined;
  timing: boolean;
  readonly transaction: SessionTransaction;
  /** The link to the dashboard. */
  readonly dashboard?: string | undefined;
  /** The commands of this and earlier sessions, newest last. */
  readonly history?: (() => readonly string[]) | undefined;
}

export interface CommandContext {
  readonly client: Client;
  /** The prefix of the session's keys; empty without a namespace. */
  readonly namespace: Uint8Array;
  readonly session: SessionState;
  /** Aborts on Ctrl-C; for a foreground command also when the output is lost. */
  readonly signal: AbortSignal;
  /** At the prompt, emits SIGINT for every Ctrl-C. */
  readonly keyboard?: EventEmitter | undefined;
  /** Applies to each request, not to the command. */
  readonly timeoutMs: number;
  /** Standard input, unless it carries the commands. */
  readonly input: Readable | undefined;
  readonly values: ValueSource;
  /** The words that start `kvorum client` with this session's connection, if it is known. Quoted for a shell. */
  readonly program: readonly string[] | undefined;
  readonly output: ClaimableOutput;
  /** Whether `print` writes JSON objects to standard output. */
  readonly isJson: boolean;
  readonly print: (message: Message) => void;
  /** Runs another command, with its own flags, and prints its report. */
  readonly execute: (command: ParsedCommand) => Promise<Report>;
  readonly onServed?: (served: ServedBy) => void;
  /** Told how far a long command is. */
  readonly onProgress: (text: string) => void;
}

/** What it takes to ask the cluster. */
export type Caller = Pick<CommandContext, 'client' | 'signal' | 'timeoutMs'>;

/** The first command of a session waits here for a server, and fails with a reason that names it. */
export async function layoutOf({ client, signal, timeoutMs }: Caller): Promise<Layout> {
  return client.layout ?? (await client.ready({ signal, timeoutMs }));
}

/** Waits for a server, and returns the options of a call about keys. */
export async function connect(context: CommandContext): Promise<CallOptions> {
  await layoutOf(context);
  return { signal: context.signal, timeoutMs: context.timeoutMs, onServed: context.onServed };
}

/** For the commands that wait out an outage: a wrong address must still fail. */
export async function connectOnce(context: CommandContext): Promise<void> {
  await withSpinner(context.output, 'connecting ...', () => layoutOf(context));
}

/** Waits until the output is written, so that a slow reader slows the command down. False if `signal` aborts first. */
export function isWritten({ output, signal }: CommandContext): Promise<boolean> {
  if (signal.aborted) return Promise.resolve(false);
  return new Promise((resolve) => {
    const settle = (): void => {
      signal.removeEventListener('abort', settle);
      resolve(!signal.aborted);
    };
    signal.addEventListener('abort', settle);
    void output.flushed().then(settle);
  });
}
