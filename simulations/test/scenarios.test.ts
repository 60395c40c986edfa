/** Short runs of a few scenarios. The release check runs all scenarios. */
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { COVERAGE_PLAN } from '../src/cli/coverage-plan.ts';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';

const names = scenarios.map(({ name }) => name);

// CI runs power-3 and chaos-transactions with the commit's seed.
it.each(sampleOf(['chaos-3', 'power-3', 'chaos-elastic', 'chaos-transactions'], 2))('%s passes', (name) => {
  const result = runScenario(scenarios[names.indexOf(name)], { seed: 1, seconds: 2 });
  expect(result.complaints).toEqual([]);
  expect(result.figures?.ok ?? 0).toBeGreaterThan(0);
});

it('a node catches up with two splits that it has missed', () => {
  const { complaints, marks } = runScenario(scenarios[names.indexOf('missed-splits')], { seed: 1, seconds: 1 });
  expect(complaints).toEqual([]);
  expect(marks['rerouted-after-split']).toBeGreaterThan(0);
});

it('the release check runs every named scenario', () => {
  const always = scenarios.filter(({ onDemand }) => onDemand !== true).map(({ name }) => name);
  const checked = new Set([...always, ...COVERAGE_PLAN.flatMap((stage) => stage.scenarios)]);
  // This also fails for two scenarios with one name, and for a name in the plan that no scenario has.
  expect([...checked].sort()).toEqual(names.toSorted());
});
