/** Every scenario, with a few seeds each; `npm run simulate -- --seeds N` runs more. */
import { describe, expect, it } from 'vitest';
import { seedsUpTo } from '@kvorum/test-support/sample';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';

const scripted = { secondsMax: 10, seeds: seedsUpTo(3) };
const chaos = { secondsMax: 20, seeds: seedsUpTo(12) };

describe.each(scenarios.filter(({ onDemand }) => onDemand !== true))('$name', (scenario) => {
  const { seeds, secondsMax } = scenario.name.startsWith('chaos') ? chaos : scripted;
  it.each(seeds)('passes with seed %i', (seed) => {
    const result = runScenario(scenario, { seed, seconds: Math.min(scenario.seconds, secondsMax) });
    expect(result.complaints).toEqual([]);
    expect(result.figures?.ok ?? 0).toBeGreaterThan(0);
  });
});
