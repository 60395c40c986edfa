import { expect, it } from 'vitest';
import { StallTimeout } from '../src/sequence-paxos/stall-timeout.ts';

it('doubles once for each expiry that a late answer follows, up to a limit', () => {
  const timeout = new StallTimeout(3);
  timeout.onLateAnswer();
  const grown = Array.from({ length: 6 }, () => {
    timeout.onExpired();
    timeout.onLateAnswer();
    timeout.onLateAnswer();
    return timeout.rounds;
  });
  expect(grown).toEqual([6, 12, 24, 48, 96, 96]);
});

it('does not grow for lost messages, and shrinks to its minimum with prompt answers', () => {
  const timeout = new StallTimeout(3);
  timeout.onExpired();
  timeout.onExpired();
  expect(timeout.rounds).toBe(3);
  timeout.onLateAnswer();
  const shrunk = Array.from({ length: 4 }, () => {
    timeout.onPromptRound();
    return timeout.rounds;
  });
  expect(shrunk).toEqual([5, 4, 3, 3]);
});
