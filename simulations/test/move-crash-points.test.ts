/** The power fails at every point of a move, from the operator's request to the deletion of the removed replica. */
import { describe, expect, it } from 'vitest';
import { crashAt, crashPointsOf, distinctPoints } from '../src/run/crash-points.ts';
import { wholeMove } from '../src/scenarios/whole-move.ts';
import { sampleOf } from './sample.ts';

const SEED = 1;
const points = crashPointsOf(SEED, wholeMove);
const { chosen, meta } = sampleOf('crash points of a move', distinctPoints(points), { quick: 96, change: 32 });

/** A test of this many takes seconds. */
const PORTION = 100;
const portions = Array.from({ length: Math.ceil(chosen.length / PORTION) }, (_, place) => ({
  first: place * PORTION,
  portion: chosen.slice(place * PORTION, (place + 1) * PORTION),
}));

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

  it.each(portions)('loses nothing, and the move completes: from point $first on', { meta }, ({ portion }) => {
    const failed = portion.flatMap(({ number, kind, writing }) =>
      (writing ? [true, false] : [true]).flatMap((keeps) => {
        const { complaints, counts } = crashAt(SEED, number, keeps, wholeMove);
        const problems = counts['crash points reached'] === 1 ? complaints : ['not reached'];
        return problems.map((problem) => `point ${number}, ${kind}, write kept: ${keeps}: ${problem}`);
      }),
    );
    expect(failed).toEqual([]);
  });
});
