/// <reference types="node" preserve="true" />
/**
 * The command line as a part of other programs: opens the prompt, or runs a script, on a client that is already there.
 */
import type { Readable, Writable } from 'node:stream';
import type { Client, ReadLevel } from '@kvorum/client';
import { DEFAULT_TIMEOUT_MS } from '@kvorum/client';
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
  /** Is not closed by the session. */
  readonly client: Client;
  /** Default: process.stdin. */
  readonly input?: Readable;
  /** Gets data. Default: process.stdout. */
  readonly output?: Writable;
  /** Gets everything else. Default: process.stderr. */
  readonly error?: Writable;
  /** Results as JSON objects. Default: false. */
  readonly json?: boolean;
  /** A prompt, or a script of one command per line. Default: a prompt if input and output are terminals. */
  readonly interactive?: boolean;
  /** How long a command may take. Default: 5000. */
  readonly timeoutMs?: number;
  /** What reads promise that name no level. Default: 'linearizable', or what the protocol of the cluster gives. */
  readonly level?: ReadLevel | undefined;
  /** So many lines of a script are worked on at a time; what they show stays in order. Default: 1. */
  readonly parallel?: number;
  /** The first line above the prompt. */
  readonly welcome?: string;
  /** The link that the command `dashboard` prints. */
  readonly dashboard?: string;
  /** The words that begin a command which repeats a write. @internal */
  readonly program?: readonly string[];
  /** Lines that somebody should see while the session lasts; they stand above the prompt, or go to the error stream. */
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
 * Opens the prompt on a terminal, or runs the commands of a stream, until somebody leaves or the input ends. Resolves
 * with the exit status.
 */
export function runSession(options: SessionOptions): Promise<number> {
  const { input = process.stdin, output = process.stdout, env = process.env } = options;
  const interactive = options.interactive ?? (isTerminal(input) && isTerminal(output));
  const history = interactive ? new HistoryFile(historyPath(env)) : undefined;
  return withSession(options, { values: new ValueSource() }, history, async (parts) => {
    const { client, news, welcome = WELCOME, parallel = 1 } = options;
    if (history !== undefined) {
      // A single command starts sooner without it.
      const { runRepl } = await import('./repl/repl.ts');
      return runRepl({ ...parts, client, input, history, welcome, news });
    }
    return withNews(
      news,
      (line) => parts.output.notice(line),
      () => runLines(input, { ...parts, client, parallel }),
    );
  });
}

/** Runs one command, or those of a text. Resolves with the exit status. */
export function runCommands(options: SessionOptions, commands: Commands): Promise<number> {
  const values = new ValueSource(commands.type === 'command' ? (options.input ?? process.stdin) : undefined);
  const { client, parallel = 1 } = options;
  return withSession(options, { values, input: options.input ?? process.stdin }, undefined, async (parts) => {
    if (commands.type === 'text') return runText(commands.text, { ...parts, client, parallel });
    const signal = AbortSignal.any([parts.signal, parts.output.broken]);
    return (await parts.session.run([commands.words.map(shellWord)], { signal })).status;
  });
}

interface Parts {
  readonly session: Session;
  readonly output: Output;
  readonly signal: AbortSignal;
}

async function withSession(
  options: SessionOptions,
  sources: Pick<SessionContext, 'values' | 'input'>,
  history: HistoryFile | undefined,
  run: (parts: Parts) => Promise<number>,
): Promise<number> {
  const { client, json = false, level, timeoutMs = DEFAULT_TIMEOUT_MS, env = process.env } = options;
  const { signal = new AbortController().signal } = options;
  const output = new ClaimableOutput(options.output ?? process.stdout, options.error ?? process.stderr, env);
  const { dashboard, program } = options;
  const context = { client, output, json, level, timeoutMs, dashboard, program, ...sources };
  const session = new Session(history === undefined ? context : { ...context, history: () => history.lines });
  const status = await run({ session, output, signal });
  const ended = session.end();
  return output.finish(status || ended);
}
