/**
 * Bundles the `kvorum` program into a few files, because finding and reading hundreds of modules takes longer than
 * running them. The files get V8 code caches, which load-bundle.ts reads.
 */
import { cpSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { scriptOf, writeCode } from '../../packages/kvorum/dist/load-bundle.js';
import { PAGES } from './page.js';
import { METERED_LUA, REDIS_THREAD, TREE_THREAD } from './threads.js';
import { fromRoot, relocate, writeBundle } from './write-bundle.js';

const SERVER = '@kvorum/server/dist/main.js';
/**
 * The server has its own bundle, with the request path in one file: V8 does not inline calls through another file's
 * exports.
 */
const REQUEST_PATH =
  /packages[\\/](?:(?:common|consensus)[\\/]dist|server[\\/]dist[\\/](?:core|adapters[\\/]storage))[\\/]/;
/** Salvage shares a few modules with the gateways, whose request paths would otherwise be split around those. */
const GATEWAY_CHUNKS = [
  // Every server reads text files, also one that needs no client.
  { name: 'client', test: /packages[\\/]client[\\/]dist[\\/](?!adapters[\\/]text[\\/])/ },
  { name: 'redis', test: /packages[\\/]redis[\\/]dist[\\/]/ },
];
/** AWS's SDK, which only backups to S3 load. */
const AWS_MODULE = /node_modules[\\/]@(?:aws|aws-crypto|aws-sdk|smithy)[\\/]/;

/** Leaves out inquirer's editor prompt. The REPL does not use it, and its tables of character sets take 375 KB. */
const WITHOUT_EDITOR_PROMPT = {
  name: 'without-editor-prompt',
  load: { filter: { id: /@inquirer[\\/]editor[\\/]/ }, handler: () => 'export default undefined;' },
};

export async function bundleProgram(dir) {
  const outputOf = (name) => ({
    dir,
    format: 'cjs',
    strict: true,
    entryFileNames: `${name}.cjs`,
    chunkFileNames: (chunk) => `${isOfAws(chunk) ? 'aws' : name}-[name]-[hash].cjs`,
    dynamicImportInCjs: false,
  });
  const { dashboard, ...otherPages } = PAGES;
  const main = await writeBundle(
    {
      input: fromRoot('packages/kvorum/dist/main.js'),
      external: [SERVER],
      plugins: [
        WITHOUT_EDITOR_PROMPT,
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
        relocate('../../package.json', '../package.json'),
        includePage(dashboard, dir),
        includeThread(TREE_THREAD, '../../..', dir),
        includeThread(REDIS_THREAD, '..', dir),
        includeThread(METERED_LUA, '..', dir),
      ],
    },
    { ...outputOf('server'), codeSplitting: { groups: [{ name: 'node', test: REQUEST_PATH }, ...GATEWAY_CHUNKS] } },
  );
  return [...main, ...server];
}

const isOfAws = ({ moduleIds }) => moduleIds.some((id) => AWS_MODULE.test(id));

/**
 * Writes the code caches of the program's scripts. A cache holds a file's top-level code and spares V8 the parsing.
 * Functions are compiled at their first call, because their bytecode would make the caches four times as large. Worker
 * threads take no cache. AWS's SDK gets none, because its parsing is short beside a transfer to S3.
 */
export function cacheProgram(dir) {
  const names = readdirSync(dir).filter((name) => /^(?:main|server)\b.*\.cjs$/.test(name));
  for (const file of names.map((name) => path.join(dir, name))) writeCode(file, scriptOf(file).createCachedData());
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
