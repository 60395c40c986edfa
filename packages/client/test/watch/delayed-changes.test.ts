import { expect, it } from 'vitest';
import { DelayedChanges } from '../../src/core/watch/delayed-changes.ts';

it("bounds what a client's watchers hold together", () => {
  const budget = { bytesLeft: 15_000 };
  const [one, other] = [new DelayedChanges(budget), new DelayedChanges(budget)];
  const changes = [1, 2].map((revision) => ({
    type: 'put',
    revision,
    key: new Uint8Array(1),
    value: new Uint8Array(5000),
  }));
  const part = { from: 0, to: 2, changes, largeCommits: [{ first: 1, last: 3 }] };
  // Above the budget, a watcher holds only the newest revision.
  expect([one, other].map((held) => held.pass(1, part).changes.length)).toEqual([0, 1]);
  one.clear();
  other.clear();
  expect(budget.bytesLeft).toBe(15_000);
});
