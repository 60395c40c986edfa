/**
 * The policy for contended keys, which `client.transaction()` and the Redis gateway share. Stateless.
 *
 * 1. A reader retries, because that delays nobody. Only after every fourth conflict in a row does it hold back the
 *    writers.
 * 2. A writer queues if its rivals use the same queue, because that is cheaper than a reservation.
 * 3. Any other writer reserves its keys, so that its next attempt commits.
 */
import { TRIES_BEFORE_PIN } from './snapshot-read.ts';

/** The outcome of an attempt whose keys have changed. */
export interface LostAttempt {
  /** The number of lost attempts in a row that only read, this one included; 0 if this one tried to write. */
  readonly readOnlyStreak: number;
  /** Whether time and attempts remain. */
  readonly mayRepeat: boolean;
  /** Whether the likely rivals use a queue that the transaction has not tried yet. */
  readonly canQueue: boolean;
}

export type NextAction = 'retry' | 'queue' | 'reserve' | 'fail';

export function nextAction({ readOnlyStreak, mayRepeat, canQueue }: LostAttempt): NextAction {
  if (!mayRepeat) return 'fail';
  if (readOnlyStreak > 0) return readOnlyStreak % TRIES_BEFORE_PIN === 0 ? 'reserve' : 'retry';
  return canQueue ? 'queue' : 'reserve';
}
