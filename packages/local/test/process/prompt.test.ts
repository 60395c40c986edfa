/** What `npm start` runs. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

const KVORUM = fileURLToPath(new URL('../../../kvorum/bin/kvorum.js', import.meta.url));

it('kvorum local serves put, cas and get, and says why it stops', async () => {
  const cwd = temporaryDirectory();
  const running = promisify(execFile)(process.execPath, [KVORUM, 'local', '-p', '0'], { cwd });
  running.child.stdin.end('put a 1\ncas a 1 2\nget a\n');
  const { stdout, stderr } = await running;
  expect(stdout).toMatch(/^(OK version \d+\n){2}2\n$/);
  expect(stderr).toMatch(/input has ended.*--no-prompt/);
  expect(readFileSync(path.join(cwd, '.kvorum/local/.gitignore'), 'utf8')).toMatch(/^\*$/m);
});
