import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { UNBUNDLED } from '@kvorum/test-support/servers/server-process';
import { lessons } from '../../../simulations/src/playground/lessons.ts';
import { scriptOf, writeCode } from '../src/load-bundle.ts';

const path = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const kvorum = path('../bin/kvorum.js');
const { version } = JSON.parse(readFileSync(path('../package.json'), 'utf8')) as { version: string };

beforeAll(() => {
  if (!existsSync(path('../dist/main.js'))) throw new Error('these tests run what is built: npm run build comes first');
});

interface Ran {
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

function run(args: readonly string[]): Promise<Ran> {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let out = '';
  let err = '';
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (err += chunk.toString()));
  return new Promise((resolve) => child.on('close', (status) => resolve({ status, out, err })));
}

const program = (...args: string[]): Promise<Ran> => run([kvorum, ...args]);

test.each(['inspect', 'repair'])('the program has "server %s", and its help', async (command) => {
  expect((await program('help', 'server', command)).out).toContain(`Usage: kvorum server ${command} [options] <dir>`);
  const refused = await program('server', command, '/nowhere');
  expect(refused).toMatchObject({ status: 1, out: '' });
  expect(refused.err).toContain('/nowhere is not a Kvorum data directory');
});

test('the help counts the lessons of the playground', async () => {
  expect((await program('--help')).out).toContain(`with ${lessons.length} lessons`);
});

describe('the program "server" in a checkout', () => {
  const server = path('../../server/bin/server.js');

  test('runs the bundle, and none of the compiled modules', async () => {
    const printStackAtExit = 'data:text/javascript,Error.stackTraceLimit=100;process.on("exit",()=>console.trace())';
    const { err } = await run(['--import', printStackAtExit, server, '--help']);
    expect(err).toMatch(/bundle[\\/]server/);
    expect(err).not.toMatch(/server[\\/]dist/);
  });

  test.each(['--help', '--version', '-p x', 'inspect /nowhere'])(
    'answers "%s" as the modules do',
    { tags: 'release' },
    async (line) => {
      const args = line.split(' ');
      expect(await run([server, ...args])).toEqual(await run([...UNBUNDLED, ...args]));
    },
  );
});

test("V8 accepts the build's code cache", async () => {
  // A worker compiles the program of a thread, and the gateway its Lua engine, without load-bundle.ts.
  // AWS's SDK has no cache.
  const files = readdirSync(path('../bundle')).filter((name) => /^(?!aws-).*(?<!-thread|-lua)\.cjs$/.test(name));
  expect(files).toContain('main.cjs');
  const taken = `import { scriptOf } from ${JSON.stringify(path('../dist/load-bundle.js'))};
    console.log(process.argv.slice(1).filter((file) => scriptOf(file).cachedDataRejected === false).length);`;
  const { out, err } = await run([
    '--input-type=module',
    '-e',
    taken,
    ...files.map((name) => path(`../bundle/${name}`)),
  ]);
  expect({ out, err }).toEqual({ out: `${files.length}\n`, err: '' });
});

test.each([
  ['version', 'v20.0.1'],
  ['platform', 'aix'],
  ['arch', 'mips'],
  ['execPath', kvorum],
])('the code cache is not offered to a Node.js with another %s', async (property, value) => {
  const script = `import { scriptOf } from ${JSON.stringify(path('../dist/load-bundle.js'))};
    Object.defineProperty(process, '${property}', ${JSON.stringify({ value })});
    console.log(String(scriptOf(process.argv[1]).cachedDataRejected));`;
  const ran = await run(['--input-type=module', '-e', script, path('../bundle/main.cjs')]);
  expect(ran).toEqual({ status: 0, out: 'undefined\n', err: '' });
});

test('the code cache is ignored if it is corrupt or the source has changed', () => {
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-bundle-'));
  const file = join(directory, 'a.cjs');
  writeFileSync(file, 'exports.a = 1;');
  writeCode(file, scriptOf(file).createCachedData());
  expect(scriptOf(file).cachedDataRejected).toBe(false);
  const cache = `${file}.cache`;
  const kept = readFileSync(cache);
  for (const damaged of [
    kept.subarray(0, -1),
    kept.map((byte, at) => (at === 100 ? byte ^ 1 : byte)),
    Buffer.alloc(0),
  ]) {
    writeFileSync(cache, damaged);
    expect(scriptOf(file).cachedDataRejected).toBeUndefined();
  }
  writeFileSync(cache, kept);
  writeFileSync(file, 'exports.a = 2;');
  expect(scriptOf(file).cachedDataRejected).toBeUndefined();
  rmSync(directory, { recursive: true });
});

describe('kvorum', () => {
  test.each([['help'], ['--help']])('%s names its programs', async (word) => {
    const { status, out, err } = await program(word);
    expect({ status, err }).toEqual({ status: 0, err: '' });
    for (const name of ['local', 'server', 'client', 'lab', 'levels', 'simulate', 'help'])
      expect(out).toContain(`  kvorum ${name} `);
  });

  test('without a command prints the usage and exits with status 1', async () => {
    const ran = await program();
    expect(ran).toMatchObject({ status: 1, out: '' });
    expect(ran.err).toContain('Usage: kvorum COMMAND');
  });

  test('lab node refuses an unreadable file or missing arguments, and has a help', async () => {
    expect(await program('lab', 'node', '1', '/nowhere.toml')).toMatchObject({
      status: 1,
      out: '',
      err: expect.stringContaining('kvorum lab: /nowhere.toml cannot be read') as string,
    });
    expect(await program('lab', 'node')).toMatchObject({ status: 1, err: '' });
    expect((await program('lab', 'node', '--help')).out).toContain('kvorum lab node ID FILE');
  });

  test('levels exits with status 0 if a run satisfies the consistency level, and 1 if it violates it', async () => {
    const file = path('../../../simulations/examples/levels/t1-1.json');
    const kept = await program('levels', file, '--json');
    expect(kept).toMatchObject({ status: 0, err: '' });
    expect(JSON.parse(kept.out)).toMatchObject({ level: 'linearizable', complaints: [] });
    const apart = ['--delay', '0,95,95;95,0,95;95,95,0'];
    const broken = await program('levels', file, '--protocol', 'last-writer-wins', ...apart);
    expect(broken).toMatchObject({ status: 1, err: '' });
    expect(broken.out).toContain('violates the level "linearizable" (protocol: last-writer-wins)');
  });

  test(
    'levels without a file runs an example, and suggests a faster run and a violating one',
    { tags: 'release' },
    async () => {
      const { status, out } = await program('levels');
      expect(status).toBe(0);
      expect(out).toContain('satisfies the level "linearizable"');
      const [weaker = [], violating = []] = [...out.matchAll(/^ {2}kvorum (levels .*)$/gm)].map(([, line = '']) =>
        line.replaceAll('"', '').split(' '),
      );
      const [faster, violated, file] = await Promise.all([
        program(...weaker),
        program(...violating),
        program('levels', '--example'),
      ]);
      const meanReadMs = (text: string): number => Number(/get latency: mean (\d+)/.exec(text)?.[1]);
      expect(meanReadMs(faster.out)).toBeLessThan(meanReadMs(out));
      expect(violated).toMatchObject({ status: 1, out: expect.stringContaining('violates') as string });
      expect(out).toContain('kvorum levels --example > levels.json');
      expect(JSON.parse(file.out)).toMatchObject({ num_servers: 3 });
    },
  );

  test.each([
    [['/nowhere.json'], 'error: /nowhere.json cannot be read: ENOENT'],
    [['t1-1.json', '--example'], 'error: --example takes no file'],
    [['t1-1.json', '--delay', '101'], 'error: --delay: no more than 100 ms'],
    [['t1-1.json', '--delay', '0,1;1,0'], 'error: --delay: the matrix is for 2 servers, and the file has 3'],
  ])('levels refuses %j', { tags: 'release' }, async ([file = '', ...flags], message) => {
    const ran = await program(
      'levels',
      file.startsWith('/') ? file : path(`../../../simulations/examples/levels/${file}`),
      ...flags,
    );
    expect(ran).toMatchObject({ status: 1, out: '' });
    expect(ran.err).toContain(message);
  });

  test('--version prints the version, alone or after a command', async () => {
    for (const command of [[], ['server'], ['client'], ['local'], ['lab'], ['levels']])
      expect(await program(...command, '--version')).toEqual({ status: 0, out: `${version}\n`, err: '' });
  });

  test.each([
    [['serve'], 'unknown command "serve"; did you mean "kvorum server"?'],
    [['clinet', 'get', 'a'], 'unknown command "clinet"; did you mean "kvorum client"?'],
    [['xyzzy'], 'unknown command "xyzzy"; "kvorum help" lists the commands'],
    [['toString'], 'unknown command "toString"; "kvorum help" lists the commands'],
    [['put', 'a', '1'], '"put" is a command of the client: kvorum client put ...'],
    [['help', 'sever'], 'unknown command "sever"; did you mean "kvorum server"?'],
  ])('refuses the unknown command %j with a hint', async (words, message) => {
    expect(await program(...words)).toEqual({ status: 1, out: '', err: `kvorum: ${message}\n` });
  });

  test.each([
    ['server', '--cluster-size'],
    ['client', '--local-port'],
    ['local', '--port'],
    ['levels', '--protocol'],
    ['simulate', '--scenario'],
  ])('%s parses its own flags, and "help %s" prints its help', { tags: 'release' }, async (name, flag) => {
    const { status, out } = await program(name, '--help');
    expect(status).toBe(0);
    expect(out).toContain(flag);
    expect((await program('help', name)).out).toBe(out);
    const wrong = await program(name, '--frob');
    expect(wrong).toMatchObject({ status: 1, out: '' });
    expect(wrong.err).toMatch(/unknown option '--frob'/i);
  });

  test("passes the client's flags on, so that the client reports an invalid address", async () => {
    const ran = await program('client', '-s', 'nowhere:0', 'get', 'a');
    expect(ran).toMatchObject({ status: 1, out: '' });
    expect(ran.err).toContain('"nowhere:0" is not an address; write HOST:PORT');
  });

  test.each([['65534'], ['x']])('local: the port %s is refused', async (port) => {
    const ran = await program('local', '-p', port);
    expect(ran).toMatchObject({ status: 1, out: '' });
    expect(ran.err).toContain(`a port is a whole number from 0 to 65533, not "${port}"`);
  });
});

describe('the Node.js version check', () => {
  const bins = ['../bin/kvorum.js', '../../server/bin/server.js', '../../cli/bin/client.js'];
  // The real ones read the files just so: the linter keeps new syntax out of them.
  const pretend = (node: string): string =>
    `data:text/javascript,Object.defineProperty(process.versions,"node",{value:"${node}"})`;

  /** The first one on all of them, the others on the last only. */
  const onEach = (...versions: string[]): (readonly [bin: string, node: string])[] =>
    bins.flatMap((bin, place) => (place === 0 ? versions : versions.slice(-1)).map((node) => [bin, node] as const));

  test.each(onEach('12.22.12', '18.20.8', '20.11.1', '20.18.3', '21.7.3', '23.4.0', '22.12.0'))(
    '%s refuses Node.js %s and names the supported versions',
    async (bin, node) => {
      const ran = await run(['--import', pretend(node), path(bin), '--help']);
      expect(ran).toMatchObject({ status: 1, out: '' });
      expect(ran.err).toMatch(
        new RegExp(`^kvorum[a-z ]* needs Node\\.js 20\\.19\\+, 22\\.13\\+ or 23\\.5 and newer, this is ${node}\n$`),
      );
    },
  );

  test.each(onEach('26.1.0', '24.0.0', '23.5.0', '22.13.0', '20.19.0'))('%s runs on %s', async (bin, node) => {
    expect(await run(['--import', pretend(node), path(bin), '--help'])).toMatchObject({ status: 0, err: '' });
  });
});
