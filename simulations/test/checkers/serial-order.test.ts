import { describe, expect, it } from 'vitest';
import type { SerialCall } from '../../src/checkers/serial-order.ts';
import { serialOrderComplaints } from '../../src/checkers/serial-order.ts';

/** Null stands for an absent key. */
type Values = Record<string, string | null>;

const UNKNOWN = Infinity;

function call(invokedMs: number, returnedMs: number, reads: Values, writes: Values = {}): SerialCall {
  return {
    name: `reads ${JSON.stringify(reads)}`,
    invokedMs,
    returnedMs,
    apply: (state) => {
      const isAsTold = Object.entries(reads).every(([key, value]) => (state.get(key) ?? null) === value);
      for (const [key, value] of Object.entries(writes)) {
        if (value === null) state.delete(key);
        else state.set(key, value);
      }
      return isAsTold;
    },
  };
}

const write = (invokedMs: number, returnedMs: number, writes: Values) => call(invokedMs, returnedMs, {}, writes);

describe('a serial order', () => {
  it.each(
    Object.entries({
      'no calls': [],
      'overlapping writes that took effect in reverse': [
        write(0, 5, { a: '1' }),
        write(1, 6, { a: '2' }),
        call(7, 8, { a: '1' }),
      ],
      'calls that meet at one instant': [write(0, 1, { a: '1' }), call(1, 2, { a: null })],
      'an unknown outcome that never took effect': [write(0, UNKNOWN, { a: '1' }), call(5, 6, { a: null })],
      'an unknown outcome that took effect late': [
        write(0, UNKNOWN, { a: '1' }),
        write(1, 2, { a: '2' }),
        call(3, 4, { a: '2' }),
        call(5, 6, { a: '1' }),
      ],
      'an unknown delete that had nothing to delete at first': [
        write(0, UNKNOWN, { a: null }),
        write(1, 2, { a: '1' }),
        call(3, 4, { a: null }),
      ],
    }),
  )('exists for %s', (_name, history) => {
    expect(serialOrderComplaints(history)).toEqual([]);
  });

  it.each(
    Object.entries({
      'a stale read': [write(0, 1, { a: '1' }), call(2, 3, { a: null })],
      'a torn read': [write(0, 5, { a: '1', b: '1' }), call(1, 4, { a: '1', b: null })],
      'a lost update': [call(0, 5, { a: null }, { a: '1' }), call(1, 4, { a: null }, { a: '2' })],
      'write skew': [call(0, 5, { b: null }, { a: '1' }), call(1, 4, { a: null }, { b: '2' })],
      'keys that were never absent together': [
        write(0, 1, { a: '1' }),
        write(3, 4, { a: null, b: '2' }),
        write(5, 6, { a: '3', b: null }),
        call(2, 7, { a: null, b: null }),
      ],
      'an unknown outcome that took effect before its call': [call(0, 1, { a: '1' }), write(2, UNKNOWN, { a: '1' })],
      'an unknown outcome that took effect in part': [
        write(0, UNKNOWN, { a: '1', b: '1' }),
        call(1, 2, { a: '1' }),
        call(3, 4, { b: null }),
      ],
      'an unknown outcome that took effect twice': [
        write(0, UNKNOWN, { a: '1' }),
        call(1, 2, { a: '1' }, { a: '2' }),
        call(3, 4, { a: '1' }),
      ],
    }),
  )('does not exist for %s', (_name, history) => {
    expect(serialOrderComplaints(history)).toEqual([expect.stringMatching(/^not serializable/)]);
  });

  it('is explained up to the call that fits nowhere', () => {
    expect(serialOrderComplaints([write(0, 1, { a: '1' }), call(2, 3, { a: '0' }), call(4, 5, { a: '1' })])).toEqual([
      'not serializable: no order gets past 3 ms; one ends in the state {"a":"1"}, with these calls open:\n' +
        '  2 to 3 ms: reads {"a":"0"}',
    ]);
  });

  it('is found without trying every set of unknown outcomes after a wrong first choice', () => {
    const unknown = Array.from({ length: 20 }, (_, index) => write(2, UNKNOWN, { [`k${index}`]: '1' }));
    const history = [write(0, 1, { a: '1' }), write(0, 1.5, { a: '2' }), ...unknown, call(3, 4, { a: '1' })];
    expect(serialOrderComplaints(history, 200)).toEqual([]);
  });

  it('is not assumed when the search gives up', () => {
    const writes = ['a', 'b', 'c', 'd'].map((key) => write(0, 1, { [key]: '1' }));
    expect(serialOrderComplaints(writes, 3)).toEqual(['no verdict on 4 calls after 3 steps']);
  });
});
