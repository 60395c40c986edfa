/**
 * One seed of each scenario that `npm run simulate:coverage` leaves out. A complete run has a few seeds of every
 * scenario, and `npm run search` tries new ones.
 */
import { describe, expect, it } from 'vitest';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { COVERAGE_PLAN } from '../src/cli/coverage-plan.ts';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';

const scripted = { secondsMax: 10, seeds: seedsUpTo(completeOr(3, 1)) };
const chaos = { secondsMax: 20, seeds: seedsUpTo(completeOr(12, 1)) };

const usual = scenarios.filter(({ onDemand }) => onDemand !== true);
const planned = COVERAGE_PLAN.flatMap((stage) => stage.scenarios);
const unplanned = usual.filter(({ name }) => !planned.includes(name));

describe.each(completeOr(usual, unplanned))('$name', (scenario) => {
  const { seeds, secondsMax } = scenario.name.startsWith('chaos') ? chaos : scripted;
  it.each(seeds)('passes with seed %i', (seed) => {
    const result = runScenario(scenario, { seed, seconds: Math.min(scenario.seconds, secondsMax) });
    expect(result.complaints).toEqual([]);
    expect(result.figures?.ok ?? 0).toBeGreaterThan(0);
  });
});
