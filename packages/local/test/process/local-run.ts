/** Runs `kvorum local` as a process, and finds its servers through /proc. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

const KVORUM = fileURLToPath(new URL('../../../kvorum/bin/kvorum.js', import.meta.url));
export const PATIENCE = { timeout: 60_000 };

export function startLocal({ cwd = temporaryDirectory(), nodeFlags = [] as string[], flags = [] as string[] } = {}) {
  const child = spawn(process.execPath, [...nodeFlags, KVORUM, 'local', '-p', '0', ...flags], { cwd });
  onTestFinished(() => void child.kill('SIGKILL'));
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const servers = () =>
    readdirSync('/proc')
      .map(Number)
      .filter((pid) => commandOf(pid).includes(`${cwd}/.kvorum`));
  return {
    child,
    servers,
    says: (text: string) => expect.poll(() => errors, PATIENCE).toContain(text),
    /** Reads standard output, and resolves with all of it once it matches. */
    prints: async (pattern: RegExp): Promise<string> => {
      let output = '';
      child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
      await expect.poll(() => output, PATIENCE).toMatch(pattern);
      return output;
    },
    /** The signal or exit status, and the servers that still ran at the exit. */
    ended: once(child, 'exit').then(() => ({ by: child.signalCode ?? child.exitCode, left: servers() })),
  };
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}
