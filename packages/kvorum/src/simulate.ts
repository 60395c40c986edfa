/**
 * Runs the programs of the simulator, which scripts/bundle/simulations.js bundles as ES modules.
 */

/** Loads a module that is no part of the program. */
export type ImportModule = (url: string) => Promise<unknown>;

export async function simulate(
  name: 'simulate' | 'lab' | 'levels' | 'playground',
  argv: readonly string[],
  importModule: ImportModule,
): Promise<void> {
  process.argv = [process.argv0, `kvorum ${name}`, ...argv];
  await importModule(new URL(`../bundle/simulations/${name}.js`, import.meta.url).href);
}
