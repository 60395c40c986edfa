import { expect, it } from 'vitest';
import { PutLoad } from '../../../src/core/replication/put-load.ts';
import { execute } from '../state/coordination/rig.ts';
import { put, text } from '../values.ts';

const history = {
  hasExclusions: true,
  excludes: (key: Uint8Array, start: number, end: number) => text(key.subarray(start, end)) === 'cache',
};

it.each([
  ['one writer at any rate', 'k', 1, 0.1, false],
  ['a moderate load', 'k', 16, 20, false],
  ['a heavy load on an excluded prefix', 'cache', 16, 1, false],
  ['a heavy load', 'k', 16, 1, true],
])('judges %s', (_, key, pending, intervalMs, isBusy) => {
  const load = new PutLoad({ pendingRequests: () => pending, history: () => history, storage: {} });
  const queued = [{ command: execute([put(key, 'v')]) }];
  const verdicts = Array.from({ length: 3000 }, (_, count) => load.isBusyWith(queued, 12, count * intervalMs));
  expect([verdicts[900], verdicts.at(-1), load.isBusyWith(queued, 12, 3000 * intervalMs + 250)]).toEqual([
    false,
    isBusy,
    false,
  ]);
});

it('gives each of many partitions the share that it would have among 12', () => {
  const load = new PutLoad({ pendingRequests: () => 16, history: () => history, storage: {} });
  const queued = [{ command: execute([put('k', 'v')]) }];
  expect(Array.from({ length: 3000 }, (_, count) => load.isBusyWith(queued, 64, count * 20))).not.toContain(true);
});

it('allows a bulk write again after a long pause, and only a short burst after a brief one', () => {
  const load = new PutLoad({ pendingRequests: () => 16, history: () => history, storage: {} });
  const queued = [{ command: execute([put('k', 'v')]) }];
  const allowedAt = (nowMs) =>
    Array.from({ length: 3000 }, () => load.isBusyWith(queued, 12, nowMs)).filter((isBusy) => !isBusy).length;
  expect(allowedAt(0)).toBeGreaterThan(1000);
  expect(allowedAt(20_000)).toBeLessThan(100);
  expect(allowedAt(700_000)).toBeGreaterThan(1000);
});
