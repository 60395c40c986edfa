/**
 * The compiled code: what planted bugs change, and what runs.
 */
import { existsSync, readdirSync } from 'node:fs';

export const root = new URL('../../../', import.meta.url);

/** Where bugs are planted. */
const CORES = [
  'packages/common/dist/',
  'packages/consensus/dist/',
  'packages/linearizability/dist/',
  'packages/server/dist/core/',
  'packages/client/dist/core/',
  // Those of the lab itself.
  'simulations/dist/faults/',
  'simulations/dist/workload/',
  'simulations/dist/world/',
  'simulations/dist/checkers/',
];

export function coreModules() {
  // Deprecated aliases repeat the names of the declarations that they forward to.
  return CORES.flatMap(modulesIn).filter((file) => !file.endsWith('/deprecated.js'));
}

/** Without the output of sources that were moved or deleted, which the compiler leaves where it was. */
function modulesIn(folder) {
  return readdirSync(new URL(folder, root), { recursive: true })
    .filter((name) => name.endsWith('.js'))
    .map((name) => `${folder}${name}`)
    .filter((file) => existsSync(new URL(file.replace('/dist/', '/src/').replace(/\.js$/, '.ts'), root)))
    .sort();
}
