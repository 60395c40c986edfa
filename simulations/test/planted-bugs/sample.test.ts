import { expect, it } from 'vitest';
import { seedsUpTo } from '@kvorum/test-support/sample';
import { failuresOf, hasTurn, TURNS } from './sample.js';

const resultsOf = (...statuses: string[]) => statuses.map((status) => ({ method: 'simulation', status }));

it('gives every mutant exactly one turn', () => {
  const mutants = seedsUpTo(21);
  const taken = seedsUpTo(TURNS).flatMap((turn) => mutants.filter((mutant) => hasTurn(mutant, mutants, turn)));
  expect(taken.sort((a, b) => a - b)).toEqual(mutants);
});

it('passes a sample in which a quarter of the searches are deferred, and fails one with more', () => {
  expect(failuresOf(resultsOf('deferred', 'caught', 'caught', 'caught'))).toEqual([]);
  expect(failuresOf(resultsOf('deferred', 'caught', 'caught', 'skipped'))).toEqual(resultsOf('deferred'));
});

it('fails on a mutant that survived or does not apply', () => {
  expect(failuresOf(resultsOf('survived', 'caught', 'stale'))).toEqual(resultsOf('survived', 'stale'));
});
