import { KvorumError } from '@kvorum/common';
import { expect, it } from 'vitest';
import type { RetryPolicy } from '../../src/core/steps/retry.ts';
import { AGAIN, retry } from '../../src/core/steps/retry.ts';
import { perform, run } from '../../src/core/steps/steps.ts';

const busy = new KvorumError('busy', '');

/** Each attempt ends with the next of `endings`. The random numbers are 0, so each pause is half its ceiling. */
function retried(mayRetry: NonNullable<RetryPolicy['mayRetry']>, ...endings: unknown[]) {
  const pauses: number[] = [];
  const answer = <Result>(outcome: Result) =>
    perform<Result>((_timeoutMs, done) => {
      done(outcome);
      return () => undefined;
    });
  const host = { random: { nextUint32: () => 0 }, pause: (delayMs: number) => answer(void pauses.push(delayMs)) };
  const steps = retry(host, { pauseMsMin: 10, pauseMsMax: 60, mayRetry }, (number) => answer(endings[number - 1]));
  let outcome: unknown;
  run(
    steps,
    () => 0,
    Infinity,
    (ended) => (outcome = ended),
  );
  return { outcome, pauses };
}

it('doubles the pause up to its limit, after failures and polls alike', () => {
  expect(retried(() => true, busy, AGAIN, busy, busy, 'done')).toEqual({ outcome: 'done', pauses: [10, 20, 30, 30] });
});

it('throws the error that the policy does not retry, without a pause', () => {
  expect(retried((_, attempt) => attempt < 2, busy, busy, 'done')).toEqual({ outcome: busy, pauses: [10] });
});

it('never retries a cancellation', () => {
  const cancelled = new KvorumError('cancelled', '');
  expect(retried(() => true, cancelled, 'done')).toEqual({ outcome: cancelled, pauses: [] });
});
