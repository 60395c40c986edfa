import { expect, test } from 'vitest';
import { KvorumError } from '@kvorum/common';
import { allWrites } from '../src/calls/boundary/after-write.ts';

const writes = {
  applied: () => Promise.resolve(),
  refused: () => Promise.reject(new KvorumError('forbidden', 'the role is too low')),
  unanswered: () => Promise.reject(new KvorumError('timeout', 'the deadline passed')),
};

test.each([
  ['refused', 'not-applied'],
  ['applied', 'unknown'],
  ['unanswered', 'unknown'],
] as const)('a refused write beside one that is %s has the outcome %s', async (other, outcome) => {
  const all = allWrites('nodes', [writes.refused(), writes[other]()]);
  await expect(all).rejects.toMatchObject({ code: 'forbidden', outcome });
});
