/**
 * The power fails during a split, from the operator's request to the start of the child. The test takes every point at
 * the commit of the cut and a sample of the others, or all with COMPLETE=1.
 */
import { describe, expect, it } from 'vitest';
import { thinned } from '@kvorum/test-support/sample';
import { crashPointsOf, distinctPoints } from '../src/run/crash-points.ts';
import { wholeSplit } from '../src/scenarios/whole-split.ts';
import { failuresAt, inPortions } from './crash-portions.ts';

const SEED = 1;
const points = crashPointsOf(SEED, wholeSplit);
const atCut = points.filter(({ kind }) => kind.startsWith('cut commit'));
const chosen = [...new Set([...atCut, ...thinned(distinctPoints(points), 32)])];

describe('a crash during a split', () => {
  it('is tried around the copy, the layout writes and the cut', () => {
    const kinds = points.map(({ kind }) => kind);
    for (const kind of ['shadow commit: written', 'node records: written', 'cut commit: written'])
      expect(kinds).toContain(kind);
  });

  it.each(inPortions(chosen))('loses nothing, and the split completes: from point $first on', ({ portion }) => {
    expect(failuresAt(SEED, portion, wholeSplit)).toEqual([]);
  });
});
