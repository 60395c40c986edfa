/** Further seeds of the index scenario. The variable SEEDS chooses others, such as `17` or `100-200`. */
import { completeOr, inTurn, seedsUpTo } from '@kvorum/test-support/sample';
import { expect, it } from 'vitest';
import { parseRanges } from '../../../../simulations/src/cli/number-ranges.ts';
import { loads } from './chaos/loads.ts';
import { runIndexChaos } from './chaos/scenario.ts';

const { SEEDS } = process.env;
const seeds = SEEDS === undefined ? inTurn(seedsUpTo(completeOr(100, 14)).slice(10), 4) : parseRanges(SEEDS);
if (seeds === undefined) throw new Error('SEEDS takes numbers and ranges, such as 17,100-200');

const runs = seeds.flatMap((seed) => loads.map((load) => [load.name, seed, load] as const));

it.each(runs)('indexes keep their invariants: %s, seed %i', async (_, seed, load) => {
  const { failure } = await runIndexChaos(load, seed);
  expect(failure, failure).toBeUndefined();
});
