/**
 * Gives the known-bad inputs to the original checkers and to their mutants. Standard input has each mutant's edited
 * sources, by name. The output is one line of JSON with the inputs that each mutant accepted, and those that the
 * original checkers accepted as `unchanged`.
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
