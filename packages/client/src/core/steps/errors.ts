/** The errors that procedures share. */
import type { Outcome } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';

export function clientClosed(): KvorumError {
  return new KvorumError('closed', 'the client is closed');
}

export function deadlinePassed(): KvorumError {
  return new KvorumError('timeout', 'the deadline passed', { symptom: 'deadline' });
}

/** Returns the error for a deadline that passed before anything was written. */
export function deadlineMissed(when: string): KvorumError {
  return new KvorumError('unavailable', `the deadline passed ${when}`, { symptom: 'deadline' });
}

export function withOutcome({ code, message, cause, reason, symptom }: KvorumError, outcome: Outcome): KvorumError {
  return new KvorumError(code, message, { cause, outcome, reason, symptom });
}

/**
 * For the failure of a step that writes none of the caller's keys, so that the caller's write certainly had no effect.
 */
export function throwAsNotApplied(error: unknown): never {
  if (!(error instanceof KvorumError) || error.outcome === 'not-applied') throw error;
  const code = error.code === 'timeout' || error.code === 'outcome-unknown' ? 'unavailable' : error.code;
  const { message, cause, reason, symptom } = error;
  throw new KvorumError(code, message, { cause, outcome: 'not-applied', reason, symptom });
}
