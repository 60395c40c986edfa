/** Applications that call `open`, and the servers that they start. */
import type { ChildProcessWithoutNullStreams, SpawnOptionsWithoutStdio } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { OpenedClient, OpenOptions } from '../../../src/local.ts';
import { open } from '../../../src/local.ts';

export const OPENER = fileURLToPath(new URL('opener.js', import.meta.url));

export const eventually = <T>(what: string, check: () => T | undefined | false) => until(what, WAIT_MS_MAX, check);

export async function openIn(bench: Bench, directory: string, options?: OpenOptions): Promise<OpenedClient> {
  const client = await open(directory, { timeoutMs: WAIT_MS_MAX, ...options });
  bench.atEnd(() => client.close());
  return client;
}

export function ownerOf(directory: string): number {
  return (JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8')) as { pid: number }).pid;
}

/** The pids of the embedded servers of a directory, or of those below it. Needs /proc. */
export function serversIn(directory: string): number[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.filter((pid) => commandOf(pid).includes(`\0embedded\0--data-dir\0${directory}`));
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** A process of opener.js. */
export class Opener {
  readonly child: ChildProcessWithoutNullStreams;
  readonly lines: string[] = [];
  /** Resolves with the exit status and the standard error. */
  readonly ended: Promise<{ status: number | null; errors: string }>;
  readonly #prefix: string;

  constructor(bench: Bench, prefix: string, directory: string | undefined, options: SpawnOptionsWithoutStdio = {}) {
    this.#prefix = prefix;
    this.child = spawn(process.execPath, [OPENER, prefix, ...(directory === undefined ? [] : [directory])], options);
    let errors = '';
    this.child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    createInterface(this.child.stdout).on('line', (line) => this.lines.push(line));
    this.ended = new Promise((resolve) => this.child.on('close', (status) => resolve({ status, errors })));
    bench.atEnd(() => this.kill());
  }

  get acknowledged(): string[] {
    return this.lines.filter((line) => line.startsWith(this.#prefix));
  }

  /** Waits for a write that starts after this call. */
  async progress(): Promise<void> {
    const before = this.acknowledged.length;
    await eventually('write', () => this.acknowledged.length > before + 1);
  }

  close(): Opener['ended'] {
    this.child.stdin.end();
    return this.ended;
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }
}

/** The keys that the directory lacks. */
export async function missingIn(directory: string, keys: readonly string[]): Promise<string[]> {
  const client = await open(directory, { timeoutMs: WAIT_MS_MAX });
  const missing = new Set(keys);
  for await (const { text } of client.scan()) missing.delete(text);
  await client.close();
  return [...missing];
}

/** Runs unclosed.js, and resolves with its last step. Rejects unless the process exits by itself, with status 0. */
export async function runUnclosed(location: string, serverPid?: number): Promise<string | undefined> {
  const program = fileURLToPath(new URL('unclosed.js', import.meta.url));
  const args = [program, location, ...(serverPid === undefined ? [] : [String(serverPid)])];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: WAIT_MS_MAX });
  return stdout.trim().split('\n').at(-1);
}
