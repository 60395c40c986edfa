import { describe, expect, it } from 'vitest';
import type { Claim, LockHistory } from '../../src/checkers/index.ts';
import { fencingComplaints } from '../../src/checkers/index.ts';

/** Revision n is decided at n ms. */
function claim(token: number, revision: number): Claim {
  return { token, ended: { revision, at: { proposedMs: revision, decidedMs: revision } } };
}

const claims = [claim(1, 10), claim(2, 20), { token: 3, ended: undefined }];
const check = (history: Partial<LockHistory>): string[] =>
  fencingComplaints({ name: 'job', permits: 1, grants: [], writes: [], ...history }, claims);

describe('the fencing checker', () => {
  it('accepts holders that take turns', () => {
    const grants = [1, 11, 21].map((atMs, place) => ({ token: place + 1, atMs }));
    const writes = [9, 19, 99].map((version, place) => ({ token: place + 1, version }));
    expect(check({ grants, writes })).toEqual([]);
  });

  it('accepts a grant that arrives after its claim has ended', () => {
    expect(check({ grants: [{ token: 1, atMs: 15 }] })).toEqual([]);
  });

  it('accepts as many holders as there are permits', () => {
    expect(check({ permits: 2, grants: [{ token: 2, atMs: 5 }], writes: [{ token: 3, version: 11 }] })).toEqual([]);
  });

  it.each<[string, Partial<LockHistory>, RegExp]>([
    ['a write with an outdated token', { writes: [{ token: 1, version: 11 }] }, /token was outdated/],
    ['a write by a waiter', { writes: [{ token: 2, version: 9 }] }, /ahead of 1 /],
    ['a write with an invented token', { writes: [{ token: 7, version: 30 }] }, /no claim has that token/],
    ['two holders of a mutex', { grants: [{ token: 2, atMs: 9 }] }, /ahead of 1 /],
    ['a waiter that overtakes another', { grants: [{ token: 3, atMs: 11 }] }, /ahead of 2 /],
    ['a holder too many', { permits: 2, grants: [{ token: 3, atMs: 9 }] }, /ahead of 1, 2 /],
  ])('rejects %s', (_, history, complaint) => {
    expect(check(history)).toEqual([expect.stringMatching(complaint)]);
  });
});
