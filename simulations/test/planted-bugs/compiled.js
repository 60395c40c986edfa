/** The compiled code, which mutants edit and which the searches run. */
import { existsSync, readdirSync } from 'node:fs';

export const root = new URL('../../../', import.meta.url);

/** The folders that mutants may edit. */
const CORES = [
  ...['common', 'consensus', 'linearizability', 'server', 'client', 'redis'].map((name) => `packages/${name}/dist/`),
  'simulations/dist/',
];

export function coreModules() {
  return CORES.flatMap(modulesIn);
}

/** The folder's modules, without stale outputs of moved or deleted sources, which the compiler does not remove. */
function modulesIn(folder) {
  return readdirSync(new URL(folder, root), { recursive: true })
    .filter((name) => name.endsWith('.js'))
    .map((name) => `${folder}${name}`)
    .filter((file) => existsSync(new URL(file.replace('/dist/', '/src/').replace(/\.js$/, '.ts'), root)))
    .sort();
}
