/**
 * Runs a scenario with one mutant, seed by seed, until a run has complaints of the expected kind. It then repeats that
 * run without the mutant. The first line of standard input has the edited sources of all mutants. Each further line
 * requests a search (see children.js), and is answered with a line of JSON.
 */
import { createInterface } from 'node:readline';
import { checkerOf, checkersOf, fits } from './checkers.js';
import { Plants } from './plant.js';

let plants;
for await (const line of createInterface({ input: process.stdin })) {
  const asked = JSON.parse(line);
  if (plants === undefined) plants = new Plants(asked);
  else process.stdout.write(`${JSON.stringify(await search(asked))}\n`);
}

async function search({ bug, first, seeds, seconds, checkers, cpuSeconds }) {
  /**
   * Count only complaints of the expected kind. A mutant changes the whole run, so another kind may have an unrelated
   * cause.
   */
  const counts = (complaint) => {
    const checker = checkerOf(complaint);
    const isExpected = checkers?.includes(checker) ?? true;
    return fits(checker, bug.breaks) && isExpected && complaint.includes(bug.bound ?? '');
  };
  const run = await plants.runner(bug);
  const startSeconds = usedCpuSeconds();
  const tookSeconds = () => usedCpuSeconds() - startSeconds;
  let found;
  let next = first;
  for (; next < first + seeds && found === undefined && tookSeconds() < cpuSeconds; next += 1) {
    const result = run(true, next, seconds);
    if (result.complaints.some(counts)) found = result;
  }
  const control = found && run(false, found.seed, seconds);
  return {
    seed: found?.seed,
    checkers: found && checkersOf(found.complaints).filter((checker) => fits(checker, bug.breaks)),
    complaints: found?.complaints
      .filter((complaint) => fits(checkerOf(complaint), bug.breaks))
      .map((complaint) => complaint.slice(0, 1000)),
    /** The first seed that was not run. */
    next,
    control: control?.complaints,
    tookSeconds: tookSeconds(),
  };
}

function usedCpuSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
