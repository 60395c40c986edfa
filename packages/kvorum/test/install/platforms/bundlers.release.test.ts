/** Only the output of a build is deployed, away from the installed package. */
import { cpSync, renameSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { freePort, sharedBench } from '@kvorum/test-support/servers/bench';
import { run } from '../project.ts';
import { installTools, keepRunning, pack, untilAnswered, USE_STORE, USED, writeFiles } from './application.ts';

const TOOLS = [
  'next@16.5.3',
  'react@19.3.1',
  'react-dom@19.3.1',
  '@vercel/nft@1.11.23',
  'webpack@5.114.6',
  'esbuild@0.28.2',
];
const bench = sharedBench();
const project = bench.directory('source');
const node = (cwd: string, ...args: string[]) => run(cwd, process.execPath, args);

beforeAll(async () => {
  await installTools(project, ...TOOLS, await pack(bench));
  writeFiles(project, {
    'use.mjs': USE_STORE,
    'main.mjs': `import { use } from './use.mjs'; use('./data').then(console.log);`,
    'public/ready.txt': '',
    'app/city/route.js': `
      import { use } from '../../use.mjs';
      export const dynamic = 'force-dynamic';
      export const GET = async () => new Response(await use('./data'));`,
  });
});

test.each([
  ['without a setting', {}, []],
  ['with kvorum as an external package', { serverExternalPackages: ['kvorum'] }, []],
  ['by webpack', {}, ['--webpack']],
])('a standalone build of Next.js %s opens a directory', async (name, settings, flags) => {
  writeFiles(project, { 'next.config.mjs': `export default ${JSON.stringify({ output: 'standalone', ...settings })}` });
  const offline = ['NEXT_TELEMETRY_DISABLED=1', 'NEXT_IGNORE_INCORRECT_LOCKFILE=1'];
  await run(project, 'env', [...offline, 'node_modules/.bin/next', 'build', ...flags]);
  const deployed = bench.directory(name);
  renameSync(path.join(project, '.next/standalone'), deployed);
  cpSync(path.join(project, 'public'), path.join(deployed, 'public'), { recursive: true });

  await withoutSource(async () => {
    const port = await freePort();
    keepRunning(deployed, ['env', 'HOSTNAME=127.0.0.1', `PORT=${port}`, process.execPath, 'server.js']);
    await untilAnswered(`http://127.0.0.1:${port}/ready.txt`);
    expect(await (await fetch(`http://127.0.0.1:${port}/city`)).text()).toBe(USED);
  });
});

test('the files that @vercel/nft traces open a directory', async () => {
  const trace = `require('@vercel/nft').nodeFileTrace(['main.mjs']).then(({ fileList }) => console.log(JSON.stringify([...fileList])))`;
  const deployed = bench.directory('traced');
  for (const file of JSON.parse(await node(project, '-e', trace)))
    cpSync(path.join(project, file), path.join(deployed, file));
  expect(await node(deployed, 'main.mjs')).toBe(`${USED}\n`);
});

test('a bundle of webpack has no warning, and opens a directory', async () => {
  const deployed = bench.directory('webpack');
  const settings = { mode: 'production', target: 'node', entry: './main.mjs', output: { path: deployed } };
  const build = `require('webpack')(${JSON.stringify(settings)}, (error, stats) => console.log(error ?? stats.toString('errors-warnings')))`;
  expect(await node(project, '-e', build)).toBe('webpack compiled successfully\n');
  await withoutSource(async () => expect(await node(deployed, 'main.js')).toBe(`${USED}\n`));
});

test("the chunks of esbuild's code splitting open a directory", async () => {
  const deployed = bench.directory('esbuild');
  const flags = ['--bundle', '--splitting', '--platform=node', '--format=esm', '--out-extension:.js=.mjs'];
  await run(project, 'node_modules/.bin/esbuild', ['main.mjs', ...flags, `--outdir=${deployed}`]);
  expect(await node(deployed, 'main.mjs')).toBe(`${USED}\n`);
});

/** Webpack writes the path of the source into its output, and a deployment has no files there. */
async function withoutSource(use: () => Promise<void>): Promise<void> {
  const hidden = bench.directory('hidden');
  renameSync(project, hidden);
  try {
    await use();
  } finally {
    renameSync(hidden, project);
  }
}
