/** Each package manager installs the tarball into a path with a space, without a setting that concerns Kvorum. */
import { copyFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { beforeAll, describe, expect, test } from 'vitest';
import { freePort, sharedBench } from '@kvorum/test-support/servers/bench';
import { read, root, run } from '../project.ts';
import { installTools, keepRunning, pack, untilAnswered, USE_STORE, USED, writeFiles } from './application.ts';

const BUN = `@oven/bun-${process.platform}-${process.arch.replace('arm64', 'aarch64')}`;
const bench = sharedBench();
const tool = (file: string) => bench.directory(`tools/node_modules/${file}`);
const [pnpm, yarn, bun] = [tool('.bin/pnpm'), tool('.bin/yarn'), tool(`${BUN}/bin/bun`)];
let tarball: string;

const MANAGERS = [
  {
    name: 'npm',
    install: ['npm', 'install', '--offline', '--no-audit'],
    node: [process.execPath],
    kvorum: ['npx', '--offline', 'kvorum'],
  },
  {
    name: 'pnpm',
    install: [pnpm, 'install', '--offline', '--config.update-notifier=false', '--store-dir', bench.directory('store')],
    node: [process.execPath],
    kvorum: [pnpm, 'exec', 'kvorum'],
  },
  { name: 'Yarn', install: [yarn, 'install'], node: [yarn, 'node'], kvorum: [yarn, 'kvorum'] },
  {
    name: 'Bun',
    install: [bun, 'install', '--cache-dir', bench.directory('cache')],
    node: [process.execPath],
    kvorum: [bun, 'run', 'kvorum'],
  },
];

const YARN_SETTINGS = {
  nodeLinker: 'pnp',
  globalFolder: bench.directory('yarn'),
  enableNetwork: false,
  enableTelemetry: false,
  enableImmutableInstalls: false,
};

function readmeProgram(): string {
  const [source] = /(?<=^```[jt]s\n).*?(?=^```$)/ms.exec(read(root, 'README.md'));
  return ts.transpile(source, { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ES2022 });
}

beforeAll(async () => {
  tarball = await pack(bench);
  await installTools(bench.directory('tools'), 'pnpm@10.34.11', '@yarnpkg/cli-dist@4.19.0', `${BUN}@1.5.0`);
});

describe.each(MANAGERS)('installed by $name', ({ name, install, node, kvorum }) => {
  const project = bench.directory(`${name} project`);
  const inProject = ([program, ...args]: string[], input?: string) => run(project, program, args, input);

  beforeAll(async () => {
    writeFiles(project, {
      'package.json': JSON.stringify({ name: 'app', dependencies: { kvorum: 'file:./kvorum.tgz' } }),
      ...(name === 'Yarn' && { '.yarnrc.yml': JSON.stringify(YARN_SETTINGS), 'yarn.lock': '' }),
      'readme.mjs': readmeProgram(),
      'redis.mjs': `${USE_STORE} console.log(await use('./redis'));`,
      'testing.cjs': `require('kvorum/testing').startTestCluster().then(async (cluster) => {
        const { client } = cluster;
        await client.put('city', 'Lund');
        console.log((await client.get('city')).text);
        await cluster.close();
      });`,
    });
    copyFileSync(tarball, path.join(project, 'kvorum.tgz'));
    await inProject(install);
  });

  test("the README's program runs", async () => {
    expect(await inProject([...node, 'readme.mjs'])).toBe('Ada\n');
  });

  test('a directory runs Lua', async () => {
    expect(await inProject([...node, 'redis.mjs'])).toBe(`${USED}\n`);
  });

  test('a test cluster serves', async () => {
    expect(await inProject([...node, 'testing.cjs'])).toBe('Lund\n');
  });

  test("kvorum server serves the README's program and the dashboard", async () => {
    const port = await freePort();
    keepRunning(project, [...kvorum, 'server', '-p', String(port), '--cluster-size', '1', '--data-dir', 'node']);
    await untilAnswered(`http://127.0.0.1:${port}/servingz`);
    expect(await inProject(['env', `KVORUM_URL=kvorum://127.0.0.1:${port}`, ...node, 'readme.mjs'])).toBe('Ada\n');
    expect(await (await fetch(`http://127.0.0.1:${port}/ui/`)).text()).toContain('<script');
  });

  test('the command line reads and writes files', async () => {
    const client = (directory: string, ...args: string[]) => inProject([...kvorum, 'client', '-s', directory, ...args]);
    writeFiles(project, { 'create.cjs': `require('kvorum/local').open(process.argv[2]);`, 'city.txt': 'Lund' });
    for (const directory of ['./first', './restored', './imported'])
      await inProject([...node, 'create.cjs', directory]);
    await client('./first', 'put', 'city', '@city.txt');
    await client('./first', 'backup', 'first.kvorum');
    await client('./restored', 'restore', 'first.kvorum');
    writeFiles(project, { 'keys.jsonl': await client('./restored', 'export') });
    await client('./imported', 'import', 'keys.jsonl');
    expect(await client('./imported', 'get', 'city')).toBe('Lund\n');
  });

  test('kvorum local serves', async () => {
    expect(await inProject([...kvorum, 'local', '-p', '0'], 'put a 7\nget a\n')).toMatch(/^OK version \d+\n7\n$/);
  });
});
