/**
 * Gives the `kvorum` package type declarations that need no other package of ours. It copies the declaration files that
 * the entry points reach, and makes the imports between packages relative.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { fromRoot } from './write-bundle.js';

const OWN_IMPORT = /(?<=(?:from |import[ (])['"])(?:\.\.?|@kvorum)\/[^'"]+/g;

export function writeDeclarations(entries, directory) {
  const types = path.join(directory, 'types');
  for (const entry of entries) {
    copyWithImports(fromRoot(`packages/kvorum/dist/${entry}.js`), types);
    for (const extension of ['d.ts', 'd.cts'])
      writeFileSync(
        path.join(directory, `${entry}.${extension}`),
        `export * from './types/kvorum/dist/${entry}.js';\n`,
      );
  }
  // Both module systems can import CommonJS declarations, so one copy serves both.
  writeFileSync(path.join(types, 'package.json'), `${JSON.stringify({ type: 'commonjs' })}\n`);
}

function copyWithImports(module, types) {
  const source = module.replace(/\.[jt]s$/, '.d.ts');
  const target = path.join(types, path.relative(fromRoot('packages'), source));
  if (existsSync(target)) return;
  const folder = path.dirname(source);
  const resolve = (name) => (name.startsWith('.') ? path.join(folder, name) : fileURLToPath(import.meta.resolve(name)));
  const relative = (name) => `./${path.relative(folder, resolve(name)).replaceAll(path.sep, '/')}`;
  const text = readFileSync(source, 'utf8').replace(/^\/\/# sourceMappingURL=.*/m, '');
  mkdirSync(path.dirname(target), { recursive: true });
  writeFileSync(target, text.replace(OWN_IMPORT, relative));
  for (const name of text.match(OWN_IMPORT) ?? []) copyWithImports(resolve(name), types);
}
