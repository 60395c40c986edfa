/**
 * Starts the program of `lock` or `elect` under a {@link Supervisor}, and connects its input and output.
 *
 * The program gets a process group of its own, by which its orphans can be found. Node.js creates one only together
 * with a session, which has no terminal; so on a terminal the program stays in this group, where it can prompt for a
 * password.
 */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, constants, openSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { isRefusedCall } from '@kvorum/common/internal';
import { exitStatus } from '../process/exit-status.ts';
import { fileFault } from '../process/file-fault.ts';
import type { Environment } from '../text/style.ts';
import { isTerminal } from '../text/style.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { listProcesses } from './process-list.ts';
import { trackProgram } from './running-programs.ts';
import type { SupervisorOptions } from './supervisor.ts';
import { Supervisor } from './supervisor.ts';

/** The environment variable by which orphans are recognized on a terminal. */
const MARK = 'KVORUM_LOCK_RUN';
const NEWLINE = 0x0a;

export interface ProgramOptions extends SupervisorOptions {
  readonly env: Environment;
  /** Undefined: the program gets no input. */
  readonly input: Readable | undefined;
  /** Ends an unfinished last line of the program's output, which then passes through a pipe. */
  readonly endsLine?: boolean;
}

/** Returns the exit status as a shell would report it. */
export async function runProgram(program: readonly string[], options: ProgramOptions): Promise<number> {
  let supervisor: Supervisor;
  try {
    supervisor = new Supervisor(options);
  } catch (error) {
    // The supervisor starts processes too.
    if (!isRefusedCall(error)) throw error;
    options.output.notice(`cannot run a program: ${fileFault(error)}`);
    return exitStatus.notExecutable;
  }
  return trackProgram(run(program, supervisor, options)).finally(() => supervisor.close());
}

async function run(
  [file = '', ...args]: readonly string[],
  supervisor: Supervisor,
  options: ProgramOptions,
): Promise<number> {
  const { env, input, output, endsLine = false } = options;
  const sharedGroup = input === process.stdin && hasTerminal() ? ownGroup() : undefined;
  const mark = randomUUID();
  let child: ChildProcess;
  try {
    child = spawn(file, args, {
      env: { ...env, [MARK]: mark },
      detached: sharedGroup === undefined && process.platform !== 'win32',
      stdio: [
        input === process.stdin ? 'inherit' : 'ignore',
        output.data === process.stdout && !endsLine ? 'inherit' : 'pipe',
        output.notices === process.stderr ? 'inherit' : 'pipe',
      ],
    });
    if (child.pid === undefined) await once(child, 'spawn');
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    const isMissing = failure.code === 'ENOENT';
    const hint = isMissing && /\s/.test(file) ? `; no shell is used, so write: -- sh -c '...'` : '';
    output.notice(`cannot run ${escapeControls(file)}: ${isMissing ? 'command not found' : fileFault(failure)}${hint}`);
    return isMissing ? exitStatus.notFound : exitStatus.notExecutable;
  }
  child.stdout?.pipe(output.data, { end: false });
  child.stderr?.pipe(output.notices, { end: false });
  let lastByte: number | undefined;
  child.stdout?.on('data', (chunk: Buffer) => (lastByte = chunk.at(-1)));
  // A pipe whose destination has failed stays paused, and would block the program for ever.
  const drain = (): void => void child.stdout?.unpipe(output.data).resume();
  output.data.once('error', drain);
  const lineage = { pid: child.pid as number, mark: `${MARK}=${mark}`, sharedGroup };
  const status = await supervisor.supervise(child, lineage).finally(() => output.data.off('error', drain));
  if (endsLine && lastByte !== undefined && lastByte !== NEWLINE) output.data.write('\n');
  return status;
}

/** Whether this process has a controlling terminal, even if its standard streams are redirected. */
function hasTerminal(): boolean {
  if (process.platform === 'win32') return isTerminal(process.stdin) || isTerminal(process.stderr);
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/** Where processes cannot be listed, the pid stands in for the group. */
function ownGroup(): number {
  return listProcesses().find(({ pid }) => pid === process.pid)?.group ?? process.pid;
}
