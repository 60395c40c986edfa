/**
 * Builds the dashboard and the server's threads, makes the `kvorum` package
 * self-contained, and builds the client in the module formats that Jest and bundlers need.
 */
import { rmSync } from 'node:fs';
import { compactScripts } from './compact.js';
import { writeDeclarations } from './declarations.js';
import { bundleLibrary } from './library.js';
import { writeLicenses } from './licenses.js';
import { packServer } from './packed-server.js';
import { bundlePage, PAGES } from './page.js';
import { bundlePlayground } from './playground.js';
import { bundleProgram, cacheProgram } from './program.js';
import { bundleSimulations } from './simulations.js';
import { bundleThreads } from './threads.js';
import { fromRoot } from './write-bundle.js';

const common = fromRoot('packages/common/dist/bundle');
const client = fromRoot('packages/client/dist/bundle');
const kvorum = fromRoot('packages/kvorum/bundle');
const CLIENT_EXPORTS = ['index', 'internal', 'core/index', 'core/internal'];
const KVORUM_EXPORTS = ['index', 'cluster-file', 'file-source', 'local', 'testing'];

export async function bundleAll() {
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
    ...(await bundlePlayground(`${kvorum}/simulations/playground.html.br`)),
    ...(await bundleProgram(kvorum)),
    ...pages.flat(),
    ...threads,
  ]);
  for (const directory of [kvorum, `${kvorum}/library`, `${kvorum}/simulations`]) compactScripts(directory);
  cacheProgram(kvorum);
  await packServer(kvorum);
  writeDeclarations(KVORUM_EXPORTS, `${kvorum}/library`);
}
