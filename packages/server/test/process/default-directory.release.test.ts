import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

const SERVER = fileURLToPath(new URL('../../bin/server.js', import.meta.url));

it.each([
  { folder: '.kvorum/node-0', flags: [], isIgnored: true },
  { folder: 'data', flags: ['--data-dir', 'data'], isIgnored: false },
])(
  'hides only the default data directory from Git, also one that exists: $folder',
  async ({ folder, flags, isIgnored }) => {
    const cwd = temporaryDirectory();
    mkdirSync(path.join(cwd, folder), { recursive: true });
    const server = spawn(process.execPath, [SERVER, '-p', '0', ...flags], { cwd, stdio: 'ignore' });
    const ended = once(server, 'exit');
    onTestFinished(async () => {
      server.kill('SIGKILL');
      await ended;
    });
    await expect.poll(() => existsSync(path.join(cwd, folder, 'FORMAT')), { timeout: 60_000 }).toBe(true);
    expect(existsSync(path.join(cwd, folder, '.gitignore'))).toBe(isIgnored);
  },
);
