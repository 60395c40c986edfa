/** Further seeds of the gateway scenario. The variable SEEDS chooses others, such as `17` or `100-200`. */
import { expect, it } from 'vitest';
import { completeOr, inTurn, seedsUpTo } from '@kvorum/test-support/sample';
import { parseRanges } from '../../../simulations/src/cli/number-ranges.ts';
import { runGatewayChaos } from './support/chaos/scenario.ts';

const { SEEDS } = process.env;
const seeds = SEEDS === undefined ? inTurn(seedsUpTo(completeOr(200, 40)).slice(20), 4) : parseRanges(SEEDS);
if (seeds === undefined) throw new Error('SEEDS takes numbers and ranges, such as 17,100-200');

it.each(seeds)('Redis clients see a serial order under faults, seed %i', async (seed) => {
  const { failure } = await runGatewayChaos(seed);
  expect(failure, failure).toBeUndefined();
});

it.each(seeds)('Redis clients see a serial order amid splits, seed %i', async (seed) => {
  const { failure } = await runGatewayChaos(seed, { splits: true });
  expect(failure, failure).toBeUndefined();
});
