/**
 * Installs Kvorum outside the checkout in each documented way and uses it there. The git install takes the last commit;
 * the tarballs take the working tree. tarball.ci.test.ts has the other tests of the tarball.
 */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { formatAddress } from '@kvorum/common';
import { describePage } from '@kvorum/test-support/browser/chromium';
import { testPlayground } from '@kvorum/test-support/browser/page-tests';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { testAllTogether, testTarballs } from './every-package.ts';
import { testBundledFiles, testClientInTools, testPackage, testProgram, testTypedClient } from './installed-package.ts';
import { install, root, run, tarball } from './project.ts';

const bench = sharedBench();
const server = { bench, address: '' };

beforeAll(async () => {
  await run(root, 'npm', ['run', 'pack:all']);
  await install(bench.directory('tools'), '--ignore-scripts', 'jest@30.5.2', 'esbuild@0.28.2');
  server.address = formatAddress(await bench.start('-p', '0', '--cluster-size', '1').address());
});

describe('the tarball of', testTarballs);

describe('all packages together', () => testAllTogether(bench));

describe('from git', () => {
  const project = bench.directory('from git');
  beforeAll(() => install(project, `git+${pathToFileURL(root).href}`));
  testProgram(project, 'node_modules/.bin/kvorum');
  testPackage(project);
  testBundledFiles(project, server);
  testTypedClient(project, 'kvorum', server);
  testClientInTools(project, 'kvorum', server);
});

describe('globally from git', () => {
  const prefix = bench.directory('global from git');
  beforeAll(() =>
    install(prefix, '--global', '--install-links', '--prefix', prefix, `git+${pathToFileURL(root).href}`),
  );
  testProgram(prefix, 'bin/kvorum');
});

describe('from the tarball', () => {
  const project = bench.directory('from tarball');
  beforeAll(() => install(project, tarball('kvorum')));
  describePage('the playground', () => testPlayground(path.join(project, 'node_modules/.bin/kvorum')));
  testClientInTools(project, 'kvorum', server);
});

describe('globally, as in the Dockerfile', () => {
  const prefix = bench.directory('global');
  beforeAll(() => install(prefix, '--global', '--prefix', prefix, '--ignore-scripts', tarball('kvorum')));
  testProgram(prefix, 'bin/kvorum');
});

describe('the client package', () => {
  const project = bench.directory('client');
  beforeAll(() => install(project, tarball('@kvorum/client'), tarball('@kvorum/common')));
  testTypedClient(project, '@kvorum/client', server);
  testClientInTools(project, '@kvorum/client', server);

  test('installs only @kvorum/common, consistent-hash and ws with it', async () => {
    const tree = await run(project, 'npm', ['ls', '--all', '--parseable', '--omit=peer']);
    const names = new Set(tree.match(/(?<=node_modules\/)(?!.*node_modules\/).+/g));
    expect([...names].sort()).toEqual(['@kvorum/client', '@kvorum/common', 'consistent-hash', 'ws']);
  });
});
