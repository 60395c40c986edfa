/** The command line of a benchmark, and the parsers of its flags. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command, InvalidArgumentError } from 'commander';

export { outputFile, positiveInteger } from '../../simulations/dist/cli/flag-values.js';
export { names, numbers } from '../../simulations/dist/lab/flags.js';

export function benchmark(name, description) {
  return new Command(`npm run bench -- ${name}`).description(description);
}

export function builtCheckout(directory) {
  if (existsSync(path.resolve(directory, 'packages/client/dist'))) return path.resolve(directory);
  throw new InvalidArgumentError('It is not a built checkout of Kvorum; clone one and run "npm ci" in it.');
}

/** For a flag or an argument that takes several checkouts. */
export function builtCheckouts(directory, others = []) {
  return [...others, builtCheckout(directory)];
}
