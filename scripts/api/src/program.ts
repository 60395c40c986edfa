/**
 * Runs the built programs.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

export const TIMEOUT_MS = 300_000;

export interface Program {
  readonly script: string;
  readonly cwd: string;
}

/** Returns the standard output whatever the exit status: error output is part of the interface too. */
export function run(program: Program, args: readonly string[], input = ''): string {
  return runToEnd(program, args, input).stdout;
}

export function runForErrors(program: Program, args: readonly string[]): string {
  return runToEnd(program, args, '').stderr;
}

function runToEnd(
  { script, cwd }: Program,
  args: readonly string[],
  input: string,
): { stdout: string; stderr: string } {
  const { stdout, stderr, error } = spawnSync(process.execPath, [script, ...args], {
    cwd,
    input,
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
  if (error !== undefined) throw error;
  return { stdout, stderr };
}

/** Runs `kvorum server` on a free loopback port for the duration of `use`. */
export async function withServer<T>(
  { script, cwd }: Program,
  flags: readonly string[],
  use: (address: string) => Promise<T>,
): Promise<T> {
  const args = [script, 'server', '--port', '0', ...flags];
  const server = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'ignore', 'pipe'], timeout: TIMEOUT_MS });
  const closed = once(server, 'close');
  const log: string[] = [];
  try {
    const address = await new Promise<string>((resolve, reject) => {
      createInterface(server.stderr).on('line', (line) => {
        log.push(line);
        const listening = /listens on ([^\s,"]+)/.exec(line)?.[1];
        if (listening !== undefined) resolve(listening);
      });
      closed.then(() => reject(new Error(`the server did not start:\n${log.join('\n')}`)), reject);
    });
    return await use(address);
  } finally {
    server.kill();
    await closed;
  }
}
