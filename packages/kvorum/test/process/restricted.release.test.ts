/** Starts that lack a permission or a resource: each names the cause, leaves nothing, and succeeds after its remedy. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import { formatAddress } from '@kvorum/common';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST, isLinux } from '@kvorum/test-support/servers/platform';
import { openIn } from './support/openers.ts';

const PACKAGE = path.join(import.meta.dirname, '../..');
const PROGRAM = path.join(PACKAGE, 'bin/kvorum.js');
const OPEN = `
  const { open } = await import('${pathToFileURL(path.join(PACKAGE, 'bundle/library/local.js')).href}');
  try {
    const db = await open(...process.argv.slice(1));
    await db.put('city', 'Lund');
    await db.close();
    console.log('stored');
  } catch (error) {
    console.log(error.message);
  }`;
const IS_NODE_20 = process.version.startsWith('v20.');
const CHECKOUT = path.join(PACKAGE, '../..');
const PERMISSION_MODEL = [IS_NODE_20 ? '--experimental-permission' : '--permission', `--allow-fs-read=${CHECKOUT}/*`];
const ALL_GRANTS = ['--allow-fs-read=*', '--allow-fs-write=*', '--allow-child-process', '--allow-worker'];
const canMount = isLinux && spawnSync('unshare', ['-m', 'true']).status === 0;

const node = (...args: string[]) => [process.execPath, '--no-warnings', ...args];
const opener = (flags: string[], ...location: string[]) =>
  node(...flags, '--input-type=module', '-e', OPEN, ...location);

function run([program, ...args]: string[], options = {}): string {
  const { stdout, stderr } = spawnSync(program, args, { encoding: 'utf8', timeout: 60_000, ...options });
  return stdout + stderr;
}

/** A tmpfs that only the commands of `inside` see, as their working directory. */
async function privateVolume(options: string) {
  const bench = testBench();
  const mountPoint = bench.directory('volume');
  mkdirSync(mountPoint);
  const script = 'mount -t tmpfs -o "$0" none "$1" && cd "$1" && echo && exec cat';
  const holder = spawn('unshare', ['-m', 'sh', '-c', script, options, mountPoint]);
  bench.atEnd(() => void holder.kill());
  await once(holder.stdout, 'data');
  const inside = (command: string[], more = {}) =>
    run(['nsenter', '-t', `${holder.pid}`, '-m', '-w', ...command], more);
  return {
    mountPoint,
    inside,
    enlarge: () => inside(['mount', '-o', 'remount,rw,size=256m,nr_inodes=1000', mountPoint]),
  };
}

describe.runIf(canMount)('on a volume', () => {
  // The numbers of inodes end a start while it creates the directory, the lock, and the data.
  test.each([
    ['ro', /read-only; mount it writable/],
    ['size=512k', /bytes left; free some disk space/],
    ...[2, 5, 9, 11, 13].map((count) => [`nr_inodes=${count}`, /no inodes left.*; delete some files/]),
  ])('with %s, open() and the server leave nothing', async (options, message) => {
    const { inside, enlarge } = await privateVolume(options);
    for (const command of [opener([], './a/data'), node(PROGRAM, 'server', '-p', '0', '--data-dir', 'a/data')]) {
      expect(inside(command)).toMatch(message);
      expect(inside(['ls', '-A'])).toBe('');
    }
    enlarge();
    expect(inside(opener([], './a/data'))).toBe('stored\n');
  });

  test.each([
    ['ro', /read-only.*; mount it writable/],
    ['size=512k', /bytes left; free some disk space, or start it in another directory/],
  ])('with %s, kvorum local leaves nothing', async (options, message) => {
    const { inside, enlarge } = await privateVolume(options);
    const local = () => inside(node(PROGRAM, 'local', '-p', '0'), { input: 'put city Lund; get city' });
    expect(local()).toMatch(message);
    expect(inside(['ls', '-A'])).toBe('');
    enlarge();
    expect(local()).toContain('Lund');
  });

  test('a store that has become read-only keeps its files', async () => {
    const { mountPoint, inside, enlarge } = await privateVolume('size=256m');
    expect(inside(opener([], './data'))).toBe('stored\n');
    const files = inside(['ls', '-AR']);
    inside(['mount', '-o', 'remount,ro', mountPoint]);
    expect(inside(opener([], './data'))).toMatch(/read-only; mount it writable, or move the whole directory/);
    expect(inside(['ls', '-AR'])).toBe(files);
    enlarge();
    expect(inside(opener([], './data'))).toBe('stored\n');
  });

  test('only a temporary directory needs the temporary folder', async () => {
    const { mountPoint, inside } = await privateVolume('ro');
    const env = { TMPDIR: mountPoint, PATH: process.env.PATH };
    expect(inside(opener([]), { env })).toMatch(/read-only.*set TMPDIR/);
    expect(inside(opener([], testBench().directory('data')), { env })).toBe('stored\n');
  });
});

test.runIf(isLinux)('open() names the limit on file descriptors, wherever the start meets it', () => {
  const bench = testBench();
  const outcomes = new Set<string>();
  for (let limit = 26; limit <= 60 && !outcomes.has('stored'); limit += 1) {
    const directory = bench.directory(`data-${limit}`);
    const output = run(['sh', '-c', `ulimit -n ${limit}; exec "$@"`, 'sh', ...opener([], directory)]).trim();
    outcomes.add(output.includes('(ulimit -n') ? 'limit' : output);
    expect(existsSync(path.join(directory, 'LOCK'))).toBe(false);
  }
  expect([...outcomes]).toEqual(['limit', 'stored']);
});

test("a server whose Redis port is taken leaves only the user's files", async () => {
  const bench = testBench();
  const taken = createServer().listen(0, HOST);
  bench.atEnd(() => void taken.close());
  await once(taken, 'listening');
  const directory = bench.directory('data');
  mkdirSync(directory);
  writeFileSync(path.join(directory, 'notes.txt'), '');
  const flags = ['-p', '0', '--redis-port', `${taken.address().port}`, '--data-dir', directory];
  expect(run(node(PROGRAM, 'server', ...flags))).toContain('in use by another program');
  expect(readdirSync(directory)).toEqual(['notes.txt']);
});

describe('under the permission model', () => {
  test.each([['server', '-p', '0'], ['local']])('kvorum %s cannot give durability', (...args) => {
    const cwd = testBench().directory('.');
    expect(run(node(PERMISSION_MODEL[0], ...ALL_GRANTS, PROGRAM, ...args), { cwd })).toContain(
      'cannot give durability',
    );
    expect(readdirSync(cwd)).toEqual([]);
  });

  test.runIf(IS_NODE_20)('open() works with the grants that it names', () => {
    const directory = testBench().directory('data');
    const grants = run(opener(PERMISSION_MODEL, directory))
      .replaceAll('"', '')
      .match(/--allow-[^\s,]+/g);
    expect(existsSync(directory)).toBe(false);
    expect(run(opener([...PERMISSION_MODEL, ...grants], directory))).toBe('stored\n');
  });

  const network = process.allowedNodeEnvironmentFlags.has('--allow-net') ? ['--allow-net'] : [];

  test('open() shares a running server with read access alone', async () => {
    const bench = testBench();
    const directory = bench.directory('data');
    await openIn(bench, directory);
    expect(run(opener([...PERMISSION_MODEL, ...network, `--allow-fs-read=${directory}/*`], directory))).toBe(
      'stored\n',
    );
  });

  test('the client needs no grant, and a command names the one that it lacks', async () => {
    const bench = testBench();
    const server = bench.start('-p', '0', '--cluster-size', '1', '--data-dir', bench.directory('data'));
    const address = formatAddress(await server.address());
    const flags = [...PERMISSION_MODEL, ...network];
    const client = (...args: string[]) => run(node(...flags, PROGRAM, 'client', '-s', address, ...args));
    expect(run(opener(flags, `kvorum://${address}`))).toBe('stored\n');
    expect(client('backup', bench.directory('backup'))).toMatch(/^cannot write .* with --allow-fs-write/);
    expect(client('lock', 'job', '--', 'true')).toMatch(/^cannot run .* with --allow-child-process/);
  });
});
