import { takeViolations } from '@kvorum/test-support/violations';
import { expect, it } from 'vitest';
import { checkInvariant, InvariantViolation, withStrictMode } from '../src/invariants.ts';

function violateAndCatch(): void {
  expect(() => checkInvariant(false, 'all is well')).toThrow(new InvariantViolation('all is well'));
}

it('records a violation that was caught, so that the test fails', () => {
  checkInvariant(true, 'all is well');
  expect(takeViolations()).toBe('');
  violateAndCatch();
  expect(takeViolations()).toContain('InvariantViolation: all is well');
});

it('throws a violation that was caught at the end of a simulation', () => {
  expect(() => withStrictMode(true, violateAndCatch)).toThrow(new InvariantViolation('all is well'));
});
