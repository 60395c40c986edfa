/** Every scenario, with a few seeds each; `npm run simulate -- --seeds N` runs more. */
import { describe, expect, it } from 'vitest';
import { CHANGE_PLAN } from '../src/cli/change-plan.ts';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';
import { sampleOf, sampleSize, seedsUpTo } from './sample.ts';
import { scenariosOf } from './scenario-sample.ts';

const scripted = { secondsMax: 10, ...sampleOf('seeds of each scenario', seedsUpTo(3), { quick: 3, change: 3 }) };
const chaos = { secondsMax: 20, ...sampleOf('seeds of chaos', seedsUpTo(12), { quick: 12, change: 6 }) };

const some = sampleOf('scenarios', scenariosOf(sampleSize()), { quick: 4 });

describe.each(some.chosen)('$name', (scenario) => {
  const { chosen, meta, secondsMax } = scenario.name.startsWith('chaos') ? chaos : scripted;
  it.each(chosen)('passes with seed %i', { meta }, (seed) => {
    const result = runScenario(scenario, { seed, seconds: Math.min(scenario.seconds, secondsMax) });
    expect(result.complaints).toEqual([]);
    expect(result.figures?.ok ?? 0).toBeGreaterThan(0);
  });
});

it('CI runs every named scenario, here or in simulate:change', { meta: some.meta }, () => {
  const here = scenariosOf('change').map(({ name }) => name);
  const inCi = new Set([...here, ...CHANGE_PLAN.flatMap((stage) => stage.scenarios)]);
  // This also fails for two scenarios with one name, and for a name in the plan that no scenario has.
  expect([...inCi].sort()).toEqual(scenarios.map(({ name }) => name).sort());
});
