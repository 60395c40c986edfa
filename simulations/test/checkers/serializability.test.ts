import { describe, expect, it } from 'vitest';
import type { DecidedChange, Transaction } from '../../src/checkers/index.ts';
import { serializabilityComplaints } from '../../src/checkers/index.ts';

/** The versions that a transaction read, and the keys that it wrote. Each value is the text of its version. */
interface Sketch {
  readonly reads?: Readonly<Record<string, number>>;
  readonly writes?: string;
  readonly version?: number;
  readonly outcome?: 'not-applied' | 'unknown';
  /** The keys whose writes are in the log. By default all of a committed transaction, and none of another. */
  readonly made?: string;
  /** A key that expires at `version`. */
  readonly expires?: string;
  /** By default all transactions overlap. */
  readonly during?: readonly [invokedMs: number, returnedMs: number];
}

function check(...sketches: Sketch[]): string[] {
  const changes: DecidedChange[] = [];
  const history = sketches.map((sketch, place): Transaction => {
    const { reads = {}, writes = '', version = 0, outcome = 'committed', expires } = sketch;
    const { made = outcome === 'committed' ? writes : '', during = [place, 100 + place] } = sketch;
    const change = { revision: version, at: { proposedMs: during[0], decidedMs: during[1] } };
    for (const key of made) changes.push({ ...change, type: 'put', key, value: `${version}` });
    if (expires !== undefined) changes.push({ ...change, type: 'expired', key: expires, value: undefined });
    return {
      name: `t${place}`,
      invokedMs: during[0],
      returnedMs: outcome === 'unknown' ? Infinity : during[1],
      reads: Object.entries(reads).map(([key, seen]) => ({ key, version: seen, value: seen ? `${seen}` : undefined })),
      writes: Array.from(writes, (key) => ({ key, value: `${version}` })),
      outcome,
    };
  });
  return serializabilityComplaints(
    history,
    changes.sort((a, b) => a.revision - b.revision),
  );
}

const xy: Sketch = { writes: 'xy', version: 1 };

describe('the serializability checker', () => {
  it.each<[string, Sketch[]]>([
    ['a serial history', [xy, { reads: { x: 1 }, writes: 'y', version: 2 }, { reads: { x: 1, y: 2 } }]],
    [
      'an absent key, before its put or after its expiry',
      [xy, { expires: 'x', version: 2 }, { reads: { x: 0, y: 1 } }],
    ],
    ['an old read that overlaps the write', [xy, { reads: { x: 0, y: 0 } }]],
    ['an unknown outcome that was never seen', [xy, { reads: { x: 0 }, writes: 'x', version: 2, outcome: 'unknown' }]],
    [
      'an unknown outcome that takes effect late',
      [
        { ...xy, outcome: 'unknown', made: 'xy' },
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
    ['a fractured read of an unknown outcome', [{ ...xy, outcome: 'unknown', made: 'xy' }, { reads: { x: 1, y: 0 } }]],
    [
      'a read of one write and of what it has replaced',
      [xy, { writes: 'y', version: 0.5 }, { reads: { x: 1, y: 0.5 } }],
    ],
    [
      'a value that outlives its expiry',
      [xy, { expires: 'x', version: 2, during: [5, 6] }, { reads: { x: 1 }, during: [7, 8] }],
    ],
    [
      'a fractured read of a key that had expired before',
      [
        { writes: 'x', version: 1, during: [1, 2] },
        { expires: 'x', version: 2, during: [3, 4] },
        { writes: 'xy', version: 3, during: [5, 9] },
        { reads: { x: 0, y: 3 }, during: [6, 8] },
      ],
    ],
    [
      'a stale read',
      [
        { ...xy, during: [1, 2] },
        { writes: 'x', version: 2, during: [3, 4] },
        { writes: 'z', version: 3, during: [5, 6] },
        { reads: { x: 1 }, during: [7, 8] },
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

  it('rejects an absent key that existed all the time', () => {
    const complaints = check({ ...xy, during: [1, 2] }, { reads: { x: 0 }, during: [3, 4] });
    expect(complaints).toEqual([expect.stringMatching(/existed all the time/)]);
  });

  it.each<[string, Sketch]>([
    ['a committed transaction that lacks a write', { ...xy, made: 'x' }],
    ['half of a transaction with an unknown outcome', { ...xy, outcome: 'unknown', made: 'y' }],
    ['a write that was reported as not applied', { ...xy, outcome: 'not-applied', made: 'x' }],
    ['a write that was made twice', { ...xy, made: 'xxy' }],
  ])('rejects %s, although nobody has read it', (_, sketch) => {
    expect(check(sketch)).toEqual([expect.stringMatching(/^not atomic/)]);
  });

  it('rejects a version that is not the one in the log', () => {
    const writes = [{ key: 'x', value: 'a', version: 2 }];
    const put: Transaction = { name: 't', invokedMs: 0, returnedMs: 1, outcome: 'committed', reads: [], writes };
    const at = { proposedMs: 0, decidedMs: 1 };
    expect(serializabilityComplaints([put], [{ type: 'put', key: 'x', value: 'a', revision: 1, at }])).toEqual([
      'not atomic: t was committed at version 2, and wrote x=a at [1]',
    ]);
  });
});
