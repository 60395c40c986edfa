/** What `npm start` runs. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

const KVORUM = fileURLToPath(new URL('../../../kvorum/bin/kvorum.js', import.meta.url));

it('kvorum local serves put, cas and get', async () => {
  const running = promisify(execFile)(process.execPath, [KVORUM, 'local', '-p', '0'], { cwd: temporaryDirectory() });
  running.child.stdin.end('put a 1\ncas a 1 2\nget a\n');
  expect((await running).stdout).toMatch(/^(OK version \d+\n){2}2\n$/);
});
