/**
 * What a test starts and must not leave behind: server processes, temporary directories, clients.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import type { Server } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, onTestFailed, onTestFinished } from 'vitest';
import { HOST } from './platform.ts';
import type { Launch } from './server-process.ts';
import { ServerProcess } from './server-process.ts';

const LOGS_SHOWN = 8;
const LOG_LINES_SHOWN = 20;

const running = new Set<ServerProcess>();
// Should the test process itself be ended in the middle.
process.once('exit', () => {
  for (const server of running) server.signal('SIGKILL');
});

export class Bench {
  readonly #servers: ServerProcess[] = [];
  readonly #cleanUps: (() => void | Promise<void>)[] = [];
  #directory: string | undefined;

  /** A directory of its own for each name. */
  directory(name: string): string {
    this.#directory ??= mkdtempSync(path.join(tmpdir(), 'kvorum-process-'));
    return path.join(this.#directory, name);
  }

  start(...args: readonly string[]): ServerProcess {
    return this.startWith({}, ...args);
  }

  startWith(launch: Launch, ...args: readonly string[]): ServerProcess {
    const server = new ServerProcess(args, this.directory('.'), launch);
    this.#servers.push(server);
    running.add(server);
    void server.exited.then(() => running.delete(server));
    return server;
  }

  /** Starts the program of another installation. */
  startScript(script: string, ...args: readonly string[]): ServerProcess {
    return this.startWith({ program: [script] }, ...args);
  }

  /** The last lines of the servers that were started last. */
  get logs(): string {
    const tail = ({ pid, raw }: ServerProcess) => `\nprocess ${pid}:\n${raw.slice(-LOG_LINES_SHOWN).join('\n')}\n`;
    return this.#servers.slice(-LOGS_SHOWN).map(tail).join('');
  }

  /** Called at the end, last first. */
  atEnd(cleanUp: () => void | Promise<void>): void {
    this.#cleanUps.push(cleanUp);
  }

  async close(): Promise<void> {
    for (const cleanUp of this.#cleanUps.reverse()) await cleanUp();
    for (const server of this.#servers) server.signal('SIGKILL');
    await Promise.all(this.#servers.map((server) => server.exited));
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** For one test: cleared away when it ends, however it ends. */
export function testBench(): Bench {
  const bench = new Bench();
  onTestFinished(() => bench.close());
  onTestFailed(() => void process.stdout.write(bench.logs));
  return bench;
}

/** For all tests of a file or a describe block. */
export function sharedBench(): Bench {
  const bench = new Bench();
  afterAll(() => bench.close());
  return bench;
}

/**
 * Ports for servers that must come back where they were. Below the range that the system takes for outgoing
 * connections, so that none of those can sit on the port of a server that is down. Each process has a range of its own:
 * the one whose first port it listens on.
 */
const PORTS_FIRST = 20_000;
const RANGES = 48;
const PORTS_PER_RANGE = 256;
let range: Promise<{ readonly first: number; next: number }> | undefined;

export async function freePort(): Promise<number> {
  range ??= claimRange();
  const own = await range;
  for (let attempt = 1; attempt < PORTS_PER_RANGE; attempt += 1) {
    own.next = (own.next % (PORTS_PER_RANGE - 1)) + 1;
    // Another test may ask meanwhile.
    const port = own.first + own.next;
    if (await isFree(port)) return port;
  }
  throw new Error('no free port');
}

async function claimRange(): Promise<{ readonly first: number; next: number }> {
  for (let place = 0; place < RANGES; place += 1) {
    const first = PORTS_FIRST + ((process.pid + place) % RANGES) * PORTS_PER_RANGE;
    const claim = await listen(first);
    if (claim === undefined) continue;
    claim.unref();
    return { first, next: 0 };
  }
  throw new Error('no free range of ports');
}

async function isFree(port: number): Promise<boolean> {
  const probe = await listen(port);
  if (probe === undefined) return false;
  await new Promise((resolve) => probe.close(resolve));
  return true;
}

/** Undefined where something listens already. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen(port, HOST, () => resolve(server));
  });
}
