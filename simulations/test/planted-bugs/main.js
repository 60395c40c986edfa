/** `npm run mutants -- --check`: verifies that every mutant applies to the compiled code. */
import { searchedBugs } from '../exhaustive/bugs.js';
import { checkerMutants } from './bugs/checkers.js';
import { bugs } from './bugs/index.js';
import { whyStale } from './check.js';

const mutants = [...bugs, ...checkerMutants, ...searchedBugs];
const stale = new Set(mutants.map(whyStale).filter(Boolean));
process.stdout.write(`${[...stale, `${stale.size} of ${mutants.length} mutants do not apply`].join('\n')}\n`);
process.exitCode = stale.size === 0 ? 0 : 1;
