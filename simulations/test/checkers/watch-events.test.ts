import { describe, expect, it } from 'vitest';
import type { DecidedChange, WatchedState, WatchHistory } from '../../src/checkers/index.ts';
import { hasMoreComplaints, watchComplaints } from '../../src/checkers/index.ts';

/** Revision n is proposed at 10n ms. */
function change(revision: number, type: DecidedChange['type'], key: string, value?: string): DecidedChange {
  return { type, key, value, revision, at: { proposedMs: 10 * revision, decidedMs: 10 * revision + 5 } };
}

const a1 = change(1, 'put', 'a', '1');
const a2 = change(2, 'put', 'a', '2');
const b2 = change(2, 'put', 'b', '2');
const a3 = change(3, 'expired', 'a');
const b4 = change(4, 'delete', 'b');
const c5 = change(5, 'put', 'c', '5');
const changes = [a1, a2, b2, a3, b4, c5];

const state = (...puts: DecidedChange[]): WatchedState => ({ type: 'state', puts });
const check = (steps: WatchHistory['steps'], readyMs = 0): string[] =>
  watchComplaints({ name: 'w', readyMs, steps }, changes);

describe('the watch checker', () => {
  it('accepts every change in order', () => {
    expect(check(changes)).toEqual([]);
  });

  it('lets a watch miss only the changes from before it was ready', () => {
    expect(check([a3, b4, c5], 20)).toEqual([]);
    expect(check([a3, b4, c5], 19)).toEqual([
      'watch w: received expired a at revision 3, expected put a=2 at revision 2',
    ]);
  });

  it('accepts a state that skips changes', () => {
    expect(check([a1, state(b2), b4, c5])).toEqual([]);
    expect(check([a1, state(c5)])).toEqual([]);
  });

  it('lets a state lack an overdue key, but only from the revision at which it became absent', () => {
    const lacking = (absentFrom: number | undefined): string[] => {
      const [b4, a6] = [change(4, 'put', 'b', '4'), { ...change(6, 'expired', 'a'), absentFrom }];
      return watchComplaints({ name: 'w', readyMs: 0, steps: [state(b2), b4, a6] }, [a2, b2, b4, a6]);
    };
    expect(lacking(3)).toEqual([]);
    expect(lacking(4)).toHaveLength(1);
    expect(lacking(undefined)).toHaveLength(1);
  });

  it('accepts a state that existed twice at either position', () => {
    expect(check([state(), ...changes])).toEqual([]);
    expect(check([state(), c5])).toEqual([]);
  });

  it.each<[string, WatchHistory['steps']]>([
    ['a gap', [a1, a2, b2, b4, c5]],
    ['a duplicate', [a1, a1, a2, b2, a3, b4, c5]],
    ['swapped events', [a1, a2, b2, b4, a3, c5]],
    ['half a transaction', [a1, a2, a3, b4, c5]],
    ['a wrong value', [{ ...a1, value: '9' }, a2, b2, a3, b4, c5]],
    ['a wrong revision', [a1, a2, b2, a3, b4, { ...c5, revision: 6 }]],
    ['an expiry reported as a delete', [a1, a2, b2, { ...a3, type: 'delete' }, b4, c5]],
    ['an event that was never decided', [...changes, change(6, 'put', 'd', '6')]],
    ['a gap after a state', [state(a1), a3, b4, c5]],
    ['an event that its state already contains', [state(a2, b2), b2, a3, b4, c5]],
  ])('rejects %s', (_, steps) => {
    expect(check(steps)).toEqual([expect.stringMatching(/^watch w: received/)]);
  });

  it.each<[string, WatchHistory['steps']]>([
    ['mixes two revisions', [state(a1, b2), a3, b4, c5]],
    ['holds half a transaction', [state(a2), b2, a3, b4, c5]],
    ['lists a key twice', [state(a2, a2), a3, b4, c5]],
    ['is older than the events before it', [a1, a2, b2, state(a1), a2, b2, a3, b4, c5]],
  ])('rejects a state that %s', (_, steps) => {
    expect(check(steps)).toEqual([expect.stringMatching(/^watch w: the state/)]);
  });

  it('rejects a watch that fell silent', () => {
    expect(check([a1, a2, b2])).toEqual(['stalled watch w: never received expired a at revision 3']);
  });
});

it('requires hasMore within a transaction, and nowhere else', () => {
  const partBases = new Map([2, 4].map((revision) => [revision, 1]));
  const countWithWrong = (wrong?: DecidedChange): number => {
    const steps = changes.map((each) => ({ ...each, hasMore: [a2, b2, a3].includes(each) !== (each === wrong) }));
    return hasMoreComplaints({ name: 'w', readyMs: 0, steps }, changes, partBases).length;
  };
  expect([undefined, ...changes].map(countWithWrong)).toEqual([0, 1, 1, 1, 1, 1, 1]);
});
