/**
 * Installs Kvorum outside the checkout in each documented way and uses it there. The git install takes the last commit;
 * the tarballs take the working tree. tarball.release.test.ts has the other tests of the tarball.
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
const fromGit = bench.directory('from git');
const globalFromGit = bench.directory('global from git');

beforeAll(async () => {
  const repository = `git+${pathToFileURL(root).href}`;
  // Each install from git builds a clone of its own, which takes minutes.
  await Promise.all([
    run(root, 'npm', ['run', 'pack:all']),
    install(bench.directory('tools'), '--ignore-scripts', 'jest@30.5.2', 'esbuild@0.28.2'),
    install(fromGit, repository),
    install(globalFromGit, '--global', '--install-links', '--prefix', globalFromGit, repository),
  ]);
  server.address = formatAddress(await bench.start('-p', '0', '--cluster-size', '1').address());
});

describe('the tarball of', testTarballs);

describe('all packages together', () => testAllTogether(bench));

describe('from git', () => {
  testProgram(fromGit, 'node_modules/.bin/kvorum');
  testPackage(fromGit);
  testBundledFiles(fromGit, server);
  testTypedClient(fromGit, 'kvorum', server);
  testClientInTools(fromGit, 'kvorum', server);
});

describe('globally from git', () => testProgram(globalFromGit, 'bin/kvorum'));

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

  test('installs only @kvorum/common and four small libraries with it', async () => {
    const tree = await run(project, 'npm', ['ls', '--all', '--parseable', '--omit=peer']);
    const names = new Set(tree.match(/(?<=node_modules\/)(?!.*node_modules\/).+/g));
    expect([...names].sort()).toEqual([
      '@exodus/bytes',
      '@kvorum/client',
      '@kvorum/common',
      'consistent-hash',
      'leven',
      'ws',
    ]);
  });
});
