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
