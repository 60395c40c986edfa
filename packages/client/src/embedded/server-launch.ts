/**
 * One start of an embedded server's process. The process has its own session, so that Ctrl-C does not reach it, and it
 * may outlive its starter.
 */
import type { ChildProcessByStdio } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, statfsSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { KvorumError } from '@kvorum/common';
import type { Report } from '@kvorum/common/internal';
import { FIRST_REFERENCE_DESCRIPTOR, restrictionOf } from '@kvorum/common/internal';
import { backgroundClock, delay } from '../adapters/system-clock.ts';
import type { Directory } from './directory.ts';
import type { ServerProgram } from './server-program.ts';
import { PACKED_DESCRIPTOR } from './server-program.ts';

/** The variables that configure the application, its Node.js and its tools. Windows ignores the case of names. */
const APPLICATION_VARIABLE = /^(?:KVORUM_|NODE_|UV_|WATCH_REPORT_DEPENDENCIES$)/i;
/** The variables of a server that runs as another user. That user can read them, and root's may hold secrets. */
const SYSTEM_VARIABLES = ['PATH', 'LD_LIBRARY_PATH', 'TZ'];
const LAST_OUTPUT_LENGTH = 1000;
const CHECK_MACHINE = "check the machine's memory and limits, and that kvorum is installed completely";
/** Node.js never finishes its own start if the system refuses it a thread. */
const CLAIM_MS_MAX = 60_000;
const SHELL = '/bin/sh';
const NODE_LAUNCHER = `
  const [program, ...args] = process.argv.slice(1);
  const options = { stdio: ['ignore', 1, 2, ${FIRST_REFERENCE_DESCRIPTOR}, ${PACKED_DESCRIPTOR}], detached: true, windowsHide: true };
  require('node:child_process').spawn(program, args, options).unref();`;

export class ServerLaunch {
  readonly #directory: string;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;
  readonly #ended: Promise<void>;
  /** Resolves once the server has sent a report. */
  readonly #reported: Promise<void>;
  #reports = '';
  #lastOutput = '';

  static async start(
    { path: directory, isTemporary, user }: Directory,
    { args: nodeArgs, packed }: ServerProgram,
  ): Promise<ServerLaunch> {
    const flags = ['--data-dir', directory, ...(isTemporary ? ['--temporary'] : [])];
    const [program = '', ...args] = [...launcher(), process.execPath, ...nodeArgs, 'embedded', ...flags];
    const isPassed = (name: string): boolean =>
      user === undefined ? !APPLICATION_VARIABLE.test(name) : SYSTEM_VARIABLES.includes(name);
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => isPassed(name)));
    // The application's working directory may be removed while the server runs.
    const cwd = path.parse(process.execPath).root;
    const options = { cwd, env, detached: true, windowsHide: true, ...user };
    const child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe', 'pipe', 'pipe'] });
    if (child.pid === undefined) {
      const [error] = (await once(child, 'error')) as [Error];
      const restriction = restrictionOf(error, constants.errno, statfsSync);
      const advice = restriction && `${restriction.cause}; ${restriction.remedy}`;
      throw startError(directory, `could not be started (${error.message})`, advice);
    }
    return new ServerLaunch(directory, child as ChildProcessByStdio<null, Readable, Readable>, packed);
  }

  private constructor(directory: string, child: ChildProcessByStdio<null, Readable, Readable>, packed?: Uint8Array) {
    this.#directory = directory;
    this.#child = child;
    // The server has inherited the launcher's streams, so they close only when both have exited.
    this.#ended = new Promise((resolve) => child.on('close', () => resolve()));
    for (const stream of child.stdio) stream?.on('error', () => undefined);
    (child.stdio[PACKED_DESCRIPTOR] as Writable).end(packed);
    this.#reported = new Promise((resolve) => {
      this.#child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
        this.#reports += chunk;
        if (chunk.includes('\n')) resolve();
      });
    });
    this.#child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      this.#lastOutput = (this.#lastOutput + chunk).slice(-LAST_OUTPUT_LENGTH);
    });
  }

  /** Resolves with whether the server has locked the directory. Kills a server that hangs before that, and rejects. */
  async hasClaimed(timeoutMs = CLAIM_MS_MAX): Promise<boolean> {
    let hasTimedOut = false;
    await new Promise<void>((resolve) => {
      const cancel = backgroundClock.setTimer(timeoutMs, () => {
        hasTimedOut = true;
        // If this process was paused, a report may be waiting.
        void delay(1).then(resolve);
      });
      void Promise.race([this.#reported, this.#ended]).then(cancel).then(resolve);
    });
    if (!hasTimedOut || this.#reports !== '') return this.#reportOf('claimed') !== undefined;
    this.#kill();
    const advice = "check its disk, and the limit on processes and threads (ulimit -u, or the container's pids limit)";
    throw startError(this.#directory, `has not started within ${timeoutMs / 1000} s`, advice);
  }

  /**
   * A server that the shell has launched is in the shell's process group. Any other ends once it finds no reference.
   */
  #kill(): void {
    try {
      process.kill(-Number(this.#child.pid), 'SIGKILL');
    } catch {
      // The group has ended, or the system has no process groups.
    }
    this.release();
    this.detach();
  }

  /** Ends the reference that the server has inherited. */
  release(): void {
    this.#child.stdio[FIRST_REFERENCE_DESCRIPTOR]?.destroy();
  }

  /** Stops listening to a server that serves, so that it does not keep this process alive. */
  detach(): void {
    this.#child.stdout.destroy();
    this.#child.stderr.destroy();
    this.#child.stdio[PACKED_DESCRIPTOR]?.destroy();
    this.#child.unref();
  }

  /** Waits until a server that has granted nothing has ended, and returns why. */
  async failure(): Promise<KvorumError> {
    await this.#ended;
    const report = this.#reportOf('failed');
    if (report?.type === 'failed') return new KvorumError(report.code, report.message);
    const output = this.#lastOutput.trim();
    return startError(
      this.#directory,
      output === '' ? 'has exited' : `has exited after it wrote ${JSON.stringify(output)}`,
    );
  }

  #reportOf(type: Report['type']): Report | undefined {
    return this.#reports
      .split('\n')
      .map(parseReport)
      .find((report) => report?.type === type);
  }
}

function startError(directory: string, what: string, advice = CHECK_MACHINE): KvorumError {
  return new KvorumError('unavailable', `the server of ${directory} ${what}; ${advice}`);
}

/**
 * The command of a process that starts the server and exits at once. A process manager such as PM2 kills all
 * descendants of a worker, and other workers may share the server. A shell starts much faster than Node.js.
 */
function launcher(): string[] {
  // The first process of a container would adopt the server, and Node.js reaps only the children that it has started.
  if (process.pid === 1) return [];
  // The permission model of Node.js may forbid even the look for the shell.
  const hasShell = process.platform !== 'win32' && !('permission' in process) && existsSync(SHELL);
  return hasShell ? [SHELL, '-c', '"$@" &', 'sh'] : [process.execPath, '-e', NODE_LAUNCHER];
}

function parseReport(line: string): Report | undefined {
  try {
    return JSON.parse(line) as Report;
  } catch {
    return undefined;
  }
}
