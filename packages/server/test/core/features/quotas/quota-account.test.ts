import { noUse } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { QuotaAccount } from '../../../../src/core/features/quotas/quota-account.ts';

it('admits the decision of a transaction only by a survey that began after it arrived', () => {
  const account = new QuotaAccount({ prefix: 'q/', keysMax: 100 });
  const use = { prefix: 'q/', isCounted: true, stored: noUse(), pending: noUse() };
  const [ballots, answers] = [new Map([[1, 1]]), new Map([[1, new Map([['q/', use]])]])];
  account.onSurveyEnd(
    { startMs: 10, isExact: true, partitions: 1, splits: 0, ballots, answers, flushed: new Set([1]) },
    11,
  );
  const verdicts = [5, 20].map((arrivedMs) => account.judge(1, 1, { keys: 90, bytes: 0 }, arrivedMs, noUse()));
  expect(verdicts).toEqual(['admit', 'wait']);
});

/** Ends an exact survey that finds so many keys in the only group. */
function survey(account: QuotaAccount, keys: number): void {
  const use = { prefix: 'q/', isCounted: true, stored: { keys, bytes: 0 }, pending: noUse() };
  const [ballots, answers] = [new Map([[1, 1]]), new Map([[1, new Map([['q/', use]])]])];
  account.onSurveyStart();
  account.onSurveyEnd(
    { startMs: 10, isExact: true, partitions: 1, splits: 0, ballots, answers, flushed: new Set([1]) },
    11,
  );
}

/** The most keys that one write may add. */
function roomIn(account: QuotaAccount, usesSlack: boolean): number {
  let keys = 0;
  while (account.judge(1, 1, { keys: keys + 1, bytes: 0 }, 10, undefined, usesSlack) === 'admit') keys += 1;
  return keys;
}

it.each([
  [100, 5000],
  [200_000, 10_000],
])('gives half of the slack of %i keys to the writes that ask for it, and half to the allowances', (keysMax, half) => {
  const account = new QuotaAccount({ prefix: 'q/', keysMax });
  survey(account, keysMax);
  expect([roomIn(account, false), roomIn(account, true)]).toEqual([0, half]);
  survey(account, 0);
  account.charge(1, { keys: half, bytes: 0 });
  expect(account.judge(1, 1, { keys: 1, bytes: 0 }, 10, undefined, true)).toBe('wait');
});

it('begins the slack at the lowest use since a limit was set below it, unless the node has started since', () => {
  const [running, started] = [100_000, 100].map((keysMax) => new QuotaAccount({ prefix: 'q/', keysMax }));
  running.setQuota({ prefix: 'q/', keysMax: 100 });
  const rooms = [50_000, 52_000, 30_000, 35_000].map((keys) => {
    survey(running, keys);
    return roomIn(running, true);
  });
  expect(rooms).toEqual([5000, 3000, 5000, 0]);
  survey(started, 50_000);
  expect(roomIn(started, true)).toBe(0);
});

it('assumes the use from before a split until every group has counted its keys again', () => {
  const account = new QuotaAccount({ prefix: 'q/', keysMax: 100 });
  const recount = (nowMs: number, isCounted: boolean, keys: number[]): void => {
    const useOf = (at: number) => ({
      prefix: 'q/',
      isCounted: isCounted || at === 0,
      stored: { keys: keys[at], bytes: 0 },
      pending: noUse(),
    });
    const answers = new Map([1, 2].map((group, at) => [group, new Map([['q/', useOf(at)]])]));
    const [ballots, flushed] = [new Map([[1, 1]]), new Set([1, 2])];
    account.onSurveyStart();
    account.onSurveyEnd({ startMs: 10, isExact: true, partitions: 2, splits: 1, ballots, answers, flushed }, nowMs);
  };
  survey(account, 90);
  recount(5000, false, [40, 5]);
  expect([roomIn(account, false), account.status.keys]).toEqual([10, 90]);
  recount(6000, true, [40, 30]);
  expect([roomIn(account, false), account.status.keys]).toEqual([30, 70]);
});
