/** The first seeds of the gateway scenario: one in CI, five in turn for a release, and twenty for the mutants. */
import { expect, it } from 'vitest';
import { inTurn, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { runGatewayChaos } from './support/chaos/scenario.ts';

// The seeds share one test, because a mutant names a single test.
it('Redis clients see a serial order under faults', async () => {
  for (const seed of sampleOf(inTurn(seedsUpTo(20), 4), 20)) {
    const { failure } = await runGatewayChaos(seed);
    expect(failure, failure).toBeUndefined();
  }
});

it('a seed determines the replies and the trace', { tags: 'release' }, async () => {
  expect(await runGatewayChaos(5)).toEqual(await runGatewayChaos(5));
});
