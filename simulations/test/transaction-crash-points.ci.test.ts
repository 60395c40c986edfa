/**
 * The power fails during a transaction over three groups, during two that conflict, and during a large one. The tests
 * take a sample of the crash points, or all with COMPLETE=1.
 */
import { describe, expect, it } from 'vitest';
import { sampleOf, thinned } from '@kvorum/test-support/sample';
import { crashAt, crashPointsOf, distinctPoints } from '../src/run/crash-points.ts';
import { wholeLargeTransaction, wholeTransactions } from '../src/scenarios/whole-transaction.ts';
import { failuresAt, inPortions } from './crash-portions.ts';

const SEED = 1;

describe.each([
  { name: 'one transaction', story: wholeTransactions(1), conflicts: false },
  { name: 'two conflicting transactions', story: wholeTransactions(2), conflicts: true },
])('a crash during $name', ({ story, conflicts }) => {
  const points = crashPointsOf(SEED, story);
  const chosen = sampleOf(thinned(distinctPoints(points), 64), 3);

  it('is tried at every node, around writes, messages between groups and the reply', () => {
    expect(new Set(points.map(({ process }) => process))).toEqual(new Set([0, 1, 2]));
    const kinds = points.map(({ kind }) => kind).join('\n');
    for (const kind of ['log commit: written', 'state commit: written', 'forward', 'forwarded', 'reply: before'])
      expect(kinds).toContain(kind);
    const { marks } = crashAt(SEED, points.length, true, story);
    expect((marks['transaction-conflict'] ?? 0) > 0).toBe(conflicts);
  });

  it.each(inPortions(chosen))('commits it once and leaves nothing: from point $first on', ({ portion }) => {
    expect(failuresAt(SEED, portion, story)).toEqual([]);
  });
});

describe.each([
  { name: 'a node', story: wholeLargeTransaction('nodes'), stride: 1 },
  { name: 'a node amid moves', story: wholeLargeTransaction('moves'), stride: 23 },
  { name: 'the client', story: wholeLargeTransaction('client'), stride: 1 },
])('a crash of $name during a large transaction', ({ story, stride }) => {
  // The moves take thousands of points, over which the steps of the transaction repeat.
  const points = distinctPoints(crashPointsOf(SEED, story)).filter((_, place) => place % stride === 0);
  const chosen = sampleOf(thinned(points, 64), 6);

  it.each(inPortions(chosen))('applies all parts or none, and leaves nothing: from point $first on', ({ portion }) => {
    expect(failuresAt(SEED, portion, story)).toEqual([]);
  });
});
