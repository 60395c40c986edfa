/**
 * Packs the server with the programs of its threads into one string of the library. A bundler or a file tracer, such as
 * that of Next.js, deploys only what an application imports, and `open` must still be able to start a server there.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { compress, MINIFY_OPTIONS } from './compact.js';
import { METERED_LUA, REDIS_THREAD, TREE_THREAD } from './threads.js';
import { fromRoot, generateScript, substitute } from './write-bundle.js';

/** Takes the place of packages/kvorum/src/open/packed-server.ts. */
export const PACKED_FILE = 'packed-server.cjs';

/** `dir` is the package's bundle, whose programs of threads are compacted. */
export async function packServer(dir) {
  const inBundle = (thread) => path.join(dir, path.basename(thread));
  const inline = (expression, file) => substitute(expression, JSON.stringify(readFileSync(file, 'utf8')));
  const plugins = [
    inline("readFileSync(new URL(PROGRAM, import.meta.url), 'utf8')", inBundle(TREE_THREAD)),
    inline('read(THREAD_PROGRAM)', inBundle(REDIS_THREAD)),
    inline('read(LUA_PROGRAM)', inBundle(METERED_LUA)),
    inline(
      "readFileSync(new URL('../../package.json', import.meta.url), 'utf8')",
      fromRoot('packages/server/package.json'),
    ),
  ];
  // The script has no file. Only the dashboard looks for one, and an embedded server does not serve it.
  const define = { 'import.meta.url': "require('node:url').pathToFileURL(process.execPath).href" };
  const input = { input: fromRoot('packages/server/dist/main.js'), plugins, transform: { define } };
  const script = await generateScript(input, { minify: MINIFY_OPTIONS });
  const packed = compress(script).toString('base64');
  writeFileSync(path.join(dir, 'library', PACKED_FILE), `exports.PACKED_SERVER = '${packed}';\n`);
}
