/** A mutant of a checker is caught if it accepts one of the inputs in ../checkers/known-bad.ts. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { changedSources } from './changed-sources.js';

const script = fileURLToPath(new URL('try-checkers.js', import.meta.url));

export function byKnownBad(mutants, _options, report) {
  const input = JSON.stringify(Object.fromEntries(mutants.map((mutant) => [mutant.name, changedSources(mutant)])));
  const accepted = JSON.parse(execFileSync(process.execPath, [script], { input, encoding: 'utf8' }));
  for (const mutant of mutants) {
    const own = accepted[mutant.name].find((name) => !accepted.unchanged.includes(name));
    if (own === undefined) report({ mutant, status: 'survived', detail: 'rejects every known-bad input' });
    else report({ mutant, status: 'caught', detail: `accepts: ${own}` });
  }
}
