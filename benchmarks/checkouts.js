/** Other checkouts of Kvorum that a benchmark is compared with. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { InvalidArgumentError } from 'commander';

const STORE = 'benchmarks/stores/kvorum.js';

/** Checks the value of a flag. */
export function builtCheckout(directory) {
  if ([STORE, 'packages/client/dist'].every((name) => existsSync(path.resolve(directory, name)))) return directory;
  throw new InvalidArgumentError('It is not a built checkout of Kvorum; clone one and run "npm ci" in it.');
}

/** The URL of the module that starts the checkout's servers and clients. */
export function storeModuleOf(checkout) {
  return pathToFileURL(path.resolve(checkout, STORE)).href;
}
