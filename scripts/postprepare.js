/**
 * Builds Kvorum after `npm ci` or `npm install`. The hook is `postprepare` rather than `prepare`: npm warns of `prepare` as an
 * install script of a git dependency, and `npx` runs it at every call in a checkout.
 *
 * For an install from git, npm installs a temporary clone and then packs it. That clone gets only what the package ships.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import path from 'node:path';

/** Both signs are internals of npm. Without them, the full build gives the same program more slowly. */
const isTemporaryClone = '_PACOTE_NO_PREPARE_' in process.env && path.basename(process.cwd()).startsWith('git-clone');

if (isTemporaryClone) {
  const { declarationEmitter, stripTypes } = await import('./bundle/unchecked.js');
  stripTypes();
  // The bundling imports compiled modules.
  const { bundleAll, KVORUM_EXPORTS } = await import('./bundle/all.js');
  await bundleAll(declarationEmitter(KVORUM_EXPORTS));
  // npm always packs the root README, which links to pages that the package lacks.
  copyFileSync('packages/kvorum/README.md', 'README.md');
} else {
  process.exitCode = spawnSync('npm run --silent build', { shell: true, stdio: 'inherit' }).status ?? 1;
}
