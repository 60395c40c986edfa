/**
 * Installs the tarball of the working tree outside the checkout, and uses it there. install.release.test.ts has the
 * other ways.
 */
import { beforeAll } from 'vitest';
import { formatAddress } from '@kvorum/common';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { testBundledFiles, testPackage, testProgram, testTypedClient } from './installed-package.ts';
import { install, root, run, version } from './project.ts';

const bench = sharedBench();
const project = bench.directory('project');
const server = { bench, address: '' };

beforeAll(async () => {
  await run(root, 'npm', ['pack', '--workspace', 'packages/kvorum', '--pack-destination', bench.directory('.')]);
  await install(project, bench.directory(`kvorum-${version}.tgz`));
  server.address = formatAddress(await bench.start('-p', '0', '--cluster-size', '1').address());
});

testProgram(project, 'node_modules/.bin/kvorum');
testPackage(project);
testBundledFiles(project, server);
testTypedClient(project, 'kvorum', server);
