/**
 * Runs the program of `lock` or `elect`, passes signals on to it, and terminates it on demand.
 *
 * The program gets a process group of its own, by which its orphans can be found. Node.js creates one only together with
 * a session, which has no terminal; so on a terminal the program stays in this group, where it can prompt for a password.
 *
 * Invariant: if the program was signalled or terminated, `runProgram` returns only after its descendants were stopped too.
 */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { exitStatus, SIGNALLED } from '../exit-status.ts';
import { fileFault } from '../file-fault.ts';
import type { Output } from '../output.ts';
import type { Environment } from '../style.ts';
import { isTerminal } from '../style.ts';
import { escapeControls } from '../terminal-text.ts';
import { listProcesses } from './process-list.ts';
import { ProcessTree } from './process-tree.ts';
import { startWatchdog } from './watchdog.ts';

const FORWARDED = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'] as const;
const NEWLINE = 0x0a;
const POLL_MS = 25;
/** Bounds the wait for a process that SIGKILL does not end: one of another user, or one that hangs in the kernel. */
const KILL_ROUNDS_MAX = 40;

export interface ProgramOptions {
  readonly env: Environment;
  /** Undefined: the program gets no input. */
  readonly input: Readable | undefined;
  readonly output: Output;
  /** Ends an unfinished last line of the program's output, which then passes through a pipe. */
  readonly endsLine?: boolean;
  readonly killAfterMs: number;
  /** Terminates the program, unless the cause is a signal that was passed on to it. */
  readonly interrupt: AbortSignal;
  /** Terminates the program. */
  readonly lost: AbortSignal;
}

/** Returns the exit status as a shell would report it. */
export async function runProgram([file = '', ...args]: readonly string[], options: ProgramOptions): Promise<number> {
  const { env, input, output, endsLine = false } = options;
  const sharesTerminal = input === process.stdin && (isTerminal(input) || isTerminal(output.notices));
  let child: ChildProcess;
  try {
    child = spawn(file, args, {
      env,
      detached: !sharesTerminal && process.platform !== 'win32',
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
  const status = await supervise(child, sharesTerminal, options).finally(() => output.data.off('error', drain));
  if (endsLine && lastByte !== undefined && lastByte !== NEWLINE) output.data.write('\n');
  return status;
}

async function supervise(child: ChildProcess, sharesTerminal: boolean, options: ProgramOptions): Promise<number> {
  const { interrupt, lost, killAfterMs } = options;
  const pid = child.pid as number;
  const tree = new ProcessTree(child, pid);
  const dismissWatchdog = startWatchdog(sharesTerminal ? pid : -pid, killAfterMs);
  const received = new Set<NodeJS.Signals>();
  let terminated: Promise<void> | undefined;
  const terminate = (): void => {
    if (terminated !== undefined) return;
    // Many programs take a second SIGTERM as the order to skip their cleanup.
    if (!received.has('SIGTERM')) tree.signal('SIGTERM');
    terminated = killAfter(tree, killAfterMs);
  };
  const onSignal = (name: NodeJS.Signals): void => {
    received.add(name);
    if (!(sharesTerminal && isFromKeyboard(name))) tree.signal(name);
  };
  const onInterrupt = (): void => {
    if (received.size === 0) terminate();
  };
  // These listeners must run before the one that aborts `interrupt`.
  for (const name of FORWARDED) process.prependListener(name, onSignal);
  interrupt.addEventListener('abort', onInterrupt);
  lost.addEventListener('abort', terminate);
  child.once('exit', () => {
    if (received.size > 0) terminate();
  });
  try {
    const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals];
    await terminated;
    return code ?? SIGNALLED + constants.signals[signal];
  } finally {
    dismissWatchdog();
    for (const name of FORWARDED) process.off(name, onSignal);
    interrupt.removeEventListener('abort', onInterrupt);
    lost.removeEventListener('abort', terminate);
  }
}

async function killAfter(tree: ProcessTree, graceMs: number): Promise<void> {
  const deadlineMs = performance.now() + graceMs;
  while (tree.isRunning && performance.now() < deadlineMs) await setTimeout(POLL_MS);
  for (let round = 0; round < KILL_ROUNDS_MAX && tree.isRunning; round += 1) {
    tree.signal('SIGKILL');
    await setTimeout(POLL_MS);
  }
}

/** A terminal sends Ctrl-C and Ctrl-\ to its whole foreground group, so the program has already received them. */
function isFromKeyboard(name: NodeJS.Signals): boolean {
  if (name !== 'SIGINT' && name !== 'SIGQUIT') return false;
  if (process.platform === 'win32') return true;
  return listProcesses().some(({ pid, group, foregroundGroup }) => pid === process.pid && group === foregroundGroup);
}
