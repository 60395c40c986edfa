/** Runs the exhaustive search of ../exhaustive on mutants of the consensus core. */
import { fileURLToPath } from 'node:url';
import { NO_ANSWER_MS, outputOf } from './processes.js';

const script = fileURLToPath(new URL('../exhaustive/main.js', import.meta.url));
/** Longer counterexamples take minutes to find. */
const ACTIONS_MAX = 15;

export async function byExhaustiveSearch(mutants, _options, report) {
  const short = mutants.filter(({ actions = Infinity }) => actions <= ACTIONS_MAX);
  for (const mutant of mutants.filter((each) => !short.includes(each)))
    report({ mutant, status: 'skipped', detail: `npm run simulate:exhaustive -- --bugs ${mutant.name}` });
  if (short.length === 0) return;
  const names = short.map(({ name }) => name);
  const stdout = await outputOf([script, '--json', '--bugs', ...names], '', names.length * NO_ANSWER_MS);
  const lines = stdout.split('\n');
  for (const [place, mutant] of short.entries()) {
    const { violation, path } = JSON.parse(lines[place] || '{}');
    if (violation === undefined) report({ mutant, status: 'survived', detail: 'the search found no violation' });
    else report({ mutant, status: 'caught', detail: `after ${path.length} actions: ${violation}` });
  }
}
