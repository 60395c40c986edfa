/**
 * The production nodes and clients show no anomaly that their level forbids. The anomalies do occur at weaker levels,
 * so the tests can detect them.
 */
import { expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import type { LitmusLevel, LitmusTest } from '../../../src/lab/levels/litmus.ts';
import { forbids, litmusLevels, litmusTests, surprises } from '../../../src/lab/levels/litmus.ts';

const SEEDS = completeOr(8, 1);
const SEEDS_MAX = 200;

const forbidden = litmusTests.flatMap((test) =>
  litmusLevels.filter((level) => forbids(level, test)).map((level) => ({ name: test.name, test, level })),
);

it.each(forbidden)('$name is never seen at $level', ({ test, level }) => {
  expect(surprises(test, level, 1, SEEDS)).toEqual([]);
});

function firstSurprise(test: LitmusTest | undefined, level: LitmusLevel): number | undefined {
  if (test === undefined) return undefined;
  for (let seed = 1; seed <= SEEDS_MAX; seed += 1) if (surprises(test, level, seed, 1).length > 0) return seed;
  return undefined;
}

it.each(['stale read', 'store buffering', 'write-to-read causality'])('%s is seen at session', (name) => {
  const test = litmusTests.find((each) => each.name === name);
  expect(firstSurprise(test, 'session')).toBeDefined();
});
