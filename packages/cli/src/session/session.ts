/**
 * Runs commands in order and prints their results, for the command line, scripts and the REPL alike.
 *
 * State: whether timing is on, the default read level, which keys were seen, the open transaction.
 * Invariant: `run` never throws for an error that a user can cause.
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
import { namespaceRefusal } from '../namespace-refusal.ts';
import { curlyQuoteWarning } from '../text/hints.ts';
import type { LinePosition } from './overlap.ts';
import type { Report, Timing } from '../output/report.ts';
import { printError, printMessage } from '../output/report.ts';
import { showBytes } from '../text/show-bytes.ts';
import { progressLog } from '../output/progress-log.ts';
import { withSpinner } from '../output/spinner.ts';
import { FAILED_TRANSACTION, TransactionBlock } from './transaction-block.ts';
import type { ValueSource } from '../input/value-source.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

export interface SessionContext extends Pick<SessionState, 'dashboard' | 'history'> {
  readonly client: Client;
  readonly namespace?: string | undefined;
  /** Standard input, unless it carries the commands. */
  readonly input?: Readable | undefined;
  readonly output: ClaimableOutput;
  readonly json: boolean;
  readonly timeoutMs: number;
  readonly level?: ReadLevel | undefined;
  readonly values: ValueSource;
  readonly program?: readonly string[] | undefined;
  /** Whether the commands after a failed one still run. */
  readonly continueOnError?: boolean | undefined;
}

export interface RunOptions {
  readonly signal: AbortSignal;
  /** At the prompt, emits SIGINT for every Ctrl-C. */
  readonly keyboard?: EventEmitter;
  /** The line of a script, for messages. */
  readonly line?: number | undefined;
  readonly position?: LinePosition;
}

export interface RunResult {
  readonly status: number;
  /** Whether the session should end. */
  readonly exit: boolean;
  /** Whether a command failed, so that the commands after it must not run. */
  readonly isFatal?: boolean;
}

/** The most keys that completion offers. */
const KEYS_SEEN_MAX = 500;

export class Session {
  readonly #context: SessionContext;
  /** The view of the namespace, or else the whole client. */
  readonly #confined: Client;
  readonly #state: SessionState & { readonly transaction: TransactionBlock };
  readonly #keysSeen = new Set<string>();

  constructor(context: SessionContext) {
    const { client, namespace, values, level, dashboard, history } = context;
    this.#context = context;
    // The commands that need more than a view say so with `inNamespace`.
    this.#confined = namespace === undefined ? client : (client.namespace(namespace) as Client);
    const transaction = new TransactionBlock(this.#confined, values);
    this.#state = { level, timing: false, transaction, dashboard, history };
  }

  get namespace(): string | undefined {
    return this.#context.namespace;
  }

  /** The consistency level of reads that do not specify one. */
  get level(): ReadLevel {
    return this.#state.level ?? 'linearizable';
  }

  /** The open transaction, as the prompt shows it. */
  get transactionLabel(): string | undefined {
    return this.#state.transaction.label;
  }

  /** The keys that this session has seen, in display form, oldest first. */
  get keysSeen(): readonly string[] {
    return [...this.#keysSeen];
  }

  /**
   * Runs the commands of a line in order, or none of them if one does not parse. Returns the status of the failure
   * that ended the line, or else the first non-zero status.
   */
  async run(line: readonly (readonly Word[])[], options: RunOptions): Promise<RunResult> {
    let commands: ParsedCommand[];
    try {
      commands = line.map((words) => this.#parse(words));
    } catch (error) {
      const hasEnded = this.#state.transaction.skip(line);
      const result = this.fail(error, undefined, options.line);
      if (hasEnded) this.#context.output.notice(FAILED_TRANSACTION);
      return result;
    }
    const { output } = this.#context;
    const warning = curlyQuoteWarning(line.flat());
    if (warning !== undefined) output.notice(options.line === undefined ? warning : `line ${options.line}: ${warning}`);
    let status: number = exitStatus.done;
    for (const [index, command] of commands.entries()) {
      const result = await this.#runOne(command, options);
      status ||= result.status;
      // No command runs after one whose result was lost: "get a; delete a" must not lose the value.
      await output.flushed();
      const isStopped = options.signal.aborted || output.broken.aborted;
      if (result.exit || isStopped || this.#isCutOff(result)) return { status, exit: result.exit };
      if (result.isFatal === true) {
        this.#skipRest(line.slice(index + 1));
        return result;
      }
    }
    return { status, exit: false };
  }

  /** Prints the error, and returns the result of the command or line that it ended. */
  fail(error: unknown, command?: ParsedCommand, line?: number): RunResult {
    return { status: this.showError(error, command, line), exit: false, isFatal: !this.#context.continueOnError };
  }

  /** Drops a transaction that is still open, and says so. Returns the exit status. */
  end(): number {
    const error = this.#state.transaction.end();
    return error === undefined ? exitStatus.done : this.showError(error);
  }

  /**
   * The keys that a line uses; undefined if one of its commands may use any key, or affects the output of other lines.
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

  #parse(words: readonly Word[]): ParsedCommand {
    const command = parseCommand(words);
    const { namespace } = this.#context;
    if (namespace !== undefined && command.inNamespace === 'refused') throw namespaceRefusal(command.name, namespace);
    return command;
  }

  #skipRest(rest: readonly (readonly Word[])[]): void {
    if (rest.length === 0) return;
    const { output } = this.#context;
    output.notice('the rest of the line was not run; --continue-on-error runs it');
    if (this.#state.transaction.skip(rest)) output.notice(FAILED_TRANSACTION);
  }

  /** Whether no server was ever reached, so that each further command would only wait again. */
  #isCutOff({ status }: RunResult): boolean {
    return isCutOff(status) && this.#context.client.layout === undefined;
  }

  async #runOne(command: ParsedCommand, options: RunOptions): Promise<RunResult> {
    const { transaction } = this.#state;
    try {
      if (!transaction.isOpen || command.mode === 'session') return await this.#execute(command, options);
      await transaction.add(command);
      return { status: exitStatus.done, exit: false };
    } catch (error) {
      await options.position?.mayPrint;
      return this.fail(error, command, options.line);
    }
  }

  /** Prints the error, and returns its exit status. An open transaction fails with the error. */
  showError(error: unknown, command?: ParsedCommand, line?: number): number {
    const shown = explainError(error, command, this.#context.client.servers);
    if (shown === undefined) throw error;
    if (error instanceof UnreadableLine) this.#state.transaction.skip(error.commands);
    this.#state.transaction.fail();
    const { output, json } = this.#context;
    const isJson = json || command?.json === true;
    if (!output.broken.aborted) {
      printError({ output, isJson }, { ...shown, line });
    } else if (shown.code !== 'cancelled' || shown.outcome === 'unknown') {
      // JSON errors are data, which can no longer be written. A command that the lost output cancelled needs no
      // message.
      printError({ output, isJson: false }, { ...shown, line });
    }
    return error instanceof KvorumError ? statusOfError(error) : exitStatus.usage;
  }

  /** Runs a command and prints its report. */
  async #execute(command: ParsedCommand, options: RunOptions): Promise<RunResult> {
    const context = this.#contextOf(command, options);
    const { output, signal } = context;
    let report: Report & { timing?: Timing };
    if (command.mode === undefined) report = await this.#request(command, context, options.position);
    else report = await command.run(context);
    if (report.key !== undefined) this.#rememberKey(report.key);
    printMessage(context, report, report.timing);
    if (report.hasWritten === true) await output.flushWriteResult();
    for await (const message of report.stream ?? []) {
      printMessage(context, message);
      await output.drained();
      if (signal.aborted || output.broken.aborted) return { status: exitStatus.interrupted, exit: false };
    }
    const { status = exitStatus.done, exit = false, isNegativeAnswer = false } = report;
    const hasFailed = status !== exitStatus.done && !isNegativeAnswer;
    return { status, exit, isFatal: hasFailed && !this.#context.continueOnError };
  }

  #contextOf(command: ParsedCommand, options: RunOptions): CommandContext {
    const { client, namespace = '', input, output, values, json, timeoutMs } = this.#context;
    const { signal, keyboard, position } = options;
    const isJson = json || command.json;
    const linesAhead = position?.ahead ?? 0;
    return {
      client: command.inNamespace === undefined ? this.#confined : client,
      namespace: Buffer.from(namespace),
      session: this.#state,
      signal: command.mode === 'foreground' ? AbortSignal.any([signal, output.broken]) : signal,
      keyboard,
      timeoutMs: (command.timeoutMs ?? timeoutMs) * (1 + linesAhead),
      input,
      values,
      program: this.#context.program,
      output,
      isJson,
      print: (message) => printMessage({ output, isJson }, message),
      execute: async (other) => {
        const { status, isFatal } = await this.#execute(other, options);
        return { status, isNegativeAnswer: !isFatal };
      },
      onProgress: () => undefined,
    };
  }

  /** Runs a command under a spinner, waits until it may print, and adds its timing where that is wanted. */
  async #request(command: ParsedCommand, context: CommandContext, position: LinePosition | undefined) {
    const { output, isJson } = context;
    const startedMs = performance.now();
    const requestedLevel = 'level' in command ? (command.level ?? this.#state.level) : undefined;
    let served: ServedBy | undefined;
    let isWeaker = false;
    const onServed = (by: ServedBy): void => {
      served = by;
      isWeaker ||= command.fallback === 'weaker' && by.level === 'eventual' && requestedLevel !== 'eventual';
    };
    const work = async (onProgress = context.onProgress) => command.run({ ...context, onServed, onProgress });
    // A line that waits for its turn to print shows no spinner.
    let report: Report;
    if (position?.mayPrint !== undefined) report = await work();
    else report = await withSpinner(output, `${command.name} ...`, work, progressLog(context));
    await position?.mayPrint;
    if (isWeaker) output.notice('no leader is reachable: this value comes from another member and may be stale');
    // With a requested level, JSON output always includes the timing, which says how the read was served.
    const wantsTiming = this.#state.timing || (requestedLevel !== undefined && isJson);
    if (report.stream !== undefined || !wantsTiming) return report;
    return { ...report, timing: { durationMs: performance.now() - startedMs, served } };
  }

  #rememberKey(key: Uint8Array): void {
    const shown = showBytes(key);
    this.#keysSeen.delete(shown);
    this.#keysSeen.add(shown);
    const [oldest = ''] = this.#keysSeen;
    if (this.#keysSeen.size > KEYS_SEEN_MAX) this.#keysSeen.delete(oldest);
  }
}
