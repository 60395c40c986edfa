import { describe, expect, it } from 'vitest';
import type { Transaction } from '../../src/checkers/index.ts';
import { serializabilityComplaints } from '../../src/checkers/index.ts';

/** The versions that a transaction read, and the keys that it wrote. Each value is the text of its version. */
interface Sketch {
  readonly reads?: Readonly<Record<string, number>>;
  readonly writes?: string;
  readonly version?: number;
  readonly outcome?: 'not-applied' | 'unknown';
  /** By default all transactions overlap. */
  readonly during?: readonly [invoked: number, returned: number];
}

function check(...sketches: Sketch[]): string[] {
  const history = sketches.map(({ reads = {}, writes = '', version = 0, outcome, during }, place): Transaction => {
    const [invoked, returned] = during ?? [place, 100 + place];
    return {
      name: `t${place}`,
      invoked,
      returned: outcome === 'unknown' ? Infinity : returned,
      reads: Object.entries(reads).map(([key, seen]) => ({ key, version: seen, value: seen ? `${seen}` : undefined })),
      writes: Array.from(writes, (key) => ({ key, value: `${version}` })),
      outcome: outcome ?? version,
    };
  });
  return serializabilityComplaints(history);
}

const xy: Sketch = { writes: 'xy', version: 1 };

describe('the serializability checker', () => {
  it.each<[string, Sketch[]]>([
    ['a serial history', [xy, { reads: { x: 1 }, writes: 'y', version: 2 }, { reads: { x: 1, y: 2 } }]],
    ['an old read that overlaps the write', [xy, { reads: { x: 0, y: 0 } }]],
    ['an unknown outcome that was never seen', [xy, { reads: { x: 0 }, writes: 'x', version: 2, outcome: 'unknown' }]],
    [
      'an unknown outcome that takes effect late',
      [
        { ...xy, outcome: 'unknown' },
        { reads: { x: 0 }, during: [10, 11] },
        { reads: { y: 1 }, during: [12, 13] },
      ],
    ],
  ])('accepts %s', (_, sketches) => {
    expect(check(...sketches)).toEqual([]);
  });

  it.each<[string, Sketch[]]>([
    ['a lost update', [1, 2].map((version) => ({ reads: { x: 0 }, writes: 'x', version }))],
    ['write skew', ['x', 'y'].map((writes, place) => ({ reads: { x: 0, y: 0 }, writes, version: place + 1 }))],
    ['a fractured read', [xy, { reads: { x: 1, y: 0 } }]],
    ['a fractured read of an unknown outcome', [{ ...xy, outcome: 'unknown' }, { reads: { x: 1, y: 0 } }]],
    ['two writes with one version', [xy, xy]],
    [
      'a stale read',
      [
        { ...xy, during: [1, 2] },
        { writes: 'z', version: 2, during: [3, 4] },
        { reads: { x: 0 }, during: [5, 6] },
      ],
    ],
    [
      'a read from the future',
      [
        { reads: { x: 1 }, during: [1, 2] },
        { ...xy, during: [3, 4] },
      ],
    ],
    [
      'versions against real time',
      [
        { writes: 'x', version: 2, during: [1, 2] },
        { ...xy, during: [3, 4] },
      ],
    ],
  ])('finds the cycle in %s', (_, sketches) => {
    expect(check(...sketches)).toEqual([expect.stringMatching(/must precede the next/)]);
  });

  it.each<[string, Sketch[]]>([
    ['a rejected transaction', [{ ...xy, outcome: 'not-applied' }, { reads: { x: 1 } }]],
    ['no transaction', [xy, { reads: { x: 2 } }]],
  ])('rejects a read of a value from %s', (_, sketches) => {
    expect(check(...sketches)).toEqual([expect.stringMatching(/which nobody committed/)]);
  });
});
