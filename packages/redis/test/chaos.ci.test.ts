/** The gateway scenario with a few seeds. */
import { expect, it } from 'vitest';
import { seedsUpTo } from '@kvorum/test-support/sample';
import { runGatewayChaos } from './support/chaos/scenario.ts';

// The seeds share one test, because a mutant names a single test.
it('Redis clients see a serial order under faults', async () => {
  for (const seed of seedsUpTo(4)) {
    const { failure } = await runGatewayChaos(seed);
    expect(failure, failure).toBeUndefined();
  }
});

it('a seed determines the replies and the trace', async () => {
  expect(await runGatewayChaos(5)).toEqual(await runGatewayChaos(5));
});
