/**
 * Bundles the `kvorum` program into a few files, because finding and reading hundreds of modules takes longer than running
 * them. Each file gets a V8 code cache, which load-bundle.ts reads.
 */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { scriptOf, writeCode } from '../../packages/kvorum/dist/load-bundle.js';
import { PAGES } from './page.js';
import { REDIS_THREAD, TREE_THREAD } from './threads.js';
import { fromRoot, relocate, writeBundle } from './write-bundle.js';

const SERVER = '@kvorum/server/dist/main.js';
/** The server has its own bundle, with the request path in one file: V8 does not inline calls through another file's exports. */
const REQUEST_PATH =
  /packages[\\/](?:(?:common|consensus)[\\/]dist|server[\\/]dist[\\/](?:core|adapters[\\/]storage))[\\/]/;

export async function bundleProgram(dir) {
  const outputOf = (name) => ({
    dir,
    format: 'cjs',
    strict: true,
    entryFileNames: `${name}.cjs`,
    chunkFileNames: `${name}-[name]-[hash].cjs`,
    dynamicImportInCjs: false,
  });
  const { dashboard, ...otherPages } = PAGES;
  const main = await writeBundle(
    {
      input: fromRoot('packages/kvorum/dist/main.js'),
      // lmdb is native and optional.
      external: [SERVER, 'lmdb'],
      plugins: [
        relocate('@kvorum/server/bin/server.js', '../bin/server.js'),
        ...Object.values(otherPages).map((page) => includePage(page, dir)),
      ],
    },
    { ...outputOf('main'), paths: { [SERVER]: './server.cjs' } },
  );
  const server = await writeBundle(
    {
      input: fromRoot('packages/server/dist/main.js'),
      plugins: [
        includePage(dashboard, dir),
        includeThread(TREE_THREAD, '../../..', dir),
        includeThread(REDIS_THREAD, '..', dir),
      ],
    },
    { ...outputOf('server'), codeSplitting: { groups: [{ name: 'node', test: REQUEST_PATH }] } },
  );
  const chunks = [...main, ...server];
  for (const { fileName } of chunks) cacheCode(path.join(dir, fileName));
  return chunks;
}

/** Copies a built page into the bundle. Returns the plugin that makes the code look for it there. */
function includePage({ directory }, dir) {
  const name = path.basename(directory);
  cpSync(directory, path.join(dir, name), { recursive: true });
  return relocate(`../dist/bundle/${name}/`, `./${name}/`);
}

/** The same for the program of a thread. `toPackage` leads from the module that reads it to the root of its package. */
function includeThread(file, toPackage, dir) {
  const name = path.basename(file);
  cpSync(file, path.join(dir, name));
  return relocate(`${toPackage}/dist/bundle/${name}`, `./${name}`);
}

function cacheCode(file) {
  // Compile all functions, not only those that run at once.
  setFlagsFromString('--no-lazy');
  const script = scriptOf(file);
  // V8 rejects a cache that was serialized under other flags than it runs with.
  setFlagsFromString('--lazy');
  writeCode(file, script.createCachedData());
}
