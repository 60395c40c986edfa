/**
 * The second step of the build, after tsc. It builds the dashboard and the server's threads, makes the `kvorum` package
 * self-contained, and builds the client in the module formats that Jest and bundlers need.
 */
import { rmSync } from 'node:fs';
import { writeDeclarations } from './bundle/declarations.js';
import { bundleLibrary } from './bundle/library.js';
import { writeLicenses } from './bundle/licenses.js';
import { bundlePage, PAGES } from './bundle/page.js';
import { bundlePlayground } from './bundle/playground.js';
import { bundleProgram } from './bundle/program.js';
import { bundleSimulations } from './bundle/simulations.js';
import { unlessUpToDate } from './bundle/stamp.js';
import { bundleThreads } from './bundle/threads.js';
import { fromRoot } from './bundle/write-bundle.js';

const common = fromRoot('packages/common/dist/bundle');
const client = fromRoot('packages/client/dist/bundle');
const kvorum = fromRoot('packages/kvorum/bundle');
const CLIENT_EXPORTS = ['index', 'internal', 'core/index', 'core/internal'];
const KVORUM_EXPORTS = ['index', 'cluster-file', 'file-source', 'testing'];

await unlessUpToDate(async () => {
  for (const directory of [common, client, kvorum]) rmSync(directory, { recursive: true, force: true });

  const threads = await bundleThreads();
  const pages = await Promise.all(Object.values(PAGES).map(bundlePage));
  writeLicenses(common, await bundleLibrary('common', ['index', 'internal'], common));
  // @kvorum/common stays a dependency, so that an application that imports both has one KvorumError class.
  writeLicenses(client, await bundleLibrary('client', CLIENT_EXPORTS, client, [/^@kvorum\/common(?:\/|$)/]));
  writeLicenses(kvorum, [
    // The library comes first: the simulations import it.
    ...(await bundleLibrary('kvorum', KVORUM_EXPORTS, `${kvorum}/library`)),
    ...(await bundleSimulations(`${kvorum}/simulations`)),
    ...(await bundlePlayground(`${kvorum}/simulations/playground.html`)),
    ...(await bundleProgram(kvorum)),
    ...pages.flat(),
    ...threads,
  ]);
  writeDeclarations(KVORUM_EXPORTS, `${kvorum}/library`);
});
