import { describe, expect, it } from 'vitest';
import type { HistoryRead, Purge, RecordedChange, Trim } from '../../src/checkers/index.ts';
import { erasureComplaints, historyComplaints, resetComplaints } from '../../src/checkers/index.ts';

/** Revision n is decided at 10n ms. */
function put(revision: number, previous?: RecordedChange['previous']): RecordedChange {
  const [wallMs, decidedMs] = [1000 + revision, 10 * revision];
  return { type: 'put', key: 'a', value: `v${revision}`, revision, wallMs, author: '', previous, decidedMs };
}

const [a1, a2, a3, a4] = [put(1), put(2), put(3, { version: 2, value: 'v2' }), put(4)];
const trim: Trim = { at: { proposedMs: 200, decidedMs: 205 }, mayLack: 2, mustLack: 1 };
const afterTrim = { startMs: 300, endMs: 310 };

function check(read: Partial<HistoryRead>, purges: Purge[] = []): string[] {
  const whole = { name: 'h', startMs: 100, endMs: 110, sinceWallMs: 0, version: undefined, isComplete: true };
  return historyComplaints({ ...whole, changes: [], ...read }, [a1, a2, a3, a4], [trim], purges);
}

describe('the history checker', () => {
  it.each<[string, Partial<HistoryRead>]>([
    ['every change, newest first', { changes: [a4, a3, a2, a1] }],
    ['the first pages of a read', { changes: [a4, a3], isComplete: false }],
    ['a read that began before the last change', { changes: [a3, a2, a1], startMs: 39 }],
    ['a read that a trim has overtaken', { changes: [a4, a3], endMs: 200 }],
    ['a change that may be gone', { changes: [a4, a3, a2], ...afterTrim }],
    ['the changes that made and replaced a version', { changes: [a3, a2], version: 2 }],
    ['the changes since a time', { changes: [a4, a3], sinceWallMs: 1003 }],
  ])('accepts %s', (_, read) => {
    expect(check(read)).toEqual([]);
  });

  it.each<[string, Partial<HistoryRead>, RegExp]>([
    ['a gap', { changes: [a4, a2, a1] }, /expected put a=v3/],
    ['a duplicate', { changes: [a4, a4, a3, a2, a1] }, /expected put a=v3/],
    ['a change that was not committed', { changes: [put(5), a4, a3, a2, a1] }, /no committed change/],
    ['a missing previous value', { changes: [a4, put(3), a2, a1] }, /replacing v2/],
    ['a wrong time', { changes: [{ ...a4, wallMs: 7 }, a3, a2, a1] }, /time 7/],
    ['a wrong author', { changes: [{ ...a4, author: 'admin' }, a3, a2, a1] }, /author "admin"/],
    ['a stale read', { changes: [a3, a2, a1] }, /lacks put a=v4/],
    ['an empty answer', {}, /lacks put a=v4/],
    ['an early trim', { changes: [a4, a3, a2] }, /lacks put a=v1/],
    ['a trim of too much', { changes: [a4], ...afterTrim }, /lacks put a=v3/],
    ['a change that must be gone', { changes: [a4, a3, a2, a1], ...afterTrim }, /must be gone/],
  ])('rejects %s', (_, read, complaint) => {
    expect(check(read)).toEqual([expect.stringMatching(complaint)]);
  });

  it('accepts a reset only from a cursor beyond the retention', () => {
    expect(resetComplaints({ name: 'w', revision: 1, atMs: 200 }, [trim])).toEqual([]);
    expect(resetComplaints({ name: 'w', revision: 1, atMs: 199 }, [trim])).toHaveLength(1);
    expect(resetComplaints({ name: 'w', revision: 2, atMs: 200 }, [trim])).toHaveLength(1);
  });
});

describe('a purge', () => {
  const purge: Purge = {
    start: 'a',
    end: 'b',
    revision: 4,
    at: { proposedMs: 33, decidedMs: 35 },
    isAcknowledged: true,
  };
  const unsure = { ...purge, isAcknowledged: false };

  it('must hide the earlier changes of its keys, and no others', () => {
    expect(check({ changes: [a4] }, [purge])).toEqual([]);
    expect(check({ changes: [a4, a3] }, [purge])).toEqual([expect.stringMatching(/is purged/)]);
    expect(check({}, [purge])).toEqual([expect.stringMatching(/lacks put a=v4/)]);
    expect(check({ changes: [a4] }, [{ ...purge, start: 'aa' }])).toEqual([expect.stringMatching(/lacks put a=v3/)]);
  });

  it('may or may not have taken effect if it was not acknowledged', () => {
    expect([[a4], [a4, a3, a2, a1]].flatMap((changes) => check({ changes }, [unsure]))).toEqual([]);
    expect(erasureComplaints('n1', 'v2', [a3], [unsure])).toEqual([]);
  });

  it('must erase the replaced values, but not the current one', () => {
    expect(erasureComplaints('n1', 'v3', [a3], [purge])).toEqual([]);
    expect(erasureComplaints('n1', 'v2 v3', [a3], [purge])).toHaveLength(1);
  });

  it('may reset only a watch that is behind it', () => {
    expect(resetComplaints({ name: 'w', revision: 2, atMs: 50 }, [], [purge])).toEqual([]);
    expect(resetComplaints({ name: 'w', revision: 4, atMs: 50 }, [], [purge])).toHaveLength(1);
  });
});
