/**
 * Gives what the checkers must refuse to the checkers as they are, and to mutants of them. The changed sources of each
 * mutant are read from standard input, by its name; the result is one line of JSON: by the same names, and `unchanged`,
 * what was taken.
 */
import { readFileSync } from 'node:fs';
import { register } from 'node:module';
import { root } from './compiled.js';
import { plantedUrl } from './hooks.js';

const mutants = JSON.parse(readFileSync(0, 'utf8'));
const sources = Object.entries(mutants).flatMap(([name, changed]) =>
  Object.entries(changed).map(([url, source]) => [plantedUrl(url, name), source]),
);
register('./hooks.js', import.meta.url, { data: { root: root.href, sources: new Map(sources) } });

const { knownBad } = await import(new URL('../checkers/known-bad.ts', import.meta.url).href);
const checkers = new URL('simulations/dist/checkers/index.js', root).href;
const taken = { unchanged: takenBy(await import(checkers)) };
for (const name of Object.keys(mutants)) taken[name] = takenBy(await import(plantedUrl(checkers, name)));
process.stdout.write(`${JSON.stringify(taken)}\n`);

function takenBy(module) {
  return Object.entries(knownBad)
    .filter(([, complaints]) => complaints(module).length === 0)
    .map(([name]) => name);
}
