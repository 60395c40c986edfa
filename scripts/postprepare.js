/**
 * Builds Kvorum after `npm ci` or `npm install`. The hook is `postprepare` rather than `prepare`: npm warns of `prepare` as an
 * install script of a git dependency, and `npx` runs it at every call in a checkout.
 */
import './announce-build.js';
import { spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import path from 'node:path';

process.exitCode = spawnSync('npm run --silent build', { shell: true, stdio: 'inherit' }).status ?? 1;

/** For an install from git, npm installs a temporary clone and then packs it. Both signs of that clone are internals of npm. */
const isTemporaryClone = '_PACOTE_NO_PREPARE_' in process.env && path.basename(process.cwd()).startsWith('git-clone');
// npm always packs the root README, which links to pages that the package lacks.
if (isTemporaryClone) copyFileSync('packages/kvorum/README.md', 'README.md');
