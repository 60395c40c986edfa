/**
 * The server's standard error, as a stream that never blocks on a terminal, and whose errors do not end the process.
 *
 * State: the stream, once it has been asked for.
 */
import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import { unblockTerminal } from './unblock-terminal.ts';

export interface LogOutput {
  readonly stream: Writable;
  /** Calls back once everything written so far has left the process, or has failed to. */
  flush(done: () => void): void;
}

let output: LogOutput | undefined;

export function logOutput(): LogOutput {
  return (output ??= open());
}

/** Replaces the standard error. Call it before anything is logged. */
export function redirectLog(to: LogOutput): void {
  output = to;
}

function open(): LogOutput {
  const { stdout, stderr } = process;
  for (const stream of [stdout, stderr]) stream.on('error', () => undefined);
  const relayed = unblockTerminal() || process.platform === 'win32' ? undefined : relay();
  return relayed ?? { stream: stderr, flush: (done) => void stderr.write('', done) };
}

/**
 * Leaves the blocking writes to `cat`, which ends with its input. A blocked thread would keep this process from
 * exiting.
 */
function relay(): LogOutput | undefined {
  // Detached, so that it outlives Ctrl-C and shows the shutdown.
  const cat = spawn('cat', { stdio: ['pipe', process.stderr, 'ignore'], detached: true });
  cat.on('error', () => undefined).unref();
  if (cat.pid === undefined) return undefined;
  const stream = cat.stdin.on('error', () => undefined);
  const ended = new Promise((resolve) => cat.once('exit', resolve));
  const flush = (done: () => void): void => {
    stream.end();
    void ended.then(done);
  };
  return { stream, flush };
}
