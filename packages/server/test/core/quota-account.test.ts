import { noUse } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { QuotaAccount } from '../../src/core/quotas/quota-account.ts';

it('admits the decision of a transaction only by a survey that began after it arrived', () => {
  const account = new QuotaAccount({ prefix: 'q/', keysMax: 100 });
  const use = { prefix: 'q/', isCounted: true, stored: noUse(), pending: noUse() };
  const [ballots, answers] = [new Map([[1, 1]]), new Map([[1, new Map([['q/', use]])]])];
  account.onSurveyEnd({ startMs: 10, isExact: true, partitions: 1, ballots, answers, flushed: new Set([1]) }, 11);
  const verdicts = [5, 20].map((arrivedMs) => account.judge(1, 1, { keys: 90, bytes: 0 }, arrivedMs, noUse()));
  expect(verdicts).toEqual(['admit', 'wait']);
});

/** An exact survey in which only group 1 answers. */
function surveyOf({ startMs, keys, isCounted, partitions = 1 }) {
  const use = { prefix: 'q/', isCounted, stored: { keys, bytes: 0 }, pending: noUse() };
  const answers = new Map([[1, new Map([['q/', use]])]]);
  return { startMs, isExact: true, partitions, ballots: new Map([[1, 1]]), answers, flushed: new Set([1]) };
}

const ONE_KEY = { keys: 1, bytes: 0 };

it('admits no later write by a survey that found the first count unfinished', () => {
  const account = new QuotaAccount({ prefix: 'q/', keysMax: 100 });
  account.onSurveyEnd(surveyOf({ startMs: 0, keys: 0, isCounted: false }), 1);
  account.onSurveyEnd(surveyOf({ startMs: 1300, keys: 50, isCounted: false }), 1301);
  expect(account.judge(1, 1, ONE_KEY, 1200)).toBe('admit');
  expect(account.judge(1, 1, ONE_KEY, 1400)).toBe('wait');

  account.onSurveyEnd(surveyOf({ startMs: 1400, keys: 200, isCounted: true }), 1401);
  expect(account.judge(1, 1, ONE_KEY, 1400)).toMatchObject({ code: 'too-large' });
});

it('lets no write wait for another survey while a group does not answer', () => {
  const account = new QuotaAccount({ prefix: 'q/', keysMax: 100 });
  account.onSurveyEnd(surveyOf({ startMs: 0, keys: 10, isCounted: false, partitions: 2 }), 2000);
  expect(account.judge(1, 1, ONE_KEY, 2100)).toBe('admit');
});
