/** What only a real shell can do to the program: redirect its streams, and pass bytes that are not UTF-8. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';

const folder = mkdtempSync(join(tmpdir(), 'kvorum-shell-'));
afterAll(() => rmSync(folder, { recursive: true }));

const env = {
  PATH: process.env['PATH'],
  NODE: process.execPath,
  KVORUM: fileURLToPath(new URL('../bin/kvorum.js', import.meta.url)),
};

function shell(line: string): { status: number | null; stderr: string } {
  const script = `kvorum() { "$NODE" "$KVORUM" "$@"; }; ${line}`;
  const { status, stderr } = spawnSync('sh', ['-c', script], { cwd: folder, env, encoding: 'utf8' });
  return { status, stderr };
}

describe.skipIf(process.platform !== 'linux')('in a shell on Linux', () => {
  const levels =
    '{"num_servers":1,"consistency_level":"session","clients":[{"client_number":0,"server_number":0,"requests":[]}]}';

  test.each([
    'kvorum --version',
    'kvorum client help',
    'kvorum cluster --help',
    'kvorum server --help',
    'kvorum simulate --list',
    `echo '${levels}' | kvorum levels /dev/stdin`,
  ])('a full disk fails %s with one message', (command) => {
    expect(shell(`${command} > /dev/full`)).toEqual({
      status: 1,
      stderr: 'cannot write the output: there is no disk space left\n',
    });
  });

  test('a full disk gives status 4 to a program that has written its files', () => {
    expect(shell('kvorum security admin-token certs > /dev/full')).toEqual({
      status: 4,
      stderr: 'cannot write the output: there is no disk space left; the command has taken effect\n',
    });
  });

  test('output that is cut short by the file size limit gives status 1', () => {
    const { status, stderr } = shell("ulimit -f 1; trap '' XFSZ; kvorum client --help > help.txt");
    expect(stderr).toContain('cannot write the output: EFBIG');
    expect(status).toBe(1);
  });

  test('the client refuses a directory as standard input', () => {
    expect(shell('kvorum client < .')).toEqual({
      status: 1,
      stderr: 'cannot read standard input: it is a directory\n',
    });
  });

  test.each([
    [String.raw`kvorum client help "$(printf 'r\345d')"`, 'argument 2 is not UTF-8'],
    [String.raw`kvorum levels "$(printf 'r\345d')"`, 'argument 1 is not UTF-8'],
    ['export npm_execpath=npm; kvorum client help r\ufffdd', 'argument 2 is not UTF-8'],
    ['kvorum client help r\ufffdd', 'unknown command "r\ufffdd"'],
  ])('refuses an argument as not UTF-8 only if its bytes may have been replaced: %s', (line, message) => {
    const { status, stderr } = shell(line);
    expect(stderr).toContain(message);
    expect(status).toBe(1);
  });
});
