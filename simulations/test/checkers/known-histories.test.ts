import { describe, expect, it } from 'vitest';
import { checkHistory, checkKey, type Call } from '../../src/checkers/index.ts';
import { badHistories } from './bad-histories.ts';
import { isLinearizable } from './brute-force.ts';
import {
  KEY,
  cas,
  casMismatch,
  casVersion,
  casVersionMismatch,
  get,
  lostGet,
  put,
  remove,
  type Interval,
} from './calls.ts';

const at = (start: number, length = 5): Interval => [start, start + length];

const GOOD: Record<string, readonly Call[]> = {
  'nothing at all': [],
  'an absent key': [get(1, at(0), undefined)],
  'write and read back': [put(1, at(0), 'a', 1), get(1, at(10), 'a', 1)],
  'versions may skip numbers': [put(1, at(0), 'a', 3), put(1, at(10), 'b', 40), get(1, at(20), 'b', 40)],
  'a read concurrent with a write sees the old value': [
    put(1, at(0), 'a', 1),
    put(1, [10, 20], 'b', 2),
    get(2, [12, 15], 'a', 1),
  ],
  'a read concurrent with a write sees the new value': [
    put(1, at(0), 'a', 1),
    put(1, [10, 20], 'b', 2),
    get(2, [12, 15], 'b', 2),
  ],
  'equal times are concurrent': [put(1, [0, 10], 'a', 1), get(2, [10, 20], undefined)],
  'cas applies once, then mismatches': [
    put(1, at(0), 'a', 1),
    cas(1, at(10), 'a', 'b', 2),
    casMismatch(2, at(20), 'a', 'b', 2),
  ],
  'cas from absent': [cas(1, at(0), undefined, 'a', 1), casMismatch(2, at(10), undefined, 'a', 1)],
  'cas on an absent key mismatches': [casMismatch(1, at(0), 'a', undefined)],
  'cas by version': [
    casVersion(1, at(0), 0, 'a', 4),
    casVersionMismatch(2, at(10), 3, 'a', 4),
    casVersion(2, at(20), 4, 'b', 5),
    casVersionMismatch(1, at(30), 0, 'b', 5),
  ],
  'delete, then absent, then versions go on': [
    put(1, at(0), 'a', 1),
    remove(1, at(10), 2),
    get(1, at(20), undefined),
    casVersionMismatch(1, at(30), 2, undefined),
    put(1, at(40), 'a', 3),
  ],
  'a delete that finds nothing takes a new version': [remove(1, at(0), 1, false), put(1, at(10), 'a', 2)],
  'a delete that finds nothing repeats the latest version': [
    put(1, at(0), 'a', 1),
    remove(1, at(10), 2),
    remove(1, at(20), 2, false),
  ],
  'a failed write is not there': [put(1, at(0), 'a', 'failed'), get(1, at(10), undefined)],
  'an indeterminate write that never happens': [put(1, at(0), 'a', 'unknown'), get(2, at(10), undefined)],
  'an indeterminate write that happens late': [
    put(1, at(0), 'a', 'unknown'),
    get(2, at(10), undefined),
    put(2, at(20), 'b', 1),
    get(2, at(30), 'a', 2),
  ],
  'an indeterminate cas that happens': [
    put(1, at(0), 'a', 1),
    cas(1, at(10), 'a', 'b', 'unknown'),
    get(2, at(20), 'b', 2),
  ],
  'an indeterminate delete that happens': [
    put(1, at(0), 'a', 1),
    remove(1, at(10), 'unknown'),
    get(2, at(20), undefined),
    put(2, at(30), 'a', 3),
  ],
  'an indeterminate cas by version after an indeterminate write': [
    put(1, at(0), 'a', 'unknown'),
    casVersion(2, at(10), 7, 'b', 'unknown'),
    get(3, at(20), 'b', 9),
  ],
  'a chain of indeterminate writes between two reads': [
    put(1, at(0), 'a', 1),
    cas(2, at(10), 'b', 'c', 'unknown'),
    cas(3, at(10), 'a', 'b', 'unknown'),
    get(4, at(20), 'c', 3),
  ],
  'an indeterminate write nobody saw explains a version': [
    put(1, at(0), 'a', 'unknown'),
    casVersion(2, at(10), 3, 'b', 4),
    get(2, at(20), 'b', 4),
  ],
  'two reads settle the versions of two indeterminate writes of one value': [
    put(1, at(0), 'a', 'unknown'),
    put(2, at(0), 'a', 'unknown'),
    get(3, [10, 30], 'a', 7),
    get(4, [10, 30], 'a', 5),
  ],
  'an indeterminate write is kept for where nothing else will do': [
    put(1, at(0), 'a', 1),
    put(2, at(10), 'x', 'unknown'),
    cas(3, at(11), 'a', 'x', 'unknown'),
    get(4, at(20), 'x', 2),
    put(4, at(30), 'b', 3),
    put(4, at(40), 'c', 4),
    get(4, at(50), 'x', 5),
  ],
  // Found by a search. A checker that forgets which indeterminate writes a repeated dead end lacked reports a false
  // violation here.
  'a dead end met again under other indeterminate writes': [
    put(2, at(2), 'v2', 'unknown'),
    put(4, at(6), 'v2', 'unknown'),
    casVersion(3, at(5), 3, 'v0', 'unknown'),
    cas(6, [12, 13], 'v0', 'v0', 5),
    cas(5, at(12), 'v1', 'v2', 'unknown'),
    cas(1, at(10), undefined, 'v1', 'unknown'),
    cas(7, at(13), 'v0', 'v1', 'unknown'),
    get(8, [16, 18], 'v2', 11),
    put(9, [17, 18], 'v1', 12),
    casVersion(10, [16, 18], 7, 'v1', 9),
    get(9, [18, 19], 'v1', 12),
    get(10, [21, 24], 'v2', 14),
    casMismatch(8, [23, 26], undefined, 'v2', 15),
  ],
  'an indeterminate read means nothing': [put(1, at(0), 'a', 1), lostGet(1, 10), get(2, at(20), 'a', 1)],
};

describe('linearizable histories', () => {
  it.each(Object.entries(GOOD))('%s', (_, calls) => {
    const result = checkKey(calls);
    expect(result).toMatchObject({ verdict: 'linearizable' });
    expect(result.explanation).toBeUndefined();
    expect(isLinearizable(calls)).toBe(true);
  });
});

describe('violations', () => {
  it.each(Object.entries(badHistories))('%s', (_, calls) => {
    // A linearizable key must not hide the violation of another.
    const fine = [put(1, at(0), 'a', 1), get(2, at(10), 'a', 1)].map((call) => ({ ...call, key: 'fine' }));
    const result = checkHistory([...fine, ...calls]);
    expect(result.verdict).toBe('violation');
    expect(result.findings.map(({ key }) => key)).toEqual([KEY]);
    expect(result.findings[0]?.explanation).toContain(`key "${KEY}": not linearizable`);
    expect(isLinearizable(calls)).toBe(false);
  });
});
