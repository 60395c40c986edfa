/**
 * The first seeds of the index scenario. CI runs one with every fourth load. Each load gets two in turn for a release,
 * and ten for the mutants.
 */
import { inTurn, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { expect, it } from 'vitest';
import { loads } from './chaos/loads.ts';
import { runIndexChaos } from './chaos/scenario.ts';

// The seeds of a load share one test, because a mutant names a single test.
it.each(sampleOf(loads, 4).map((load) => [load.name, load] as const))(
  'indexes keep their invariants: %s',
  async (_, load) => {
    for (const seed of sampleOf(inTurn(seedsUpTo(10), 5), 10)) {
      const { failure } = await runIndexChaos(load, seed);
      expect(failure, failure).toBeUndefined();
    }
  },
);

it('a seed determines the trace', { tags: 'release' }, async () => {
  for (const load of inTurn(loads, 3)) expect(await runIndexChaos(load, 2)).toEqual(await runIndexChaos(load, 2));
});
