/** Programs for the clients that come from the system: redis-cli and redis-py. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import type { Place, Program } from '@kvorum/test-support/redis/library';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';

/** Debian's packages are for this interpreter, which need not be the first on the path. */
export const PYTHON = '/usr/bin/python3';
const LOCK_PROGRAM = fileURLToPath(new URL('lock.py', import.meta.url));
const PIPED_COMMANDS = 200;

/** With `CI` set, as in the release check, a missing client fails its test. */
export function isEnabled(file: string, ...args: string[]): boolean {
  return Boolean(process.env['CI']) || spawnSync(file, args).status === 0;
}

/** Resolves with the lines that it prints. */
async function cli({ port }: Place, args: readonly string[], input?: string): Promise<string[]> {
  const ended = promisify(execFile)('redis-cli', ['-h', HOST, '-p', `${port}`, ...args], { timeout: WAIT_MS_MAX });
  // The exit code tells why it did not read.
  ended.child.stdin?.on('error', () => undefined).end(input);
  const { stdout, stderr } = await ended;
  expect(stderr).toBe('');
  // After a slow command, as in a failover, it also prints the time.
  const lines = stdout.trimEnd().split('\n');
  return lines.filter((line) => !/^\(\d+\.\d+s\)$/.test(line));
}

const plain: Program = (place) => async (n) => {
  const key = `${place.prefix}count`;
  expect(await cli(place, ['incr', key])).toEqual([`${n}`]);
  expect(await cli(place, [], `multi\nget ${key}\nexec\n`)).toEqual(['OK', 'QUEUED', `${n}`]);
  expect(await cli(place, ['--scan', '--pattern', `${place.prefix}*`])).toEqual([key]);
};

const resp3: Program = (place) => async (n) => {
  const [hash, scores] = [`${place.prefix}hash`, `${place.prefix}scores`];
  const input = `hincrby ${hash} n 1\nhgetall ${hash}\nzincrby ${scores} 0.5 ada\n`;
  expect(await cli(place, ['-3', '--no-raw'], input)).toEqual([
    `(integer) ${n}`,
    `1# "n" => "${n}"`,
    `(double) ${n / 2}`,
  ]);
};

const pipe: Program = (place) => async (n) => {
  const keys = ['a', 'b', 'c', 'd'].map((name) => place.prefix + name);
  const input = Array.from({ length: PIPED_COMMANDS }, (_, at) => frame(['INCR', keys[at % keys.length] as string]));
  expect((await cli(place, ['--pipe'], input.join(''))).at(-1)).toBe(`errors: 0, replies: ${PIPED_COMMANDS}`);
  expect(await cli(place, ['mget', ...keys])).toEqual(keys.map(() => `${(n * PIPED_COMMANDS) / keys.length}`));
};

const pythonLock: Program = ({ bench, port, prefix }) => {
  const child = spawn(PYTHON, [LOCK_PROGRAM, HOST, `${port}`, `${prefix}lock`]);
  const closed = new Promise((resolve) => child.once('close', resolve));
  let errors = '';
  child.stderr.on('data', (chunk) => (errors += chunk));
  for (const source of [child, child.stdin]) source.on('error', (error) => (errors += error));
  bench.atEnd(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (n) => {
    child.stdin.write('\n');
    const { value, done } = await lines.next();
    if (done) await closed;
    expect(value, errors).toBe(`${n}`);
  };
};

const hasCli = isEnabled('redis-cli', '--version');

export const installedClients = [
  { name: 'redis-cli', program: plain, isEnabled: hasCli },
  { name: 'redis-cli -3', program: resp3, isEnabled: hasCli },
  { name: 'redis-cli --pipe', program: pipe, isEnabled: hasCli },
  { name: "redis-py's Lock", program: pythonLock, isEnabled: isEnabled(PYTHON, '-c', 'import redis') },
];
