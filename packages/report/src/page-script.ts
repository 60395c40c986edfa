/**
 * Joins the page's compiled modules into one classic script. Each module precedes those that import it, and imports and
 * exports are removed. No bundler is needed, because the modules follow three rules: they use only named imports of
 * each other without renaming, they have no default exports, and no two have the same top-level name.
 */
import { readFileSync } from 'node:fs';

/** This path works from both `src` and `dist`, because they have the same depth. */
const COMPILED = new URL('../dist/page/', import.meta.url);

const IMPORT = /^import \{[^}]*\} from ['"]\.\/([\w-]+)\.js['"];$/gm;

/** `main` names the entry module. */
export function pageScript(main: 'main' | 'comparison'): string {
  const modules = new Map<string, string>();
  addModule(main, modules);
  // A script element ends at its first closing tag, even inside a string.
  const code = [...modules.values()].join('\n').replaceAll(/<\/(script)/gi, '<\\/$1');
  return `'use strict';\n(() => {\n${code}\n})();`;
}

function addModule(name: string, modules: Map<string, string>): void {
  if (modules.has(name)) return;
  const code = compiled(name);
  for (const [, imported] of code.matchAll(IMPORT)) if (imported !== undefined) addModule(imported, modules);
  const plain = code
    .replaceAll(IMPORT, '')
    .replaceAll(/^export (?=class|async function|function|const)/gm, '')
    .replaceAll(/^export \{\};$/gm, '')
    .replaceAll(/^\/\/# sourceMappingURL=.*$/gm, '');
  if (/^(import|export)\b/m.test(plain))
    throw new Error(`page module ${name} imports or exports in a way not provided for`);
  modules.set(name, plain);
}

function compiled(name: string): string {
  const file = new URL(`${name}.js`, COMPILED);
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new Error(`${file.pathname} is not there: npm run build makes it`, { cause });
  }
}
