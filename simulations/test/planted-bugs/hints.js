/**
 * Where each mutant was last caught, by name. A hint only tells the search where to start: it may be stale or missing.
 *
 * `brief` is a run that caught the mutant: a seed, and its simulated seconds unless it had the scenario's length.
 * `checkers` complained in that run. `seeds` is the first seed that caught it in full-length runs. A hint without
 * `brief` marks a mutant that needs a long search.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { outputFile } from './report.js';

const committed = new URL('found.json', import.meta.url);
const local = () => outputFile('found.json');
const read = (file) => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {});

/** The committed hints, overridden by those of earlier runs in this checkout. */
export function readHints() {
  return { ...read(committed), ...read(local()) };
}

/** Replaces the file as a whole, because another process of `npm run search` may be reading it. */
export function saveHint(name, hint) {
  const next = `${local()}.${process.pid}`;
  writeFileSync(next, `${JSON.stringify({ ...read(local()), [name]: hint })}\n`);
  renameSync(next, local());
}
