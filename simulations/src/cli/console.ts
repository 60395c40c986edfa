/**
 * The terminal of the command line: results on standard output, progress on standard error.
 */
import { availableParallelism } from 'node:os';
import { inspect } from 'node:util';
import { bundledSource } from './bundled.ts';
import { several } from './figures.ts';
import { ProgressLine } from './progress.ts';
import { workersEnded } from './worker-process.ts';

export interface Output {
  print(lines: readonly string[]): void;
  warn(line: string): void;
  readonly progress: ProgressLine;
}

export function terminalOutput(): Output {
  const progress = new ProgressLine(process.stderr);
  return {
    progress,
    warn: (line) => progress.around(() => process.stderr.write(`${line}\n`)),
    print: (lines) => progress.around(() => process.stdout.write(lines.map((line) => `${line}\n`).join(''))),
  };
}

export function warnOfJobs(jobs: number, output: Output): void {
  const cores = availableParallelism();
  if (jobs > cores) output.warn(`warning: --jobs ${jobs} on ${several(cores, 'core')} is hardly faster`);
}

/**
 * Returns a signal that is aborted by SIGINT or SIGTERM, or when the output is closed, as by `| head`. A second SIGINT
 * or SIGTERM ends the process. Signals and uncaught errors end the process only after its workers have ended.
 */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  const afterWorkers = (exit: () => void): void => {
    controller.abort();
    void workersEnded().then(exit);
  };
  for (const name of ['SIGINT', 'SIGTERM'] as const) {
    process.on(name, () => {
      if (controller.signal.aborted) afterWorkers(() => process.exit(INTERRUPTED));
      controller.abort();
    });
  }
  for (const name of ['SIGHUP', 'SIGQUIT'] as const) process.on(name, () => afterWorkers(() => endBySignal(name)));
  process.on('uncaughtException', (error) => {
    afterWorkers(() => {
      process.stderr.write(`${inspect(error)}\n`);
      process.exit(1);
    });
  });
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      // The `kvorum` program reports lost output itself.
      if (error.code !== 'EPIPE' && bundledSource === undefined) throw error;
      controller.abort();
    });
  }
  return controller.signal;
}

function endBySignal(name: NodeJS.Signals): void {
  process.removeAllListeners(name);
  process.kill(process.pid, name);
}

/** The exit status after an interruption, which is what shells use for Ctrl-C. */
export const INTERRUPTED = 130;
