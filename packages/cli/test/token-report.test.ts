import { expect, it } from 'vitest';
import { tokenCounts } from '../src/access/token-report.ts';

it('counts one token or revocation in the singular', () => {
  expect(tokenCounts({ status: 'saved', tokens: 1, revocations: 0 })).toBe(', 1 token, 0 revocations');
  expect(tokenCounts({ status: 'saved', tokens: 2, revocations: 1 })).toBe(', 2 tokens, 1 revocation');
});
