/** What a leader does with a put after its surveys have found the first count of a quota unfinished. */
import { encodeCommands, encodeUtf8 } from '@kvorum/common';
import { noUse } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { QuotaGuard } from '../../../../src/core/features/quotas/quota-guard.ts';

/** The leader of the only group, under a quota of 100 keys. `group` scripts the answer to each survey. */
function countingLeader() {
  const group = { answers: true, isCounted: false, keys: 50 };
  const layout = { quotas: [{ prefix: 'q/', keysMax: 100 }], groups: [{ id: 0 }, { id: 1 }] };
  const deferred = [];
  const outcomes = [];
  let nowMs = 0;
  const replica = {
    serves: true,
    term: { number: 1 },
    hasState: true,
    applied: { coordination: { keys: { without: () => new Map() } }, isRepeat: () => false },
    submit: ({ type }, waiter) => waiter.reply({ type }),
  };
  const guard = new QuotaGuard({
    clock: { monotonicMs: () => nowMs, defer: (callback) => deferred.push(callback) },
    replicas: new Map([[1, replica]]),
    stateStorage: {},
    layout: () => layout,
    sendToLeader(_, waiter) {
      const stored = { keys: group.keys, bytes: 0 };
      const uses = [{ prefix: 'q/', isCounted: group.isCounted, stored, pending: noUse() }];
      if (group.answers) waiter.reply({ type: 'quota-use', uses, served: { ballot: 1 } });
    },
  });
  const settle = () => {
    while (deferred.length > 0) deferred.shift()();
  };
  const runRounds = (rounds) => {
    for (let round = 0; round < rounds; round += 1) {
      guard.onHeartbeatRound();
      settle();
      nowMs += 100;
    }
  };
  const put = () => {
    const command = { type: 'put', key: encodeUtf8('q/new'), value: encodeUtf8('1') };
    const commands = encodeCommands([{ sequence: 1, command }]);
    const request = { type: 'execute', group: 1, session: 1, commands };
    guard.take(replica, request, { reply: ({ code }) => outcomes.push(code) }, () => outcomes.push('proposed'));
    settle();
  };
  runRounds(12);
  return { group, outcomes, put, runRounds };
}

it('refuses a put if the count has ended above the limit since the last survey', () => {
  const { group, outcomes, put } = countingLeader();
  group.isCounted = true;
  group.keys = 200;
  put();
  expect(outcomes).toEqual(['too-large']);
});

it('proposes a put that fits the keys counted so far', () => {
  const { outcomes, put } = countingLeader();
  put();
  expect(outcomes).toEqual(['proposed']);
});

it('proposes a put after five heartbeat rounds if its survey has not ended', () => {
  const { group, outcomes, put, runRounds } = countingLeader();
  group.answers = false;
  put();
  runRounds(4);
  expect(outcomes).toEqual([]);
  runRounds(1);
  expect(outcomes).toEqual(['proposed']);
});
