/// <reference types="node" preserve="true" />
/**
 * Embeds the command line in another program: opens the prompt, or runs a script, on an existing client.
 */
import type { Readable, Writable } from 'node:stream';
import type { Client, ReadLevel } from '@kvorum/client';
import { DEFAULT_TIMEOUT_MS, hideTokens } from '@kvorum/client';
import { ClaimableOutput } from './output/claimable-output.ts';
import { HistoryFile, historyPath } from './repl/history-file.ts';
import type { Output } from './output/output.ts';
import { runLines, runText } from './session/script.ts';
import { withNews } from './repl/news.ts';
import type { SessionContext } from './session/session.ts';
import { Session } from './session/session.ts';
import type { Environment } from './text/style.ts';
import { isTerminal } from './text/style.ts';
import { ValueSource } from './input/value-source.ts';
import { shellWord } from './text/words.ts';

export { findCommand } from './command-table.ts';
export { didYouMean } from './text/did-you-mean.ts';

export interface SessionOptions {
  /** The client that runs the commands. The session does not close it. */
  readonly client: Client;
  /** The stream of input. Default: process.stdin. */
  readonly input?: Readable;
  /** The stream for results. Default: process.stdout. */
  readonly output?: Writable;
  /** The stream for errors and notices. Default: process.stderr. */
  readonly error?: Writable;
  /** Whether to print results as JSON objects. Default: false. */
  readonly json?: boolean;
  /**
   * Whether to open a prompt instead of running the input as a script. Default: true if input and output are terminals.
   */
  readonly interactive?: boolean;
  /** How long a command may take. Default: 5000. */
  readonly timeoutMs?: number;
  /** The level of reads that specify none. Default: 'linearizable', or what the cluster's protocol provides. */
  readonly level?: ReadLevel | undefined;
  /** The most lines of a script that run concurrently. Their output stays in order. Default: 1. */
  readonly parallel?: number;
  /** Whether a script, or a line with several commands, continues after a failed command. Default: false. */
  readonly continueOnError?: boolean;
  /** The first line above the prompt. */
  readonly welcome?: string;
  /** The link that the command `dashboard` prints. */
  readonly dashboard?: string | undefined;
  /** The words that begin a command which repeats a write. @internal */
  readonly program?: readonly string[];
  /** The prefix that confines the commands. @internal */
  readonly namespace?: string | undefined;
  /** Notifications to print during the session: above the prompt, or for a script on the error stream. */
  readonly news?: AsyncIterableIterator<string>;
  /** Ends the session. */
  readonly signal?: AbortSignal;
  /** Where NO_COLOR, TERM, HOME and KVORUM_HISTFILE are looked up. Default: process.env. */
  readonly env?: Environment;
}

/** What to run instead of asking for commands. */
export type Commands =
  | { readonly type: 'command'; readonly words: readonly string[] }
  /** Lines of commands separated by ";". */
  | { readonly type: 'text'; readonly text: string };

const WELCOME = 'Kvorum. "help" lists the commands, Tab completes, Ctrl-D exits.';

/**
 * Opens the prompt on a terminal, or runs the commands of a stream, until the user exits or the input ends. Resolves
 * with the exit status.
 */
export function runSession(options: SessionOptions): Promise<number> {
  const { input = process.stdin, output = process.stdout, env = process.env } = options;
  const interactive = options.interactive ?? (isTerminal(input) && isTerminal(output));
  const history = interactive ? new HistoryFile(historyPath(env)) : undefined;
  return withSession(options, { values: new ValueSource() }, history, async (opened) => {
    const { client, news, welcome = WELCOME, parallel = 1 } = options;
    if (history !== undefined) {
      // The REPL is loaded on demand, so that a single command starts sooner.
      const { runRepl } = await import('./repl/repl.ts');
      return runRepl({ ...opened, client, input, history, welcome, news });
    }
    return withNews(
      news,
      (line) => opened.output.notice(line),
      () => runLines(input, { ...opened, client, parallel }),
    );
  });
}

/** Runs one command, or those of a text. Resolves with the exit status. */
export function runCommands(options: SessionOptions, commands: Commands): Promise<number> {
  const input = options.input ?? process.stdin;
  const values = new ValueSource(input);
  const { client, parallel = 1 } = options;
  return withSession(options, { values, input }, undefined, async (opened) => {
    if (commands.type === 'text') return runText(commands.text, { ...opened, client, parallel });
    const signal = AbortSignal.any([opened.signal, opened.output.broken]);
    const words = commands.words.map(shellWord);
    const { status } = await opened.session.run([words], { signal });
    return status;
  });
}

interface OpenSession {
  readonly session: Session;
  readonly output: Output;
  readonly signal: AbortSignal;
}

async function withSession(
  options: SessionOptions,
  sources: Pick<SessionContext, 'values' | 'input'>,
  history: HistoryFile | undefined,
  run: (opened: OpenSession) => Promise<number>,
): Promise<number> {
  const { client, json = false, level, timeoutMs = DEFAULT_TIMEOUT_MS, env = process.env } = options;
  const { signal = new AbortController().signal } = options;
  const output = new ClaimableOutput(options.output ?? process.stdout, options.error ?? process.stderr, env);
  const { namespace, dashboard, program, continueOnError } = options;
  const settings = { namespace, json, level, timeoutMs, dashboard, program, continueOnError };
  const context = { client, output, ...settings, ...sources };
  const session = new Session(
    history === undefined ? context : { ...context, history: () => history.lines.map(hideTokens) },
  );
  const status = await run({ session, output, signal });
  const endStatus = session.end();
  return output.finish(status || endStatus);
}
