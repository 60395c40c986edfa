/**
 * What a command line, a script and the REPL have in common: runs one command after the other, shows what comes of it.
 *
 * State: whether timing is on, what reads promise, which keys were seen, the open transaction.
 * Invariant: `run` never throws for what a user can cause.
 */
import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import type { Client, ReadLevel, ServedBy } from '@kvorum/client';
import type { ClaimableOutput } from './claimable-output.ts';
import { UnreadableLine } from './command-reader.ts';
import type { ClusterCommand, SessionCommand } from './execute.ts';
import { execute } from './execute.ts';
import { exitStatus, isCutOff, statusOfError } from './exit-status.ts';
import { explainError } from './explain-error.ts';
import type { ForegroundCommand } from './foreground.ts';
import { isForeground, runForeground } from './foreground.ts';
import { helpText } from './help.ts';
import { curlyQuoteWarning, patternHint } from './hints.ts';
import { HumanPrinter } from './human-printer.ts';
import { JsonPrinter } from './json-printer.ts';
import type { ParsedCommand } from './parse-command.ts';
import { parseCommand } from './parse-command.ts';
import type { Printer } from './printer.ts';
import type { Listing, Result } from './result.ts';
import { statusOfResult } from './result.ts';
import { showBytes } from './show-bytes.ts';
import type { Turn } from './overlap.ts';
import { withSpinner } from './spinner.ts';
import { TransactionBlock } from './transactions/transaction-block.ts';
import type { ValueSource } from './value-source.ts';
import type { Word } from './words.ts';
import { UsageError } from './words.ts';
import { bytesToMapKey, KvorumError } from '@kvorum/common';

export interface SessionContext {
  readonly client: Client;
  /** Standard input, unless it carries the commands. */
  readonly input?: Readable | undefined;
  readonly output: ClaimableOutput;
  readonly json: boolean;
  readonly timeoutMs: number;
  readonly level?: ReadLevel | undefined;
  readonly values: ValueSource;
  /** The link to the dashboard. */
  readonly dashboard?: string | undefined;
  /** The commands of this and earlier sessions, newest last. */
  readonly history?: () => readonly string[];
}

export interface RunOptions {
  readonly signal: AbortSignal;
  /** At the prompt, emits SIGINT for every Ctrl-C. */
  readonly keyboard?: EventEmitter;
  /** The line of a script, for messages. */
  readonly line?: number | undefined;
  readonly turn?: Turn;
}

export interface Ran {
  readonly status: number;
  /** The session is to end. */
  readonly exit: boolean;
}

/** Keys that completion offers. */
const KEYS_SEEN_MAX = 500;

export class Session {
  readonly #context: SessionContext;
  readonly #human: Printer;
  readonly #json: Printer;
  readonly #keysSeen = new Set<string>();
  readonly #transaction: TransactionBlock;
  #timing = false;
  /** Of reads that name none; undefined for what the protocol promises, which is linearizable with nearly all. */
  #level: ReadLevel | undefined;

  constructor(context: SessionContext) {
    this.#context = context;
    this.#level = context.level;
    this.#human = new HumanPrinter(context.output);
    this.#json = new JsonPrinter(context.output);
    this.#transaction = new TransactionBlock(context.client, context.values);
  }

  /** What reads promise that name no level. */
  get level(): ReadLevel {
    return this.#level ?? 'linearizable';
  }

  /** The open transaction, as the prompt shows it. */
  get transactionLabel(): string | undefined {
    return this.#transaction.label;
  }

  /** As they are shown; the latest last. */
  get keysSeen(): readonly string[] {
    return [...this.#keysSeen];
  }

  /**
   * Runs the commands of a line in order, and none of them if one is not understood. The status is that of the first that
   * did not give 0.
   */
  async run(line: readonly (readonly Word[])[], options: RunOptions): Promise<Ran> {
    let commands: ParsedCommand[];
    try {
      commands = line.map(parseCommand);
    } catch (error) {
      const hasEnded = this.#transaction.skip(line);
      const status = this.showError(error, undefined, options.line);
      if (hasEnded) this.#context.output.notice('the transaction had an error, so nothing was applied');
      return { status, exit: false };
    }
    const { output } = this.#context;
    const warning = curlyQuoteWarning(line.flat());
    if (warning !== undefined) output.notice(options.line === undefined ? warning : `line ${options.line}: ${warning}`);
    let status: number = exitStatus.done;
    for (const command of commands) {
      const ran = await this.#runOne(command, options);
      status ||= ran.status;
      // No command runs after one whose result was lost: "get a; delete a" must not lose the value.
      await output.flushed();
      const isStopped = options.signal.aborted || output.broken.aborted;
      if (ran.exit || isStopped || this.#isCutOff(ran)) return { status, exit: ran.exit };
    }
    return { status, exit: false };
  }

  /** Drops a transaction that is still open, and says so. Returns the exit status. */
  end(): number {
    const error = this.#transaction.end();
    return error === undefined ? exitStatus.done : this.showError(error);
  }

  /** The keys that the commands of a line are about; undefined if one could be about any, or changes what others show. */
  keysOf(line: readonly (readonly Word[])[]): string[] | undefined {
    if (this.#transaction.isOpen) return undefined;
    const keys: string[] = [];
    try {
      for (const command of line.map(parseCommand)) {
        if (!('key' in command) || command.name === 'where') return undefined;
        keys.push(bytesToMapKey(command.key.bytes));
      }
    } catch (error) {
      if (error instanceof UsageError) return undefined;
      throw error;
    }
    return keys;
  }

  /** No server could be reached at all: waiting for one again with each command helps nobody. */
  #isCutOff({ status }: Ran): boolean {
    return isCutOff(status) && this.#context.client.layout === undefined;
  }

  async #runOne(command: ParsedCommand, options: RunOptions): Promise<Ran> {
    try {
      if (command.name === 'exit') return { status: exitStatus.done, exit: true };
      return { status: await this.#dispatch(command, options), exit: false };
    } catch (error) {
      await options.turn?.comes;
      return { status: this.showError(error, command, options.line), exit: false };
    }
  }

  async #dispatch(command: Exclude<ParsedCommand, { readonly name: 'exit' }>, options: RunOptions): Promise<number> {
    const transaction = this.#transaction;
    if (isAboutSession(command)) return this.#runLocal(command);
    if (command.name === 'commit') return this.#runOnCluster(transaction.commit(command), options);
    if (command.name === 'txn') {
      const commit = await transaction.begin(command);
      return commit === undefined ? exitStatus.done : this.#runOnCluster(commit, options);
    }
    if (command.name === 'discard') this.#printer(command.json).result(transaction.discard(), undefined);
    else if (command.name === 'check' || transaction.isOpen) await transaction.add(command);
    else return isForeground(command) ? this.#runForeground(command, options) : this.#runOnCluster(command, options);
    return exitStatus.done;
  }

  #runForeground(command: ForegroundCommand, { signal, keyboard }: RunOptions): Promise<number> {
    const { client, input, output, values, timeoutMs } = this.#context;
    return runForeground(client, command, values, {
      signal: AbortSignal.any([signal, output.broken]),
      keyboard,
      timeoutMs: command.timeoutMs ?? timeoutMs,
      input,
      output,
      isJson: command.json || this.#context.json,
      print: (message) => this.#printer(command.json).result({ type: 'report', ...message }, undefined),
    });
  }

  /** Returns the exit status that fits. An open transaction fails with the error. */
  showError(error: unknown, command?: ParsedCommand, line?: number): number {
    const shown = explainError(error, command, this.#context.client.servers);
    if (shown === undefined) throw error;
    if (error instanceof UnreadableLine) this.#transaction.skip(error.commands);
    this.#transaction.fail();
    const place = line === undefined ? {} : { line };
    if (!this.#context.output.broken.aborted) this.#printer(command?.json ?? false).error({ ...shown, ...place });
    // JSON errors are data, which can no longer be written. A command that the lost output cancelled needs no message.
    else if (shown.code !== 'cancelled' || shown.outcome === 'unknown') this.#human.error({ ...shown, ...place });
    return error instanceof KvorumError ? statusOfError(error) : exitStatus.usage;
  }

  async #runOnCluster(command: ClusterCommand, { signal, turn }: RunOptions): Promise<number> {
    const { client, input, output, values } = this.#context;
    const startedMs = performance.now();
    const asked = 'level' in command ? (command.level ?? this.#level) : undefined;
    let served: ServedBy | undefined;
    let isWeaker = false;
    const timeoutMs = command.timeoutMs ?? this.#context.timeoutMs;
    const work = (tell: (text: string) => void): ReturnType<typeof execute> =>
      execute(client, command, {
        timeoutMs: timeoutMs * (1 + (turn?.ahead ?? 0)),
        level: this.#level,
        signal,
        input,
        output,
        values,
        onServed: (by) => {
          served = by;
          if (isWeaker || by.level !== 'eventual' || asked === 'eventual') return;
          isWeaker = 'fallback' in command && command.fallback === 'weaker';
        },
        onProgress: tell,
      });
    // Of several lines at a time none says that it takes long.
    const result = await (turn?.comes === undefined
      ? withSpinner(output, `${command.name} ...`, work)
      : work(() => undefined));
    await turn?.comes;
    if (isWeaker) output.notice('no leader is reachable: this value comes from another member and may be stale');
    if (result.type === 'listing') return this.#list(result, command, signal);
    if (result.type === 'counted' && result.count === 0) this.#hintAtPattern(command);
    // Who asks for a level is told what came of it, where that disturbs nobody.
    const isTold = asked !== undefined && (command.json || this.#context.json);
    const timing = this.#timing || isTold ? { durationMs: performance.now() - startedMs, served } : undefined;
    this.#noteKey(result);
    this.#printer(command.json).result(result, timing);
    return statusOfResult(result);
  }

  /** Prints what comes while it comes, no faster than it is read. */
  async #list(listing: Listing, command: ClusterCommand, signal: AbortSignal): Promise<number> {
    const { output } = this.#context;
    const printer = this.#printer(command.json);
    let isEmpty = true;
    for await (const entry of listing.entries) {
      isEmpty = false;
      printer.listed(listing.command, entry);
      await output.drained();
      if (signal.aborted || output.broken.aborted) return exitStatus.interrupted;
    }
    if (isEmpty) this.#hintAtPattern(command);
    return exitStatus.done;
  }

  #hintAtPattern(command: ClusterCommand): void {
    const hint = 'prefix' in command ? patternHint(command.name, command.prefix) : undefined;
    if (hint !== undefined) this.#context.output.notice(hint);
  }

  #runLocal(command: SessionCommand): number {
    const { output, history, dashboard: link } = this.#context;
    switch (command.name) {
      case 'help':
        for (const line of helpText(command, output.paintData)) output.printLine(line);
        break;
      case 'dashboard':
        if (link === undefined)
          throw new UsageError('this session has no link; each node serves a dashboard at /ui/ on its port');
        this.#printer(command.json).result(
          { type: 'report', json: { command: 'dashboard', link }, lines: [link] },
          undefined,
        );
        break;
      case 'level':
        if (command.level === undefined)
          this.#printer(command.json).result({ type: 'level', level: this.level }, undefined);
        else {
          // As it starts: what the protocol of the cluster gives.
          this.#level = command.level === 'linearizable' ? undefined : command.level;
          output.notice(`reads are ${command.level} now`);
        }
        break;
      case 'timing':
        this.#timing = command.on;
        output.notice(`timing is ${command.on ? 'on' : 'off'}`);
        break;
      case 'history':
        if (history === undefined) throw new UsageError('only the prompt on a terminal keeps a history');
        for (const line of history()) if (line.includes(command.search)) output.printLine(line);
        break;
    }
    return exitStatus.done;
  }

  #printer(json: boolean): Printer {
    return json || this.#context.json ? this.#json : this.#human;
  }

  #noteKey(result: Result): void {
    if (!('key' in result)) return;
    const shown = showBytes(result.key);
    this.#keysSeen.delete(shown);
    this.#keysSeen.add(shown);
    if (this.#keysSeen.size <= KEYS_SEEN_MAX) return;
    for (const oldest of this.#keysSeen) {
      this.#keysSeen.delete(oldest);
      return;
    }
  }
}

function isAboutSession(command: ParsedCommand): command is SessionCommand {
  return ['help', 'level', 'timing', 'history', 'dashboard'].includes(command.name);
}
