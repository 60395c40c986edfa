/** The tests of a project that has installed Kvorum, in whichever way. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { unpack } from '@kvorum/test-support/fixture';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { expectDashboard } from './every-package.ts';
import { compile, read, root, run, version } from './project.ts';

/** A server of the checkout. Its address is known once the tests run. */
interface Running {
  readonly bench: Bench;
  readonly address: string;
}

/** What depends on the way of installing: the link to the program. */
export function testProgram(project: string, bin: string): void {
  const program = path.join(project, bin);
  const kvorum = (line: string, input?: string) => run(project, program, line.split(' '), input);

  test('local serves put, cas and get', async () => {
    expect(await kvorum('local -p 0', 'put a 1\ncas a 1 2\nget a\n')).toMatch(/^(OK version \d+\n){2}2\n$/);
  });

  test('migrate writes a backup', async () => {
    unpack('lmdb', project);
    expect(await kvorum('migrate n1 n2 --out old.backup')).toContain('keys to old.backup');
  });
}

export function testPackage(project: string): void {
  const installed = path.join(project, 'node_modules/kvorum');

  test('it is one package of less than 20 MB', () => {
    expect(readdirSync(path.dirname(installed)).filter((name) => !name.startsWith('.'))).toEqual(['kvorum']);
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
    expect(files.reduce((sum, file) => sum + statSync(path.join(installed, file)).size, 0)).toBeLessThan(20e6);
  });

  test('its README links only to files that it has', () => {
    const readme = read(installed, 'README.md');
    expect(readme).toBe(read(root, 'packages/kvorum/README.md'));
    const links = readme.match(/(?<=\]\()(?!https?:)[^)#]+/g) ?? [];
    expect(links.filter((link) => !existsSync(path.join(installed, link)))).toEqual([]);
  });

  test('open works from an ES module and from CommonJS', async () => {
    const script = `
      import { createRequire } from 'node:module';
      import { open } from 'kvorum/local';
      const required = await createRequire(process.cwd() + '/')('kvorum/local').open('opened');
      const imported = await open('opened');
      await required.put('city', 'Lund');
      console.log((await imported.get('city')).text);
      await Promise.all([required.close(), imported.close()]);`;
    const flags = ['--no-experimental-require-module', '--input-type=module'];
    expect(await run(project, process.execPath, [...flags, '-e', script])).toBe('Lund\n');
  });

  test('a stack trace names the function and its line', async () => {
    const script = `try { require('kvorum/cluster-file').readClusterFile('absent.toml') } catch (error) { console.log(error.stack) }`;
    expect(await run(project, process.execPath, ['-e', script])).toMatch(/readClusterFile \(.+\.js:(?!1:)\d+:\d+\)/);
  });
}

/** Every command finds its files. The root manifest and that of the package each have their own list of them. */
export function testBundledFiles(project: string, running: Running): void {
  const program = path.join(project, 'node_modules/.bin/kvorum');
  const kvorum = (line: string) => run(project, program, line.split(' '));

  test('every command in the help has a help of its own', async () => {
    expect(await kvorum('--version')).toBe(`${version}\n`);
    const commands = new Set((await kvorum('help')).match(/(?<=^ {2}kvorum )(?!help)\w+/gm));
    expect(commands).toContain('simulate');
    for (const command of commands) expect(await kvorum(`help ${command}`)).toContain(`Usage: kvorum ${command}`);
  });

  test('local serves the dashboard with its control panel', async () => {
    const local = spawn(program, ['local', '-p', '0'], { cwd: project, env: { ...process.env, NODE_PATH: '' } });
    const closed = once(local, 'close');
    let stderr = '';
    local.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    try {
      await expect.poll(() => stderr, { timeout: 120_000 }).toContain('#control=');
      const link = /http:\S+/.exec(stderr)?.[0] ?? '';
      const script = /main-\w+\.js/.exec(await (await fetch(link)).text())?.[0] ?? '';
      expect(await (await fetch(new URL(script, link))).text()).toContain('Add node');
    } finally {
      local.stdin.end();
      await closed;
    }
  });

  test('security issues certificates, and the server reads a TOML file', async () => {
    expect(await kvorum('security init certs --hosts db-1')).toContain('valid for db-1');
    expect(await kvorum('security renew certs')).toContain('valid for db-1');
    writeFileSync(path.join(project, 'kvorum.toml'), 'security_dir = "certs/db-1"');
    await expect(kvorum('server --config kvorum.toml')).rejects.toThrow('did you mean "security-dir"?');
  });

  test('the server serves the dashboard', async () => {
    const data = path.join(project, 'data');
    const server = running.bench.startScript(program, 'server', '-p', '0', '--cluster-size', '1', '--data-dir', data);
    await expectDashboard(server);
    expect(await server.end('SIGTERM')).toMatchObject({ code: 0 });
  });

  test('cluster finalize reports that the cluster is already finalized', async () => {
    expect(await kvorum(`cluster finalize -s ${running.address}`)).toContain('already');
  });

  test('simulate runs seeds in worker processes and writes a report', { tags: 'release' }, async () => {
    const simulate = 'simulate --scenario leader-crash --seconds 1';
    expect(await kvorum(`${simulate} --seed commit --seeds 2 --jobs 2`)).toContain('leader-crash');
    await kvorum(`${simulate} --report run.html`);
    expect(readFileSync(path.join(project, 'run.html'), 'utf8')).toContain('getContext');
  });

  test('lab compares protocols', async () => {
    await kvorum('lab --protocols raft,abd --nodes 3 --faults none --seconds 1 --report lab.html');
    expect(readFileSync(path.join(project, 'lab.html'), 'utf8')).toContain('kvorum lab --protocols raft,abd');
  });

  test('levels runs its built-in example', async () => {
    expect(await kvorum('levels')).toContain('satisfies the level "linearizable"');
  });

  test('levels checks a file', async () => {
    cpSync(path.join(root, 'simulations/examples/levels/t1-1.json'), path.join(project, 'levels.json'));
    expect(JSON.parse(await kvorum('levels levels.json --json'))).toMatchObject({
      level: 'linearizable',
      complaints: [],
    });
  });
}

function clientProgram(project: string, name: string, running: Running) {
  const write = (file: string, text: string) => writeFileSync(path.join(project, file), text);
  const node = (...args: string[]) => run(project, process.execPath, args);
  const imported = `import { connect, KvorumError } from '${name}';`;
  const required = `const { connect, KvorumError } = require('${name}');`;
  const use = () => `
    async function use() {
      const client = await connect({ servers: '${running.address}' });
      await client.put('city', new TextEncoder().encode('Oslo'));
      await client.cas('city', { expected: 'Oslo' }, 'Bergen');
      const found = await client.get('city');
      // @ts-expect-error A number is no key.
      const refused = await client.get(1).catch((error) => error instanceof KvorumError);
      await client.close();
      return found?.text + ' ' + refused;
    }`;
  return { write, node, imported, required, use };
}

export function testTypedClient(project: string, name: string, running: Running): void {
  const { write, node, imported, required, use } = clientProgram(project, name, running);

  test('import and require give the same typed client', async () => {
    for (const file of ['typed.mts', 'typed.cts']) write(file, `${imported} ${use()} use().then(console.log);`);
    await compile(project, '--strict', '--target', 'es2022', '--module', 'node16', 'typed.mts', 'typed.cts');
    for (const file of ['typed.mjs', 'typed.cjs']) expect(await node(file)).toBe('Bergen true\n');
    const compare = `${required} import('${name}').then((other) => console.log(String(other.KvorumError === KvorumError)))`;
    expect(await node('-e', compare)).toBe('true\n');
  });
}

/** Jest and esbuild must be installed in the bench's directory `tools`. */
export function testClientInTools(project: string, name: string, running: Running): void {
  const { write, node, imported, required, use } = clientProgram(project, name, running);
  const tool = (bin: string, ...args: string[]) =>
    run(project, running.bench.directory(`tools/node_modules/.bin/${bin}`), args);

  test('the client works in Jest without configuration', async () => {
    write(
      'client.test.js',
      `${required} ${use()} test('use', () => expect(use()).resolves.toBe('Bergen true'), 60000);`,
    );
    expect(JSON.parse(await tool('jest', '--json'))).toMatchObject({ success: true, numPassedTests: 1 });
  });

  test.each([
    ['esm', 'mjs'],
    ['cjs', 'cjs'],
  ])('the client works in an esbuild bundle of format %s', async (format, extension) => {
    write('app.mjs', `${imported} ${use()} use().then(console.log);`);
    const bundle = running.bench.directory(`bundled.${extension}`);
    await tool('esbuild', 'app.mjs', '--bundle', '--platform=node', `--format=${format}`, `--outfile=${bundle}`);
    expect(await node(bundle)).toBe('Bergen true\n');
  });

  test.runIf(name === 'kvorum')('open works in Jest, with fake timers', async () => {
    const body = `const db = await require('kvorum/local').open({ redis: true }); await db.put('a', '1'); await db.close();`;
    write(
      'open.test.js',
      `jest.useFakeTimers({ doNotFake: ['nextTick'] }); test('open', async () => { ${body} }, 60000);`,
    );
    expect(JSON.parse(await tool('jest', '--json', 'open.test.js'))).toMatchObject({ numPassedTests: 1 });
  });

  test.runIf(name === 'kvorum').each([
    ['esm', 'mjs'],
    ['cjs', 'cjs'],
  ])(
    'open works in an esbuild bundle of format %s, with and without the installed package',
    async (format, extension) => {
      write(
        'opener.mjs',
        `import { open } from 'kvorum/local'; open().then((db) => db.close()).then(() => console.log('opened'));`,
      );
      const bundleTo = async (file: string, ...flags: string[]) => {
        await tool(
          'esbuild',
          'opener.mjs',
          '--bundle',
          '--platform=node',
          `--format=${format}`,
          `--outfile=${file}`,
          ...flags,
        );
        return node(file);
      };
      expect(await bundleTo(running.bench.directory(`opener.${extension}`), '--minify')).toBe('opened\n');
      expect(await bundleTo(`out/opener.${extension}`, '--external:kvorum')).toBe('opened\n');
    },
  );
}
