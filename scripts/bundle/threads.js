/**
 * Bundles the programs of the server's threads. As one small CommonJS file each starts in a fraction of the time and
 * memory that its modules would take, and needs no loader for TypeScript. They are made from source, so that Vitest can
 * renew them without a build.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { build } from 'rolldown';
import { licensesOf } from './licenses.js';
import { meterWasm } from './meter-wasm.js';
import { fromRoot } from './write-bundle.js';

export const TREE_THREAD = fromRoot('packages/server/dist/bundle/tree-thread.cjs');
export const REDIS_THREAD = fromRoot('packages/redis/dist/bundle/redis-thread.cjs');
/** The Lua engine of the gateway's event loop. */
export const METERED_LUA = fromRoot('packages/redis/dist/bundle/metered-lua.cjs');

const LUA_FOLDER = path.dirname(createRequire(fromRoot('packages/redis/')).resolve('lua-redis-wasm'));
/** The memory of the metered engine, in pages of 64 KiB. */
const METERED_PAGES = 64;

/** Returns the chunks. */
export async function bundleThreads() {
  const tree = await bundleThread('packages/server/src/adapters/storage/tree-thread/tree-thread.ts', TREE_THREAD);
  const wasmFile = path.join(LUA_FOLDER, 'redis_lua.wasm');
  const redis = await bundleThread('packages/redis/src/execution/threads/thread-main.ts', REDIS_THREAD, [
    embedLua(withStackPages(readFileSync(wasmFile))),
  ]);
  await bundleThread(path.relative(fromRoot(''), path.join(LUA_FOLDER, 'index.node.mjs')), METERED_LUA, [
    embedLua(await meterWasm(readFileSync(wasmFile), METERED_PAGES)),
  ]);
  writeIfChanged(path.join(path.dirname(REDIS_THREAD), 'LICENSES'), licensesOf([redis]));
  return [tree, redis];
}

async function bundleThread(source, file, plugins = []) {
  const { output } = await build({
    input: fromRoot(source),
    cwd: fromRoot(''),
    platform: 'node',
    plugins,
    resolve: { conditionNames: ['kvorum-source', 'node', 'import', 'default'] },
    transform: { target: 'es2023' },
    output: { format: 'cjs', strict: true, comments: false, codeSplitting: false, dynamicImportInCjs: false },
    write: false,
  });
  const [chunk] = output;
  writeIfChanged(file, chunk.code);
  return chunk;
}

/**
 * Writes the file only if its text differs. Every test run bundles the threads. Servers may be reading the file, and a
 * new timestamp would make the next build replace all bundles.
 */
function writeIfChanged(file, text) {
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text);
}

/**
 * The Lua engine loads its WebAssembly and its glue code from files beside itself. A thread's program is text, and has
 * no such place.
 */
function embedLua(wasm) {
  const replacements = {
    'index.node.mjs': [
      ['await loadGlueFactory(options)', "(await import('./redis_lua.mjs')).default"],
      ['await loadWasmBinary(options)', `Buffer.from('${wasm.toString('base64')}', 'base64')`],
      // The package does not handle a failure of this promise, which would end the process.
      [
        'WebAssembly.instantiate(wasmBinary, imports)',
        'Promise.resolve({ instance: new WebAssembly.Instance(new WebAssembly.Module(wasmBinary), imports) })',
      ],
      ['import.meta.url', 'process.execPath'],
    ],
    'redis_lua.mjs': [
      ['import.meta.url', 'process.execPath'],
      // For lua-stack.ts.
      ['var stackSave=', 'Module.setStackPointer=stackRestore;var stackSave='],
      // For metered-lua.ts.
      ['assignWasmExports(wasmExports){', 'assignWasmExports(wasmExports){Module.stepsLeft=wasmExports.stepsLeft;'],
      // The engine prints why it aborts, which would break the format of the node's log.
      ['console.error.bind(console)', '()=>{}'],
    ],
  };
  return {
    name: 'embed-lua',
    transform: {
      filter: { id: /lua-redis-wasm/ },
      handler(source, id) {
        return replacements[path.basename(id)].reduce((code, [from, to]) => {
          if (!code.includes(from)) this.error(`${id} no longer contains ${from}; update scripts/bundle/threads.js`);
          return code.replaceAll(from, to);
        }, source);
      },
    },
  };
}

/**
 * Raises the module's fixed memory from 1,024 to 1,048 pages, so that the stack of lua-stack.ts takes nothing from the
 * scripts.
 */
function withStackPages(wasm) {
  const start = wasm.indexOf('0506010180088008', 0, 'hex');
  if (start === -1) throw new Error('the Lua engine has another memory section; update scripts/bundle/threads.js');
  wasm.write('0506010198089808', start, 'hex');
  return wasm;
}
