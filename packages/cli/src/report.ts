/**
 * The interface between a session and the command families, each of which formats its own results.
 */
import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import type { Output } from './output.ts';

/** A result or an event, in both output formats. */
export interface Message {
  readonly json: Readonly<Record<string, unknown>>;
  /** For standard output. */
  readonly lines?: readonly string[];
  /** For standard error, in place of the JSON object. */
  readonly notices?: readonly string[];
}

/** The result of a command. */
export interface Report extends Message {
  readonly type: 'report';
  /** The exit status. Default: 0. */
  readonly status?: number;
}

/** The context of a command that runs until it is stopped, and prints as it goes. */
export interface Foreground {
  /** Aborts on Ctrl-C, and when the output is lost. */
  readonly signal: AbortSignal;
  /** At the prompt, emits SIGINT for every Ctrl-C. */
  readonly keyboard?: EventEmitter | undefined;
  /** Applies to each request, not to the command. */
  readonly timeoutMs: number;
  /** Standard input, unless it carries the commands. */
  readonly input: Readable | undefined;
  readonly output: Output;
  /** Whether `print` writes JSON objects to standard output. */
  readonly isJson: boolean;
  readonly print: (message: Message) => void;
}

/** Waits until the output is written, so that a slow reader slows the command down. False if `signal` aborts first. */
export function isWritten({ output, signal }: Foreground): Promise<boolean> {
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
