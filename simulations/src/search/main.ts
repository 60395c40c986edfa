/**
 * `npm run search`: tries new seeds for a given time and keeps the failing ones, or replays those.
 */
import { randomInt } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { interruption, terminalOutput, warnOfJobs } from '../cli/console.ts';
import { duration } from '../cli/figures.ts';
import { ROOT, sourceNow, sourceText } from '../cli/source.ts';
import { withWorkers } from '../cli/worker-process.ts';
import { scenarios } from '../scenarios/index.ts';
import { FINDS_FOLDER } from './finds.ts';
import type { SearchFlags } from './flags.ts';
import { NEW_SEEDS, searchCommand } from './flags.ts';
import { simulatedMutants } from './mutants.ts';
import { replay } from './replay.ts';
import type { Surroundings } from './search.ts';
import { Search } from './search.ts';
import { subjectNamed } from './subjects.ts';

const flags = searchCommand(scenarios).parse().opts<SearchFlags>();
const output = terminalOutput();
const interrupted = interruption();
const commit = sourceText(sourceNow());
warnOfJobs(flags.jobs, output);

if (flags.replay === undefined) {
  const { firstSeed = randomInt(NEW_SEEDS.min, NEW_SEEDS.max) } = flags;
  const catalogue = { scenarios, mutants: await simulatedMutants() };
  const subjects = flags.only.map((name) => subjectNamed(name, catalogue, firstSeed));
  const durationMs = flags.minutes * 60_000;
  const stop = new AbortController();
  setTimeout(() => stop.abort(), durationMs).unref();
  output.print([`searching for ${duration(durationMs)} at commit ${commit}, with --first-seed ${firstSeed}`]);
  const stopped = AbortSignal.any([interrupted, stop.signal]);
  process.exitCode = await until(stopped, (surroundings) => new Search(subjects, surroundings).run());
} else {
  const named = flags.replay === true ? [] : flags.replay;
  process.exitCode = await until(interrupted, (surroundings) => replay(named, surroundings));
}

function until(stopped: AbortSignal, work: (surroundings: Surroundings) => Promise<number>): Promise<number> {
  const folder = fileURLToPath(new URL(FINDS_FOLDER, ROOT));
  const entry = new URL('worker.js', import.meta.url);
  const shared = { stopped, interrupted, output, scenarios, commit, folder };
  return withWorkers(flags.jobs, stopped, (lanes) => work({ ...shared, lanes }), { entry });
}
