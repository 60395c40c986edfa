import { spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import * as deprecated from '@kvorum/client/cli';
import { newClient } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

test('@kvorum/client/cli runs scripts and commands', async () => {
  const streams = new Streams();
  const { input, output, error } = streams;
  const options = { client: await newClient(), input, output, error, interactive: false, timeoutMs: 1000, env: {} };
  input.end('put a 1\n');
  expect(await deprecated.runSession(options)).toBe(0);
  expect(await deprecated.runCommands(options, { type: 'text', text: 'put a 2; get a' })).toBe(0);
  expect(await deprecated.runCommands(options, { type: 'command', words: ['get', 'absent'] })).toBe(3);
  expect(streams.out).toBe('OK version 2\nOK version 3\n2\n');
});

test('@kvorum/client/cli names the package to install when it is missing', () => {
  const cwd = temporaryDirectory();
  copyFileSync(new URL('../../client/dist/deprecated-cli.js', import.meta.url), path.join(cwd, 'cli.mjs'));
  const program = 'import("./cli.mjs").then((cli) => cli.runSession({})).catch((error) => console.log(error.message))';
  const { stdout } = spawnSync(process.execPath, ['-e', program], { cwd, encoding: 'utf8' });
  expect(stdout).toContain('needs the package @kvorum/cli, which is not installed');
});
