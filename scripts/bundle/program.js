/**
 * Bundles the `kvorum` program into a few files, because finding and reading hundreds of modules takes longer than running
 * them. Each file gets a V8 code cache, which load-bundle.ts reads.
 */
import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { scriptOf, writeCode } from '../../packages/kvorum/dist/load-bundle.js';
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
  const main = await writeBundle(
    {
      input: fromRoot('packages/kvorum/dist/main.js'),
      // lmdb is native and optional.
      external: [SERVER, 'lmdb'],
      plugins: [relocate('@kvorum/server/bin/server.js', '../bin/server.js')],
    },
    { ...outputOf('main'), paths: { [SERVER]: './server.cjs' } },
  );
  const server = await writeBundle(
    { input: fromRoot('packages/server/dist/main.js') },
    { ...outputOf('server'), codeSplitting: { groups: [{ name: 'node', test: REQUEST_PATH }] } },
  );
  const chunks = [...main, ...server];
  for (const { fileName } of chunks) cacheCode(path.join(dir, fileName));
  return chunks;
}

function cacheCode(file) {
  // Compile all functions, not only those that run at once.
  setFlagsFromString('--no-lazy');
  const script = scriptOf(file);
  // V8 rejects a cache that was serialized under other flags than it runs with.
  setFlagsFromString('--lazy');
  writeCode(file, script.createCachedData());
}
