/**
 * The power fails during a move, from the operator's request to the deletion of the removed replica. The test takes a
 * sample of the crash points, or all with COMPLETE=1.
 */
import { describe, expect, it } from 'vitest';
import { thinned } from '@kvorum/test-support/sample';
import { crashPointsOf, distinctPoints } from '../src/run/crash-points.ts';
import { wholeMove } from '../src/scenarios/whole-move.ts';
import { failuresAt, inPortions } from './crash-portions.ts';

const SEED = 1;
const points = crashPointsOf(SEED, wholeMove);
const chosen = thinned(distinctPoints(points), 64);

describe('a crash during a move', () => {
  it('is tried around the copy, the layout writes and the election of the next configuration', () => {
    const kinds = points.map(({ kind }) => kind).join('\n');
    for (const kind of [
      'snapshot part: written',
      'snapshot end: written',
      'node records: written',
      'promise after a move',
    ])
      expect(kinds).toContain(kind);
  });

  it.each(inPortions(chosen))('loses nothing, and the move completes: from point $first on', ({ portion }) => {
    expect(failuresAt(SEED, portion, wholeMove)).toEqual([]);
  });
});
