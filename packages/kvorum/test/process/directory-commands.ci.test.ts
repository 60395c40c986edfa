/** The commands with a directory in place of a server. */
import { execFile } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { openIn, ownerOf } from './support/openers.ts';

const PROGRAM = path.join(import.meta.dirname, '../../bin/kvorum.js');
const NOBODY = 65534;

/** Runs in the bench's directory. */
function kvorum(bench: Bench, args: readonly string[], variables = {}, input = '') {
  const options = { cwd: bench.directory('.'), env: { ...process.env, ...variables } };
  return new Promise<{ status: unknown; out: string; errors: string }>((resolve) => {
    const child = execFile(process.execPath, [PROGRAM, ...args], options, (error, out, errors) =>
      resolve({ status: error?.code ?? 0, out, errors }),
    );
    child.stdin?.on('error', () => undefined).end(input);
  });
}

test('commands share the server of an open directory, and start one for a closed directory', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const db = await openIn(bench, directory);
  const server = ownerOf(directory);
  expect(await kvorum(bench, ['client', '-s', './data'], {}, 'put city Lund\n')).toMatchObject({ status: 0 });
  expect((await db.get('city'))?.text).toBe('Lund');
  expect(await kvorum(bench, ['cluster', 'status'], { KVORUM_URL: './data' })).toMatchObject({ status: 0 });
  expect(ownerOf(directory)).toBe(server);
  expect((await kvorum(bench, ['cluster', 'clients', '-s', directory])).out).toMatch(/^n1 +- +\(embedded\) /m);
  await db.close();

  const { out } = await kvorum(bench, ['cluster', 'status', '-s', directory]);
  expect(out).toContain('2 of 2 with a leader');
  expect(out).toMatch(/^n1 +\(embedded\) /m);
  expect(readFileSync(path.join(directory, 'server.log'), 'utf8')).toContain('n1 at (embedded) joined');
  const backup = await kvorum(bench, ['client', '--json', 'backup', 'saved.kvorum'], { KVORUM_URL: 'data' });
  expect(backup).toMatchObject({ status: 0 });
  expect(JSON.parse(backup.out)).toMatchObject({ keys: 1 });
  expect(readdirSync(directory).filter((name) => /^(?:LOCK|\.run-)/.test(name))).toEqual([]);
});

test('commands refuse a directory without a store, and create nothing', async () => {
  const bench = testBench();
  mkdirSync(bench.directory('empty'));
  writeFileSync(bench.directory('file'), '');
  const refusal = { status: 1, errors: expect.stringContaining('holds no store') };
  expect(await kvorum(bench, ['client', '-s', './empty', 'put', 'a', '1'])).toMatchObject(refusal);
  expect(await kvorum(bench, ['client', 'backup', 'saved'], { KVORUM_URL: './absent' })).toMatchObject(refusal);
  expect(await kvorum(bench, ['cluster', 'status', '-s', './file'])).toMatchObject(refusal);
  const { errors } = await kvorum(bench, ['client', '-s', 'redis://default:swordfish@db:7', 'get', 'a']);
  expect(errors).toMatch(/^error: a Redis URL is only for Redis clients(?!.*swordfish)/s);
  expect(await kvorum(bench, ['client', 'help'], { KVORUM_URL: './absent' })).toMatchObject({ status: 0 });
  expect(readdirSync(bench.directory('.'), { recursive: true }).sort()).toEqual(['empty', 'file']);
});

test("root's command leaves no file of root's in another user's directory", { tags: 'release' }, async ({ skip }) => {
  skip(!isLinux || process.getuid?.() !== 0, 'only root on Linux can act as a second user');
  const bench = testBench();
  const directory = bench.directory('data');
  await (await openIn(bench, directory)).close();
  const files = () =>
    ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })].map((name) => path.join(directory, name));
  chmodSync(bench.directory('.'), 0o755);
  for (const file of files()) lchownSync(file, NOBODY, NOBODY);

  const showOwner = ['lock', 'job', '--', 'stat', '-c', '%u', 'data/LOCK'];
  const { out } = await kvorum(bench, ['client', '-s', directory, ...showOwner]);
  expect(out).toBe(`${NOBODY}\n`);
  expect(files().filter((file) => statSync(file).uid !== NOBODY)).toEqual([]);
  expect(existsSync(path.join(directory, 'LOCK'))).toBe(false);
});
