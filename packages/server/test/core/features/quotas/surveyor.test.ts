import { expect, it } from 'vitest';
import { Surveyor } from '../../../../src/core/features/quotas/surveyor.ts';

it.each([
  ['whose flushes do not end in time', [0, 1], 'wait-for-exact'],
  ['that also lacks a group', [0, 1, 2], 'blocked'],
])('refuses a write over a quota and admits one far below it after an exact survey %s', (_, ids, nearLimit) => {
  const quotas = [10, 12, 100].map((keysMax) => ({ prefix: `${keysMax}/`, keysMax }));
  const use = { isCounted: true, stored: { keys: 10, bytes: 0 }, pending: { keys: 5, bytes: 0 } };
  const answer = { type: 'quota-use', uses: quotas.map(({ prefix }) => ({ prefix, ...use })), served: { ballot: 1 } };
  let [nowMs, hasEnded] = [0, false];
  const host = {
    clock: { monotonicMs: () => nowMs, defer: () => undefined },
    replicas: new Map([[1, { serves: true, term: { number: 1 } }]]),
    layout: () => ({ quotas, groups: ids.map((id) => ({ id })) }),
    sendToLeader: ({ group, query }, waiter) => group === 2 || query.isExact || waiter.reply(answer),
  };
  const surveyor = new Surveyor(host, () => (hasEnded = true));
  for (surveyor.start(true); !hasEnded; nowMs += 100) surveyor.onHeartbeatRound();
  const verdicts = surveyor.accounts.all.map((account) => account.judge(1, 1, { keys: 1, bytes: 0 }, nowMs));
  expect(verdicts).toMatchObject([{ code: 'too-large' }, nearLimit, 'admit']);
});

it("batches clients' exact queries into one delayed flush, but flushes at once for a survey", () => {
  const timers: (() => void)[] = [];
  let [flushes, replies] = [0, 0];
  const replica = { group: 1, applied: { hasUnflushed: true }, submit: (request, waiter) => waiter.reply(request) };
  const host = {
    clock: { setTimer: (_, callback) => timers.push(callback) },
    replicas: new Map([[1, replica]]),
    flusher: { flushAll: (done) => ((flushes += 1), done()) },
  };
  const surveyor = new Surveyor(host, () => undefined);
  for (const budget of [{}, {}, {}, {}, undefined])
    surveyor.serveExact(replica, {}, { budget, reply: () => (replies += 1) });
  expect([flushes, replies]).toEqual([2, 2]);
  for (const timer of timers) timer();
  expect([flushes, replies]).toEqual([3, 5]);
});
