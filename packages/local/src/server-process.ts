/**
 * One server process, its log and what it says about itself. It can be started again after it has ended.
 */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { appendFileSync, closeSync, fchmodSync, fstatSync, openSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:http';
import { createRequire } from 'node:module';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { explainError, restrictionBehind } from '@kvorum/server/internal';
import { directAgent } from './direct-agent.ts';
import { pauseProcess } from './pause-process.ts';

const STOP_TIMEOUT_MS = 5000;
const ASK_TIMEOUT_MS = 2000;
const OWNER_ONLY = 0o600;

const serverProgram = createRequire(import.meta.url).resolve('@kvorum/server/bin/server.js');

export interface ServerProcessOptions {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly dataDir: string;
  /** The server to check in at; undefined for the bootstrap server. */
  readonly join: string | undefined;
  /** The addresses of all servers, in place of `join`. */
  readonly seeds?: readonly string[];
  /** The number of partitions, if this server forms the cluster. @internal */
  readonly partitions?: number | undefined;
  /** The port of the Redis protocol, if this server serves it. */
  readonly redisPort?: number | undefined;
  readonly redisAllowFlush?: boolean | undefined;
  /** The script to run instead of that of `@kvorum/server`. @internal */
  readonly program?: string | undefined;
}

/** The part of a server's status that is needed here. */
interface Status {
  readonly node: number;
  readonly state: string;
  readonly present?: number;
}

export class ServerProcess {
  readonly address: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** Called when it ends, for whatever reason. */
  onExit: () => void = () => undefined;
  readonly #options: ServerProcessOptions;
  #name: string;
  #child: ChildProcess | undefined;
  /** Set while the process is paused. */
  #resume: (() => void) | undefined;
  /** Why the system did not start the process. It is reported a moment after `start`. */
  #spawnError: Error | undefined;
  /** Where this run's part of the log begins. */
  #logStart = 0;

  constructor(options: ServerProcessOptions) {
    this.#options = options;
    this.#name = options.name;
    this.address = `${options.host}:${options.port}`;
    this.dataDir = options.dataDir;
    this.logFile = path.join(options.dataDir, 'server.log');
  }

  /** The name of its node. */
  get name(): string {
    return this.#name;
  }

  /** @internal */
  get redisAddress(): string | undefined {
    const { host, redisPort } = this.#options;
    return redisPort === undefined ? undefined : `${host}:${redisPort}`;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get running(): boolean {
    return this.#child !== undefined && !this.ended;
  }

  get ended(): boolean {
    return this.#child !== undefined && (this.#child.exitCode !== null || this.#child.signalCode !== null);
  }

  /** @internal */
  get paused(): boolean {
    return this.#resume !== undefined;
  }

  start(): void {
    const {
      port,
      dataDir,
      join,
      seeds,
      partitions,
      redisPort,
      redisAllowFlush,
      program = serverProgram,
    } = this.#options;
    // Another run may be writing to it, to find out that this one is in its way.
    const log = openSync(this.logFile, 'a', OWNER_ONLY);
    fchmodSync(log, OWNER_ONLY);
    this.#logStart = fstatSync(log).size;
    const args = [
      program,
      '-p',
      String(port),
      '--data-dir',
      dataDir,
      ...(join === undefined ? [] : ['-s', join]),
      ...(seeds === undefined ? [] : ['--seeds', seeds.join(',')]),
      ...(partitions === undefined ? [] : ['--partitions', String(partitions)]),
      ...(redisPort === undefined ? [] : ['--redis-port', String(redisPort)]),
      ...(redisAllowFlush === true ? ['--redis-allow-flush'] : []),
    ];
    // Detached from the terminal, so that Ctrl-C at the prompt is the prompt's; the channel ends it with this process.
    const child = spawn(process.execPath, args, {
      stdio: ['ignore', log, log, 'ipc'],
      env: withoutKvorumVariables(process.env),
      detached: true,
      windowsHide: true,
    });
    closeSync(log);
    this.#child = child;
    this.#spawnError = undefined;
    child.once('exit', () => {
      this.resume();
      this.onExit();
    });
    // A process that was never started has an exit code, but no event `exit`.
    if (child.pid === undefined) {
      child.once('error', (error) => {
        this.#spawnError = error;
        this.onExit();
      });
    }
  }

  /** @internal */
  pause(): void {
    if (this.#child !== undefined && this.running) this.#resume ??= pauseProcess(this.#child);
  }

  /** @internal */
  resume(): void {
    this.#resume?.();
    this.#resume = undefined;
  }

  /** Ends the process without a shutdown, as a crash does. @internal */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || this.ended) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }

  async stop(): Promise<void> {
    const child = this.#child;
    if (child === undefined || this.ended) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    this.resume();
    // On Windows every signal kills at once. A server also shuts down cleanly when its channel closes.
    if (process.platform === 'win32' && child.connected) child.disconnect();
    else child.kill('SIGTERM');
    // Another process may have paused it.
    if (process.platform !== 'win32') child.kill('SIGCONT');
    const deadline = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await ended;
    clearTimeout(deadline);
  }

  async isHealthy(): Promise<boolean> {
    return (await this.#ask('/healthz')) !== undefined;
  }

  /** Whether the node is a member that answers requests, with or without a quorum. @internal */
  async isReady(timeoutMs: number): Promise<boolean> {
    return (await this.#ask('/readyz', timeoutMs)) !== undefined;
  }

  /**
   * Whether `cluster drain` or self-healing has removed the node. It then only directs clients to the members.
   *
   * @internal
   */
  async isRemoved(): Promise<boolean> {
    const status = await this.status();
    return status?.state === 'removed' || (status?.state === 'spare' && status.node !== 0);
  }

  /** Whether the node knows the cluster and is no member of it. @internal */
  async isSpare(): Promise<boolean> {
    const status = await this.status();
    return status?.state === 'spare' || status?.state === 'removed';
  }

  async status(): Promise<Status | undefined> {
    const body = await this.#ask('/status');
    return body === undefined ? undefined : (JSON.parse(body) as Status);
  }

  /** "ended with status 1: ..." */
  get howItEnded(): string {
    if (this.#spawnError !== undefined) return `could not be started: ${explainError(this.#spawnError)}`;
    const { exitCode = null, signalCode = null } = this.#child ?? {};
    const how = signalCode === null ? `exited with status ${exitCode}` : `was killed by ${signalCode}`;
    const words = this.lastWords;
    return `${how}${words === '' ? '' : `; last output: ${words}`}${this.#logFault()}`;
  }

  /** A server cannot log that its disk is full. */
  #logFault(): string {
    try {
      appendFileSync(this.logFile, '\n', { mode: OWNER_ONLY });
      return '';
    } catch (error) {
      return restrictionBehind(error) === undefined
        ? ''
        : `; cannot write ${this.logFile}: ${explainError(error as Error)}`;
    }
  }

  /** What this run has logged last, as an error if it did; empty when there is no log any more. */
  get lastWords(): string {
    let log: Buffer;
    try {
      log = readFileSync(this.logFile);
    } catch {
      return '';
    }
    const lines = log.subarray(this.#logStart).toString().trim().split('\n').map(messageOf);
    return (lines.findLast(({ level }) => level === 'error') ?? lines.at(-1))?.message ?? '';
  }

  /** Returns the body of a successful reply, or else undefined. */
  async #ask(what: string, timeoutMs = ASK_TIMEOUT_MS): Promise<string | undefined> {
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const options = { agent: directAgent, signal: AbortSignal.timeout(timeoutMs) };
        get(`http://${this.address}${what}`, options, resolve).on('error', reject);
      });
      const body = await text(response);
      return response.statusCode === 200 ? body : undefined;
    } catch {
      return undefined;
    }
  }
}

/** They configure the user's other servers and clients. Windows ignores the case of names. */
function withoutKvorumVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !/^KVORUM_/i.test(name)));
}

function messageOf(line: string): { readonly level: string; readonly message: string } {
  try {
    return JSON.parse(line) as { level: string; message: string };
  } catch {
    return { level: '', message: line };
  }
}
