/** Which directories `open` takes, and how one becomes a cluster. */
import { execFile } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { formatAddress } from '@kvorum/common';
import { claimDirectory } from '@kvorum/server';
import { fingerprint } from '@kvorum/test-support/fixture';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { HOST, isLinux } from '@kvorum/test-support/servers/platform';
import { open } from '../../src/local.ts';
import { openIn, Opener } from './support/openers.ts';
import { commandsByHeading, Procedure } from './support/procedure.ts';

const PROGRAM = path.join(import.meta.dirname, '../../bin/kvorum.js');
const GUIDE = path.join(import.meta.dirname, '../../../../docs/guide/embedded.md');

async function expectRefusal(directory: string, code: string, message: RegExp): Promise<void> {
  const before = fingerprint(directory);
  await expect(open(directory)).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  expect(fingerprint(directory)).toBe(before);
}

test.each([
  [['notes.txt'], 'bad-request', /holds "notes.txt".*name a new or empty one/],
  [['LOCK', 'CURRENT'], 'bad-request', /holds "CURRENT"/],
  [['records/2026.csv'], 'bad-request', /holds "records"/],
  [['n1/FORMAT', 'n2/FORMAT', 'n3/FORMAT'], 'bad-request', /"kvorum local"; run that command/],
  [['FORMAT', 'records/journal-1'], 'unsupported-version', /A newer version has used it/],
])('a directory with %j is refused and left as it is', async (files, code, message) => {
  const directory = testBench().directory('data');
  for (const file of files.map((name) => path.join(directory, name))) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, '99\n');
  }
  await expectRefusal(directory, code, message);
});

test('a file is refused, and so is a path below it', async () => {
  const file = testBench().directory('file');
  writeFileSync(file, 'text');
  for (const location of [file, path.join(file, 'data')])
    await expect(open(location)).rejects.toMatchObject({ code: 'bad-request' });
  expect(readFileSync(file, 'utf8')).toBe('text');
});

test.runIf(isLinux)('an unwritable directory is refused', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  mkdirSync(directory, { mode: 0o555 });
  chmodSync(bench.directory('.'), 0o755);
  // Root may write everywhere.
  const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};
  const before = fingerprint(directory);
  for (const location of [directory, path.join(directory, 'below')]) {
    const { errors } = await new Opener(bench, 'key', location, user).close();
    expect(errors).toMatch(/no permission to write there; make it writable.*code: 'bad-request'/s);
  }
  expect(fingerprint(directory)).toBe(before);
});

test('an empty directory of the user is taken, and gets no .gitignore', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  mkdirSync(directory);
  writeFileSync(path.join(directory, '.gitkeep'), '');
  await (await openIn(bench, directory)).put('city', 'Lund');
  expect(existsSync(path.join(directory, '.gitignore'))).toBe(false);
});

test('the directory of a one-node server opens by its URL while that runs, and by its path afterwards', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const server = bench.start('-p', '0', '--cluster-size', '1', '--data-dir', directory);
  const remote = await openIn(bench, `kvorum://${formatAddress(await server.address())}/shop/`, { redis: true });
  await remote.put('city', 'Lund');
  expect(remote.redisUrl).toBeUndefined();
  await remote.close();
  const message = expect.stringContaining(`in use by process ${server.pid}`);
  await expect(open(directory)).rejects.toMatchObject({ code: 'unavailable', message });

  await server.end('SIGTERM');
  expect((await (await openIn(bench, directory)).get('shop/city'))?.text).toBe('Lund');
});

test("the guide's steps make a directory the first node of a cluster that survives its loss", async () => {
  const bench = testBench();
  const keys = Array.from({ length: 500 }, (_, index) => `key-${index}`).sort();
  const laptop = await openIn(bench, bench.directory('laptop'));
  await Promise.all(keys.map((key) => laptop.put(key, key)));
  await laptop.close();
  cpSync(bench.directory('laptop'), bench.directory('data'), { recursive: true });

  const procedure = new Procedure(commandsByHeading(readFileSync(GUIDE, 'utf8')).get('Grow into a cluster') ?? []);
  const addresses: string[] = [];
  for (const example of [45678, 45679, 45680]) {
    const port = await freePort();
    procedure.define({ [example]: String(port), [`${HOST}:${example}`]: `${HOST}:${port}` });
    addresses.push(`${HOST}:${port}`);
  }
  const redisPorts = [await freePort(), await freePort(), await freePort()];
  redisPorts.forEach((port, at) => procedure.define({ [6379 + at]: String(port) }));
  const servers = addresses.map(() => bench.start(...procedure.nextWords().slice(2)));
  await Promise.all(servers.slice(1).map((server) => server.logged(/spare/)));
  while (procedure.remaining.length > 0)
    await promisify(execFile)(process.execPath, [PROGRAM, ...procedure.nextWords().slice(1)]);

  await servers[0]?.end('SIGKILL');
  const cluster = await openIn(bench, `kvorum://${addresses.join(',')}`);
  const found: string[] = [];
  for await (const { text } of cluster.scan()) found.push(text);
  expect(found).toEqual(keys);
  await cluster.put('after', 'the loss');

  claimDirectory(bench.directory('data')).release();
  await expectRefusal(bench.directory('data'), 'bad-request', /one node of a larger cluster/);
});
