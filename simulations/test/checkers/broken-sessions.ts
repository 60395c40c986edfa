/** Histories that break a session guarantee, each with the beginning of the expected complaint. */
import type { Call } from '../../src/checkers/index.ts';
import { cas, casMismatch, casVersion, casVersionMismatch, get, put, remove, type Interval } from './calls.ts';

const at = (start: number, length = 5): Interval => [start, start + length];

export const brokenSessions: Record<string, readonly [guarantee: string, calls: readonly Call[]]> = {
  'a read of an earlier version than written': [
    'read your writes: client 1 on key "k" saw version 1 (client 1 get -> "a" version 1 [20, 25]) ' +
      'after version 2 (client 1 put "b" -> version 2 [10, 15])',
    [put(2, at(0), 'a', 1), put(1, at(10), 'b', 2), get(1, at(20), 'a', 1)],
  ],
  'no value after a write': [
    'read your writes: client 1 on key "k" saw no value with no delete before it',
    [put(1, at(0), 'a', 1), get(1, at(10), undefined)],
  ],
  'no value after a write, with a delete only before the write': [
    'read your writes: client 1 on key "k" saw no value, as of version 2 at most',
    [put(2, at(0), 'x', 1), remove(2, at(10), 2), put(1, at(20), 'a', 3), get(1, at(30), undefined)],
  ],
  'no value after a write, with a delete only after the read': [
    'read your writes: client 1 on key "k" saw no value with no delete before it',
    [put(1, at(0), 'a', 1), get(1, at(10), undefined), remove(2, at(20), 2)],
  ],
  'no value after a write, with a failed delete': [
    'read your writes: client 1 on key "k" saw no value',
    [put(1, at(0), 'a', 1), remove(2, at(5), 'failed'), get(1, at(10), undefined)],
  ],
  'a cas from absent after a write': [
    'read your writes: client 1 on key "k" saw version 0 ',
    [put(1, at(0), 'a', 1), cas(1, at(10), undefined, 'b', 2)],
  ],
  'a mismatch that shows an earlier version than written': [
    'read your writes: client 1 on key "k" saw version 1 ',
    [put(2, at(0), 'a', 1), put(1, at(10), 'b', 2), casMismatch(1, at(20), 'x', 'a', 1)],
  ],
  'a cas by version on an earlier one than written': [
    'read your writes: client 1 on key "k" saw version 1 ',
    [put(2, at(0), 'a', 1), put(1, at(10), 'b', 2), casVersion(1, at(20), 1, 'c', 3)],
  ],
  'two reads that go back': [
    'monotonic reads: client 1 on key "k" saw version 1 (client 1 get -> "a" version 1 [30, 35]) ' +
      'after version 2 (client 1 get -> "b" version 2 [20, 25])',
    [put(2, at(0), 'a', 1), put(2, at(10), 'b', 2), get(1, at(20), 'b', 2), get(1, at(30), 'a', 1)],
  ],
  'no value after a read': [
    'monotonic reads: client 1 on key "k" saw no value with no delete before it',
    [put(2, at(0), 'a', 1), get(1, at(10), 'a', 1), get(1, at(20), undefined)],
  ],
  'a read of an earlier version than a delete found nothing at': [
    'monotonic reads: client 1 on key "k" saw version 2 ',
    [put(2, at(0), 'a', 2), remove(1, at(10), 3, false), get(1, at(20), 'a', 2)],
  ],
  'reads that go back after others that do not': [
    'monotonic reads: client 1 on key "k" saw version 3 ',
    [get(1, at(0), 'c', 3), get(1, at(10), 'e', 5), get(1, at(20), 'e', 5), get(1, at(30), 'c', 3)],
  ],
  'writes that go back': [
    'monotonic writes: client 1 on key "k" wrote version 4 (client 1 put "b" -> version 4 [10, 15]) ' +
      'after version 5 (client 1 put "a" -> version 5 [0, 5])',
    [put(1, at(0), 'a', 5), put(1, at(10), 'b', 4)],
  ],
  'writes of one version': [
    'monotonic writes: client 1 on key "k" wrote version 5 ',
    [put(1, at(0), 'a', 5), remove(1, at(10), 5)],
  ],
  'a write behind what was read': [
    'writes follow reads: client 1 on key "k" wrote version 4 (client 1 put "b" -> version 4 [20, 25]) ' +
      'after version 5 (client 1 get -> "a" version 5 [10, 15])',
    [put(2, at(0), 'a', 5), get(1, at(10), 'a', 5), put(1, at(20), 'b', 4)],
  ],
  'a write at what a mismatch showed': [
    'writes follow reads: client 1 on key "k" wrote version 5 ',
    [put(2, at(0), 'a', 5), casVersionMismatch(1, at(10), 3, 'a', 5), cas(1, at(20), 'a', 'b', 5)],
  ],
  'a cas by version that goes back from it': [
    'writes follow reads: client 1 on key "k" wrote version 4 ',
    [put(2, at(0), 'a', 5), casVersion(1, at(10), 5, 'b', 4)],
  ],
  'a client that overlaps with itself': [
    'client 1 ran two operations at a time: client 1 put "a" -> version 1 [0, 5], client 1 put "b" -> version 2 [4, 9]',
    [put(1, [0, 5], 'a', 1), put(1, [4, 9], 'b', 2)],
  ],
};
