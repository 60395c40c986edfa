/** Searches seeds for a run that fails with the mutant and passes without it. */
import { Searches } from './children.js';
import { readHints, saveHint } from './hints.js';
import { isSchedules } from './plant.js';

const SHORT_RUN_SECONDS = [2, 5, 20];
const SHORT_RUN_SEEDS = 30;
/** How far the search goes past a hinted seed: in random schedules, or in simulated seconds with a minimum of seeds. */
const NEAR = { schedules: 200, seconds: 600, seedsMin: 10 };

export async function bySimulation(mutants, options, report) {
  const hints = readHints();
  const queue = [];
  for (const mutant of mutants) {
    const hint = hints[mutant.name];
    if (options.all) queue.push(mutant);
    else if (mutant.test) report({ mutant, status: 'skipped', detail: 'has a named test' });
    else if (hint === undefined || hint.brief !== undefined) queue.push(mutant);
    else report({ mutant, status: 'skipped', detail: 'needs a long search' });
  }
  const searches = new Searches(queue);
  const work = async () => {
    while (queue.length > 0) {
      const mutant = queue.shift();
      report({ mutant, ...(await hunt(searches, mutant, hints[mutant.name] ?? {}, options)) });
    }
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
  searches.stop();
}

async function hunt(searches, mutant, hint, options) {
  let spentSeconds = 0;
  const notes = [];
  let runs = 0;
  for (const { until, ...attempt } of attemptsFor(mutant, hint, options)) {
    const cpuSeconds = until * options.budget - spentSeconds;
    if (cpuSeconds <= 0) continue;
    const { seed, next, checkers, complaints, control, tookSeconds, error } = await searches
      .search(mutant, { ...attempt, cpuSeconds })
      .catch((error) => ({ error }));
    if (error) {
      notes.push(error.message);
      continue;
    }
    runs += next - attempt.first;
    spentSeconds += tookSeconds;
    if (seed === undefined) continue;
    const run = `seed ${seed} of ${mutant.scenario}${attempt.seconds ? `, ${attempt.seconds} s` : ''}`;
    if (control.length > 0) {
      notes.push(`${run} also fails without the mutant: ${firstLine(control[0])}`);
      continue;
    }
    const brief = { seed, seconds: attempt.seconds };
    if (seed !== hint.brief?.seed || brief.seconds !== hint.brief.seconds)
      saveHint(mutant.name, { ...hint, checkers, brief });
    return { status: 'caught', checkers, detail: `${run} (${checkers.join(', ')}): ${firstLine(complaints[0])}` };
  }
  // A sample's short search cannot tell a stale seed from a weakened check.
  const status = options.sample !== undefined && runs > 0 ? 'deferred' : 'survived';
  return { status, detail: [`${runs} runs of ${mutant.scenario}`, ...notes].join('; ') };
}

/** The searches to try, cheapest first. Each ends once the fraction `until` of the budget is spent. */
function attemptsFor({ scenario }, { brief, checkers, seeds }, { firstSeed }) {
  const attempts = [];
  if (brief !== undefined) {
    const near = isSchedules(scenario)
      ? NEAR.schedules
      : Math.max(NEAR.seedsMin, NEAR.seconds / (brief.seconds ?? Infinity));
    attempts.push({ until: 0.3, first: brief.seed, seeds: near, seconds: brief.seconds, checkers });
  }
  if (seeds !== undefined) attempts.push({ until: 0.5, first: seeds, seeds: 1 });
  // Without known checkers, a run that is merely too short could pass for a catch.
  if (checkers !== undefined && !isSchedules(scenario)) {
    for (const seconds of SHORT_RUN_SECONDS)
      attempts.push({ until: 0.5, first: firstSeed, seeds: SHORT_RUN_SEEDS, seconds, checkers });
  }
  return [...attempts, { until: 1, first: firstSeed, seeds: 2 ** 32 - firstSeed }];
}

function firstLine(text) {
  return text.split('\n')[0].slice(0, 200);
}
