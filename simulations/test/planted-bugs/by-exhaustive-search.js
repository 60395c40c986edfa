/** Runs the exhaustive search of ../exhaustive on mutants of the consensus core. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const script = fileURLToPath(new URL('../exhaustive/main.js', import.meta.url));
/** Longer counterexamples take minutes to find. */
const ACTIONS_MAX = 15;

export function byExhaustiveSearch(mutants, { budget }, report) {
  const short = mutants.filter(({ actions = Infinity }) => actions <= ACTIONS_MAX);
  for (const mutant of mutants.filter((each) => !short.includes(each)))
    report({ mutant, status: 'skipped', detail: `npm run simulate:exhaustive -- --bugs ${mutant.name}` });
  if (short.length === 0) return;
  const { stdout } = spawnSync(process.execPath, [script, '--json', '--bugs', ...short.map(({ name }) => name)], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: short.length * budget * 1000,
  });
  const lines = stdout.split('\n');
  for (const [place, mutant] of short.entries()) {
    const { violation, path } = JSON.parse(lines[place] || '{}');
    if (violation === undefined) report({ mutant, status: 'survived', detail: 'the search found no violation' });
    else report({ mutant, status: 'caught', detail: `after ${path.length} actions: ${violation}` });
  }
}
