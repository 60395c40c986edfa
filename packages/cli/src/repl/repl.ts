/**
 * The interactive prompt. One node:readline interface serves the whole session.
 *
 * State: the queued lines, the running command, and any unfinished input that continues on the next line. Invariants:
 * commands run one at a time, in input order; the prompt is shown only while no command runs; input typed during a
 * command is preserved.
 */
import { EventEmitter } from 'node:events';
import { clearScreenDown, createInterface, cursorTo, moveCursor } from 'node:readline';
import type { Interface } from 'node:readline';
import type { Readable } from 'node:stream';
import { formatAddress, isSameAddress } from '@kvorum/common';
import { EMBEDDED_ADDRESS } from '@kvorum/common/internal';
import type { Client } from '@kvorum/client';
import { IncompleteCommand } from '../arguments/command-arguments.ts';
import { CommandReader } from '../input/command-reader.ts';
import { parseCommand } from '../command-table.ts';
import { complete } from './completion.ts';
import type { HistoryFile } from './history-file.ts';
import { HISTORY_LINES_MAX } from './history-file.ts';
import { withNews } from './news.ts';
import type { Output } from '../output/output.ts';
import { completeByAsking, TerminalQuestions } from './questions.ts';
import type { Questions } from './questions.ts';
import { CTRL_R, ReverseSearch } from './reverse-search.ts';
import type { Session } from '../session/session.ts';
import { TerminalInput } from './terminal-input.ts';
import { HealthWatch } from './watch-health.ts';
import type { Word } from '../text/words.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { UsageError } from '../text/words.ts';

const SHOW_CURSOR = '\x1b[?25h';

export interface ReplOptions {
  readonly client: Client;
  readonly session: Session;
  readonly input: Readable;
  readonly output: Output;
  readonly history: HistoryFile;
  readonly welcome: string;
  readonly news: AsyncIterableIterator<string> | undefined;
  readonly signal: AbortSignal;
}

/** Runs the REPL. Resolves with the exit status when the session ends. */
export function runRepl(options: ReplOptions): Promise<number> {
  return new Repl(options).run();
}

class Repl {
  readonly #options: ReplOptions;
  readonly #input: TerminalInput;
  readonly #editor: Interface;
  readonly #questions: Questions;
  readonly #healthWatch: HealthWatch;
  readonly #reader = new CommandReader();
  /** Emits SIGINT to the running command for each Ctrl-C. */
  readonly #keyboard = new EventEmitter();
  #queuedLines: string[] = [];
  #runningCommand: AbortController | undefined;
  #isRunningLines = false;
  #isSearching = false;
  /** Notifications deferred until the Ctrl-R search ends, because the search occupies the input line. */
  #deferredNews: string[] = [];
  #isEditorClosed = false;
  #endSession: () => void = () => undefined;
  #failSession: (error: unknown) => void = () => undefined;

  constructor(options: ReplOptions) {
    this.#options = options;
    this.#input = new TerminalInput(options.input, {
      onSuspend: () => this.#showCursor(),
      onResume: () => this.#refreshPrompt(),
    });
    this.#editor = createInterface({
      input: this.#input.editor,
      output: options.output.data,
      terminal: true,
      history: [...options.history.lines].reverse(),
      historySize: HISTORY_LINES_MAX,
      removeHistoryDuplicates: true,
      completer: (line: string) => this.#completions(line),
    });
    this.#questions = new TerminalQuestions(this.#input, options.output.data);
    this.#healthWatch = new HealthWatch(options.client, { onChange: (_health, news) => this.#onHealth(news) });
    this.#input.setIntercept((chunk) => this.#intercept(chunk));
  }

  async run(): Promise<number> {
    const { output, welcome, signal, history } = this.#options;
    const sessionEnded = new Promise<void>((resolve, reject) => {
      this.#endSession = resolve;
      this.#failSession = reject;
    });
    this.#editor.on('line', (line) => this.#onLine(line));
    this.#editor.on('SIGINT', () => this.#onInterrupt());
    this.#editor.on('close', () => this.#onEditorClosed());
    const stop = (): void => {
      this.#queuedLines = [];
      this.#runningCommand?.abort();
      this.#editor.close();
    };
    signal.addEventListener('abort', stop, { once: true });
    output.broken.addEventListener('abort', stop, { once: true });
    output.notice(output.paintNotice('dim', welcome));
    if (history.trouble !== undefined) output.notice(history.trouble);
    if (signal.aborted) stop();
    else this.#showPrompt();
    try {
      await withNews(
        this.#options.news,
        (line) => this.#notify(line),
        () => sessionEnded,
      );
    } finally {
      signal.removeEventListener('abort', stop);
      this.#healthWatch.stop();
      if (!this.#isEditorClosed) this.#editor.close();
      this.#input.release();
    }
    return 0;
  }

  // ---- lines ----

  #onLine(line: string): void {
    this.#queuedLines.push(line);
    if (this.#isRunningLines) return;
    this.#isRunningLines = true;
    // Hide the prompt while commands run. The remaining lines of a paste arrive in this turn, before the first one
    // runs.
    this.#editor.setPrompt('');
    void Promise.resolve()
      .then(() => this.#runQueuedLines())
      .catch((error: unknown) => this.#failSession(error));
  }

  async #runQueuedLines(): Promise<void> {
    while (this.#queuedLines.length > 0) {
      const line = this.#queuedLines.shift() as string;
      this.#options.history.add(line);
      const shouldExit = await this.#runLine(line);
      if (shouldExit) {
        this.#endSession();
        return;
      }
    }
    this.#isRunningLines = false;
    if (this.#isEditorClosed) this.#onInputExhausted();
    else this.#showPrompt();
  }

  /** Ends the session, once the input has closed and every queued line has run. */
  #onInputExhausted(): void {
    const { open } = this.#reader;
    if (open !== undefined) this.#options.session.showError(new UsageError(`${open.name} is not closed`));
    this.#endSession();
  }

  /** Runs one line of input. Returns whether the session should end. */
  async #runLine(line: string): Promise<boolean> {
    const { session, output } = this.#options;
    this.#runningCommand = new AbortController();
    try {
      const openBefore = this.#reader.open;
      const commands = this.#reader.push(line);
      if (commands === undefined) {
        if (openBefore === undefined && this.#queuedLines.length === 0) this.#explainContinuation();
        return false;
      }
      const completed = await this.#askForMissingArguments(commands);
      refuseUndecoded(completed);
      const { exit } = await session.run(completed, { signal: this.#runningCommand.signal, keyboard: this.#keyboard });
      output.endLine();
      return exit;
    } catch (error) {
      session.showError(error);
      return false;
    } finally {
      this.#runningCommand = undefined;
    }
  }

  #explainContinuation(): void {
    const { output } = this.#options;
    const open = this.#reader.open?.name ?? '';
    output.notice(output.paintNotice('dim', `${open} is open and continues on the next line; Ctrl-C discards it`));
  }

  /**
   * Prompts for a command's missing arguments. It does not prompt during a paste or for a line with several commands,
   * where a missing argument is probably a mistake.
   */
  async #askForMissingArguments(commands: Word[][]): Promise<Word[][]> {
    const [words] = commands;
    if (words === undefined || commands.length > 1) return commands;
    if (this.#queuedLines.length > 0 || this.#isEditorClosed || this.#isDumbTerminal) return commands;
    try {
      parseCommand(words);
      return commands;
    } catch (error) {
      if (!(error instanceof IncompleteCommand)) return commands;
      const { client, output } = this.#options;
      const completed = await completeByAsking(error.spec, error.words, this.#questions, client);
      if (completed !== undefined) return [[...completed, ...error.flagWords]];
      output.notice('nothing was done');
      return [];
    }
  }

  #completions(line: string): [string[], string] {
    const { client, session } = this.#options;
    if (this.#reader.open !== undefined) return [[], line];
    return complete(line, { client, keysSeen: session.keysSeen });
  }

  // ---- keys ----

  #onInterrupt(): void {
    if (this.#runningCommand === undefined) this.#discardInput();
    else this.#cancelCommand(this.#runningCommand);
  }

  /** Cancels the running command, and drops the lines that are queued behind it. */
  #cancelCommand(command: AbortController): void {
    const { output } = this.#options;
    const dropped = this.#queuedLines.length;
    this.#queuedLines = [];
    this.#keyboard.emit('SIGINT');
    command.abort();
    output.printLine('^C');
    if (dropped > 0) output.notice(`${dropped} more ${dropped === 1 ? 'line is' : 'lines are'} dropped`);
  }

  /** Discards the line being edited, and the earlier lines of an unfinished command. */
  #discardInput(): void {
    const { output } = this.#options;
    const hadText = this.#editor.line !== '' || this.#reader.open !== undefined;
    this.#reader.reset();
    output.printLine('^C');
    const isInTransaction = this.#options.session.transactionLabel !== undefined;
    if (!hadText) output.notice(isInTransaction ? '"discard" drops the transaction' : 'Ctrl-D or "exit" leaves');
    this.#setLine('');
    this.#showPrompt();
  }

  #onEditorClosed(): void {
    this.#isEditorClosed = true;
    this.#options.output.printLine('');
    if (!this.#isRunningLines) this.#onInputExhausted();
  }

  /**
   * Diverts the input after Ctrl-R to the history search, which readline lacks. Returns how many bytes readline gets.
   */
  #intercept(chunk: Buffer): number {
    if (this.#isRunningLines || this.#isDumbTerminal) return chunk.length;
    const ctrlRIndex = chunk.indexOf(CTRL_R);
    if (ctrlRIndex === -1) return chunk.length;
    const rest = chunk.subarray(ctrlRIndex + 1);
    // Start the search after readline has consumed the bytes before Ctrl-R.
    setImmediate(() => this.#startSearch(rest));
    return ctrlRIndex;
  }

  #startSearch(typedAhead: Buffer): void {
    const search = new ReverseSearch(this.#options.history.lines);
    this.#isSearching = true;
    const onData = (chunk: Buffer): void => {
      const outcome = search.onData(chunk);
      if (outcome.type === 'more') {
        this.#redraw(search.display);
        return;
      }
      this.#isSearching = false;
      endDiversion();
      this.#redraw('');
      if (outcome.type !== 'cancelled') this.#setLine(outcome.line);
      this.#showPrompt();
      const deferredNews = this.#deferredNews;
      this.#deferredNews = [];
      for (const news of deferredNews) this.#notify(news);
      if (outcome.type === 'run') this.#input.feed(Buffer.from('\r'));
      this.#input.feed(outcome.rest);
    };
    const onEnd = (): void => {
      this.#isSearching = false;
    };
    const endDiversion = this.#input.divert({ onData, onEnd });
    this.#redraw(search.display);
    if (typedAhead.length > 0) onData(typedAhead);
  }

  /** Replaces the line being edited. Ctrl-E moves to its end, and Ctrl-U deletes back to its start. */
  #setLine(text: string): void {
    this.#editor.write(null, { ctrl: true, name: 'e' });
    this.#editor.write(null, { ctrl: true, name: 'u' });
    if (text !== '') this.#editor.write(text);
  }

  // ---- display ----

  /** Whether the terminal cannot move its cursor, which disables the search and the questions. */
  get #isDumbTerminal(): boolean {
    return this.#options.output.env['TERM'] === 'dumb';
  }

  #showPrompt(): void {
    const { open } = this.#reader;
    this.#editor.setPrompt(open === undefined ? this.#promptText() : `${open.sign}> `);
    this.#editor.prompt(true);
  }

  /** The prompt shows the node, coloured by the cluster's health, then any namespace, weaker level and transaction. */
  #promptText(): string {
    const { client, output, session } = this.#options;
    const { address, troubles } = this.#healthWatch.health;
    const [firstServer] = client.servers;
    const fallbackAddress = firstServer === undefined ? '' : formatAddress(firstServer);
    const isDirectory = firstServer !== undefined && isSameAddress(firstServer, EMBEDDED_ADDRESS);
    const shownAddress = isDirectory ? 'directory' : escapeControls(address ?? fallbackAddress);
    const isHealthy = address !== undefined && troubles.length === 0;
    const node = output.paintData(isHealthy ? 'green' : 'red', `kvorum ${shownAddress}`);
    const namespace = session.namespace === undefined ? '' : ` ${escapeControls(session.namespace)}`;
    const level = session.level === 'linearizable' ? '' : ` ${session.level}`;
    const transaction = session.transactionLabel === undefined ? '' : ` ${session.transactionLabel}`;
    return `${node}${namespace}${level}${transaction}> `;
  }

  /** Redraws the prompt, which shows the cluster's health, and prints the notification if there is one. */
  #onHealth(news: string | undefined): void {
    if (news !== undefined) this.#notify(news);
    else this.#refreshPrompt();
  }

  #refreshPrompt(): void {
    if (!this.#isEditorClosed && !this.#isSearching && !this.#isRunningLines) this.#showPrompt();
  }

  /** Shows the cursor, which the spinner or a question may have hidden. */
  #showCursor(): void {
    if (!this.#isDumbTerminal) this.#options.output.data.write(SHOW_CURSOR);
  }

  /** Prints a notification above the input line, because the user may be typing. */
  #notify(news: string): void {
    if (this.#isSearching) {
      this.#deferredNews.push(news);
      return;
    }
    if (this.#isEditorClosed) return;
    const { output } = this.#options;
    const line = output.paintNotice('dim', news);
    if (this.#isRunningLines) {
      output.notice(line);
      return;
    }
    this.#redraw('');
    output.notice(line);
    this.#showPrompt();
  }

  /** Draws `text` in place of the line being edited. */
  #redraw(text: string): void {
    const { data } = this.#options.output;
    if (this.#isDumbTerminal) {
      data.write(`\n${text}`);
      return;
    }
    moveCursor(data, 0, -this.#editor.getCursorPos().rows);
    cursorTo(data, 0);
    clearScreenDown(data);
    data.write(text);
  }
}

/** Rejects commands that contain U+FFFD, which readline substitutes for bytes that are not UTF-8. */
function refuseUndecoded(commands: readonly (readonly Word[])[]): void {
  if (!commands.flat().some((word) => word.text.includes('\ufffd'))) return;
  throw new UsageError('the line is not UTF-8, or has U+FFFD; set the terminal to UTF-8, or write such bytes as \\xHH');
}
