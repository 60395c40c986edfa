/**
 * The simulator runs either from an npm script of a checkout or bundled into the `kvorum` program.
 */
import type { Source } from './source-version.ts';

/** Defined by scripts/bundle/simulations.js. */
declare const BUNDLED_SOURCE: Source | undefined;

/** The source that the bundle was built from; undefined outside of the bundle. */
export const bundledSource = typeof BUNDLED_SOURCE === 'undefined' ? undefined : BUNDLED_SOURCE;

/** The command that starts one of the simulator's programs, to which flags can be appended. */
export function invocation(program: string): string {
  return bundledSource === undefined ? `npm run ${program} --` : `kvorum ${program}`;
}
