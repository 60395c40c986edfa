/**
 * Builds Kvorum after `npm ci`, and when a package manager installs it from git. `prepare` is the only hook that all of
 * them run.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync } from 'node:fs';
import path from 'node:path';

const { npm_command: command, npm_config_global: global, npm_config_install_links: installLinks } = process.env;
/** Whether this is the temporary clone that npm packs for an install from git. Its name is an internal of npm. */
const isTemporaryClone = /^git-clone\w{6}$/.test(path.basename(process.cwd()));
const isBuilt = existsSync('packages/kvorum/bundle/LICENSES');

function run(line, env) {
  const { status } = spawnSync(line, { shell: true, stdio: 'inherit', env });
  if (status !== 0) process.exit(status ?? 1);
}

// npm runs this hook twice in its clone, and `npx kvorum` runs it at every call in a checkout.
if (isBuilt && (isTemporaryClone || command === 'exec')) process.exit(0);

// Up to npm 11, a global install passes its flags on to the clone's own install, which then links the clone.
if (global === 'true' && isTemporaryClone && installLinks !== 'true') {
  const cause = 'this version of npm would install kvorum as a link to a clone that it then deletes';
  process.stderr.write(`${cause}; run the same command with --install-links, or install the tarball\n`);
  process.exit(1);
}

// Such an install adds no build tools, and Yarn 1 adds other versions than those of the lock file.
const env = {
  ...process.env,
  npm_config_global: 'false',
  npm_config_location: 'project',
  npm_config_install_links: 'false',
};
if (existsSync('package-lock.json') && !existsSync('node_modules/.package-lock.json'))
  run('npm ci --include=dev --ignore-scripts --prefix .', env);

await import('./announce-build.js');
run('npm run --silent build', env);
// npm always packs the root README, which links to pages that the package lacks.
if (isTemporaryClone) copyFileSync('packages/kvorum/README.md', 'README.md');
