/**
 * Builds the entry points of a package twice: as CommonJS for Jest, whose `require` cannot load ES modules, and as ES
 * modules without any `require` call for bundlers, since esbuild's ESM output cannot run the calls in `ws`.
 */
import { builtinModules } from 'node:module';
import { esmExternalRequirePlugin } from 'rolldown/plugins';
import { PACKED_FILE } from './packed-server.js';
import { fromRoot, writeBundle } from './write-bundle.js';

/** Removes the `require` calls for the optional native add-ons of `ws`. */
const define = { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' };

/**
 * Both formats import one copy of the packed server. That import is static, because esbuild's code splitting loses the
 * named exports of a CommonJS file that is imported dynamically.
 */
const SHARE_PACKED_SERVER = {
  name: 'share-packed-server',
  load: {
    filter: { id: /[\\/]packed-server\.js$/ },
    handler: () => `export { PACKED_SERVER } from './${PACKED_FILE}';`,
  },
  resolveId: { filter: { id: new RegExp(PACKED_FILE) }, handler: (id) => ({ id, external: true }) },
};

export async function bundleLibrary(folder, entries, dir, external = []) {
  const input = Object.fromEntries(entries.map((name) => [name, fromRoot(`packages/${folder}/dist/${name}.js`)]));
  const options = { input, external, transform: { define }, plugins: [SHARE_PACKED_SERVER] };
  const importBuiltins = esmExternalRequirePlugin({ external: [...builtinModules, /^node:/] });
  const names = { entryFileNames: '[name].cjs', chunkFileNames: '[name]-[hash].cjs' };
  return [
    ...(await writeBundle(
      { ...options, plugins: [...options.plugins, importBuiltins] },
      { dir, format: 'esm', polyfillRequire: false },
    )),
    ...(await writeBundle(options, { dir, format: 'cjs', strict: true, dynamicImportInCjs: false, ...names })),
  ];
}
