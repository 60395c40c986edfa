/**
 * Skips the bundling when neither its inputs nor its outputs have changed since the last time. Most npm scripts build
 * first, and `npm run check` runs several of them at once, so a build without changes must leave the bundles alone.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { sourceNow } from '../../simulations/dist/cli/source.js';
import { fromRoot } from './write-bundle.js';

const FINGERPRINT_FILE = fromRoot('node_modules/.cache/kvorum-bundles');
/** Of a package's `dist`, these are written after tsc: by the bundling and by packing. */
const NOT_COMPILED = /[\\/]dist[\\/](?:bundle|cjs)[\\/]/;

export async function unlessUpToDate(bundle) {
  // The code cache belongs to one Node.js, and the simulator's bundle names its commit.
  const inputs = hash([process.version, process.execPath, sourceNow(), inputFiles().map(describe)]);
  const fingerprint = () => `${inputs} ${hash(outputFiles().map(describe))}`;
  if (existsSync(FINGERPRINT_FILE) && readFileSync(FINGERPRINT_FILE, 'utf8') === fingerprint()) return;
  rmSync(FINGERPRINT_FILE, { force: true });
  await bundle();
  mkdirSync(path.dirname(FINGERPRINT_FILE), { recursive: true });
  writeFileSync(FINGERPRINT_FILE, fingerprint());
}

function inputFiles() {
  const folders = [
    ...inEveryPackage('src'),
    ...inEveryPackage('dist'),
    'simulations/src/playground',
    'simulations/dist',
    'scripts/bundle',
  ];
  const files = folders.flatMap(filesBelow).filter((file) => !NOT_COMPILED.test(file));
  return [...files, ...['scripts/bundle.js', 'node_modules/.package-lock.json'].map(fromRoot).filter(existsSync)];
}

function outputFiles() {
  return [...inEveryPackage('bundle'), ...inEveryPackage('dist/bundle')].flatMap(filesBelow);
}

function inEveryPackage(folder) {
  return readdirSync(fromRoot('packages')).map((name) => `packages/${name}/${folder}`);
}

function filesBelow(relative) {
  const folder = fromRoot(relative);
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.tsbuildinfo'))
    .map((entry) => path.join(entry.parentPath, entry.name))
    .sort();
}

function describe(file) {
  const { size, mtimeMs } = statSync(file);
  return [file, size, mtimeMs];
}

function hash(value) {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}
