/**
 * What a command line, a script and the REPL have in common: runs one command after the other, shows what comes of it.
 *
 * State: whether timing is on, what reads promise, which keys were seen, the open transaction.
 * Invariant: `run` never throws for what a user can cause.
 */
import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import type { Client, ReadLevel, ServedBy } from '@kvorum/client';
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import type { ClaimableOutput } from '../output/claimable-output.ts';
import { UnreadableLine } from '../input/command-reader.ts';
import { parseCommand } from '../command-table.ts';
import type { CommandContext, ParsedCommand, SessionState } from '../command.ts';
import { exitStatus, isCutOff, statusOfError } from '../process/exit-status.ts';
import { explainError } from '../explain-error.ts';
import { curlyQuoteWarning } from '../text/hints.ts';
import type { LinePosition } from './overlap.ts';
import type { Report, Timing } from '../output/report.ts';
import { printError, printMessage } from '../output/report.ts';
import { showBytes } from '../text/show-bytes.ts';
import { progressLog } from '../output/progress-log.ts';
import { withSpinner } from '../output/spinner.ts';
import { TransactionBlock } from './transaction-block.ts';
import type { ValueSource } from '../input/value-source.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

export interface SessionContext extends Pick<SessionState, 'dashboard' | 'history'> {
  readonly client: Client;
  /** Standard input, unless it carries the commands. */
  readonly input?: Readable | undefined;
  readonly output: ClaimableOutput;
  readonly json: boolean;
  readonly timeoutMs: number;
  readonly level?: ReadLevel | undefined;
  readonly values: ValueSource;
  readonly program?: readonly string[] | undefined;
}

export interface RunOptions {
  readonly signal: AbortSignal;
  /** At the prompt, emits SIGINT for every Ctrl-C. */
  readonly keyboard?: EventEmitter;
  /** The line of a script, for messages. */
  readonly line?: number | undefined;
  readonly position?: LinePosition;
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
  readonly #state: SessionState & { readonly transaction: TransactionBlock };
  readonly #keysSeen = new Set<string>();

  constructor(context: SessionContext) {
    const { client, values, level, dashboard, history } = context;
    this.#context = context;
    this.#state = { level, timing: false, transaction: new TransactionBlock(client, values), dashboard, history };
  }

  /** What reads promise that name no level. */
  get level(): ReadLevel {
    return this.#state.level ?? 'linearizable';
  }

  /** The open transaction, as the prompt shows it. */
  get transactionLabel(): string | undefined {
    return this.#state.transaction.label;
  }

  /** As they are shown; the latest last. */
  get keysSeen(): readonly string[] {
    return [...this.#keysSeen];
  }

  /**
   * Runs the commands of a line in order, and none of them if one is not understood. The status is that of the first
   * that did not give 0.
   */
  async run(line: readonly (readonly Word[])[], options: RunOptions): Promise<Ran> {
    let commands: ParsedCommand[];
    try {
      commands = line.map(parseCommand);
    } catch (error) {
      const hasEnded = this.#state.transaction.skip(line);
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
    const error = this.#state.transaction.end();
    return error === undefined ? exitStatus.done : this.showError(error);
  }

  /**
   * The keys that the commands of a line are about; undefined if one could be about any, or changes what others show.
   */
  keysOf(line: readonly (readonly Word[])[]): string[] | undefined {
    if (this.#state.transaction.isOpen) return undefined;
    const keys: string[] = [];
    try {
      for (const command of line.map(parseCommand)) {
        if (command.key === undefined) return undefined;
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
    const { transaction } = this.#state;
    try {
      if (!transaction.isOpen || command.mode === 'session') return await this.#execute(command, options);
      await transaction.add(command);
      return { status: exitStatus.done, exit: false };
    } catch (error) {
      await options.position?.mayPrint;
      return { status: this.showError(error, command, options.line), exit: false };
    }
  }

  /** Returns the exit status that fits. An open transaction fails with the error. */
  showError(error: unknown, command?: ParsedCommand, line?: number): number {
    const shown = explainError(error, command, this.#context.client.servers);
    if (shown === undefined) throw error;
    if (error instanceof UnreadableLine) this.#state.transaction.skip(error.commands);
    this.#state.transaction.fail();
    const { output, json } = this.#context;
    const isJson = json || command?.json === true;
    if (!output.broken.aborted) printError({ output, isJson }, { ...shown, line });
    // JSON errors are data, which can no longer be written. A command that the lost output cancelled needs no message.
    else if (shown.code !== 'cancelled' || shown.outcome === 'unknown')
      printError({ output, isJson: false }, { ...shown, line });
    return error instanceof KvorumError ? statusOfError(error) : exitStatus.usage;
  }

  /** Runs a command and prints its report. */
  async #execute(command: ParsedCommand, options: RunOptions): Promise<Ran> {
    const context = this.#contextOf(command, options);
    const { output, signal } = context;
    const report: Report & { timing?: Timing } = await (command.mode === undefined
      ? this.#request(command, context, options.position)
      : command.run(context));
    if (report.key !== undefined) this.#noteKey(report.key);
    printMessage(context, report, report.timing);
    if (report.hasWritten === true) await output.flushWriteResult();
    for await (const message of report.stream ?? []) {
      printMessage(context, message);
      await output.drained();
      if (signal.aborted || output.broken.aborted) return { status: exitStatus.interrupted, exit: false };
    }
    return { status: report.status ?? exitStatus.done, exit: report.exit ?? false };
  }

  #contextOf(command: ParsedCommand, options: RunOptions): CommandContext {
    const { client, input, output, values, json, timeoutMs } = this.#context;
    const { signal, keyboard, position } = options;
    const isJson = json || command.json;
    return {
      client,
      session: this.#state,
      signal: command.mode === 'foreground' ? AbortSignal.any([signal, output.broken]) : signal,
      keyboard,
      timeoutMs: (command.timeoutMs ?? timeoutMs) * (1 + (position?.ahead ?? 0)),
      input,
      values,
      program: this.#context.program,
      output,
      isJson,
      print: (message) => printMessage({ output, isJson }, message),
      execute: (other) => this.#execute(other, options),
      onProgress: () => undefined,
    };
  }

  /** Runs a command under a spinner, waits until it may print, and adds its timing where that is wanted. */
  async #request(command: ParsedCommand, context: CommandContext, position: LinePosition | undefined) {
    const { output, isJson } = context;
    const startedMs = performance.now();
    const asked = 'level' in command ? (command.level ?? this.#state.level) : undefined;
    let served: ServedBy | undefined;
    let isWeaker = false;
    const onServed = (by: ServedBy): void => {
      served = by;
      isWeaker ||= command.fallback === 'weaker' && by.level === 'eventual' && asked !== 'eventual';
    };
    const work = async (onProgress = context.onProgress) => command.run({ ...context, onServed, onProgress });
    // Of several lines at a time none says that it takes long.
    const report = await (position?.mayPrint === undefined
      ? withSpinner(output, `${command.name} ...`, work, progressLog(context))
      : work());
    await position?.mayPrint;
    if (isWeaker) output.notice('no leader is reachable: this value comes from another member and may be stale');
    // Who asks for a level is told what came of it, where that disturbs nobody.
    const isTimed = report.stream === undefined && (this.#state.timing || (asked !== undefined && isJson));
    return isTimed ? { ...report, timing: { durationMs: performance.now() - startedMs, served } } : report;
  }

  #noteKey(key: Uint8Array): void {
    const shown = showBytes(key);
    this.#keysSeen.delete(shown);
    this.#keysSeen.add(shown);
    const [oldest = ''] = this.#keysSeen;
    if (this.#keysSeen.size > KEYS_SEEN_MAX) this.#keysSeen.delete(oldest);
  }
}
