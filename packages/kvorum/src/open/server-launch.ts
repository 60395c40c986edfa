/**
 * One start of an embedded server's process. The process has its own session, so that Ctrl-C does not reach it, and it
 * may outlive its starter.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { spawn } from 'node:child_process';
import path from 'node:path';
import { KvorumError } from '@kvorum/client';
import type { Report } from '@kvorum/server/internal';
import type { Directory } from './location.ts';
import { Messages } from './messages.ts';
import { findServerProgram } from './server-program.ts';

/** The variables that configure the application, its Node.js and its tools. Windows ignores the case of names. */
const APPLICATION_VARIABLE = /^(?:KVORUM_|NODE_|UV_|WATCH_REPORT_DEPENDENCIES$)/i;
const LAST_OUTPUT_LENGTH = 1000;

export class ServerLaunch {
  readonly #directory: string;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #reports: Messages;
  /** Resolves with how the process ended. */
  readonly #ended: Promise<string>;
  #report: Report | undefined;
  #lastOutput = '';

  constructor({ path: directory, isTemporary }: Directory) {
    const args = [findServerProgram(), 'embedded', '--data-dir', directory, ...(isTemporary ? ['--temporary'] : [])];
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !APPLICATION_VARIABLE.test(name)));
    // The application's working directory may be removed while the server runs.
    const cwd = path.parse(process.execPath).root;
    const child = spawn(process.execPath, args, { cwd, env, detached: true, windowsHide: true });
    this.#directory = directory;
    this.#child = child;
    this.#ended = new Promise((resolve) => {
      child.on('error', ({ message }) => resolve(`could not be started (${message})`));
      child.on('close', (status, signal) => resolve(signal ? `was killed by ${signal}` : `exited with ${status}`));
    });
    // A process that lacks file descriptors gets a child without streams.
    if (child.pid === undefined) throw this.#error(`could not be started with ${process.execPath}`);
    this.#reports = new Messages(child.stdout);
    child.stdin.on('error', () => undefined);
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      this.#lastOutput = (this.#lastOutput + chunk).slice(-LAST_OUTPUT_LENGTH);
    });
  }

  /** Resolves with whether the server has locked the directory. */
  async hasClaimed(): Promise<boolean> {
    this.#report = await this.#reports.next<Report>();
    return this.#report?.type === 'claimed';
  }

  /** Ends the hold that the standard input is. */
  release(): void {
    this.#child.stdin.destroy();
  }

  /** Stops listening to a server that serves, so that it does not keep this process alive. */
  detach(): void {
    this.#child.stdout.destroy();
    this.#child.stderr.destroy();
    this.#child.unref();
  }

  /** Waits until the process has ended. */
  async ended(): Promise<void> {
    this.#child.ref();
    await this.#ended;
  }

  /** Waits until a server that has granted nothing has ended, and returns why. */
  async failure(): Promise<KvorumError> {
    const report = this.#report?.type === 'claimed' ? await this.#reports.next<Report>() : this.#report;
    const how = await this.#ended;
    if (report?.type === 'failed') return new KvorumError(report.code, report.message);
    const output = this.#lastOutput.trim();
    return this.#error(output === '' ? how : `${how} after it wrote ${JSON.stringify(output)}`);
  }

  #error(what: string): KvorumError {
    return new KvorumError(
      'unavailable',
      `the server of ${this.#directory} ${what}; check the machine's memory and limits, and that kvorum is installed completely`,
    );
  }
}
