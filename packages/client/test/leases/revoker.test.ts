import type { ErrorCode } from '@kvorum/common';
import { drawLeaseId, KvorumError } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { layoutOf } from '../cluster/scripted-cluster.ts';
import { Revoker } from '../../src/core/leases/revoker.ts';
import type { RequestCore } from '../../src/core/procedures/requests.ts';
import { Requests } from '../../src/core/procedures/requests.ts';

/** Counts the attempts in 20 s to revoke a lease, all of which fail with `code`. Each pause is half its ceiling. */
function attemptsWith(code: ErrorCode): number {
  const clock = new ManualClock();
  const random = { nextUint32: () => 0 };
  const layout = layoutOf(1, [1], [[1], [1]]);
  let attempts = 0;
  const core: Pick<RequestCore, 'whenReady' | 'submit'> = {
    whenReady: (_timeoutMs, done) => {
      done(layout);
      return () => undefined;
    },
    submit: (operation, _timeoutMs, done) => {
      attempts += 1;
      done(new KvorumError(code, 'refused'), 1);
      return { operation, group: 1, weight: 0, done: undefined, task: undefined, sequence: 0 };
    },
  };
  const revoker = new Revoker(new Requests({ clock, random }, core as RequestCore));
  revoker.discard({ id: drawLeaseId({ nextUint32: () => 1 }, 1), groups: new Set() });
  for (let step = 0; step < 4000; step += 1) clock.advance(5);
  return attempts;
}

it('backs off a release that is refused as unauthenticated', () => {
  // In 20 s with the shortest pauses: 125, 250 and 500 ms, and then 1 s each.
  expect(attemptsWith('unauthenticated')).toBe(23);
});

it('retries a release often during an outage, and not after a permanent refusal', () => {
  expect(attemptsWith('busy')).toBeGreaterThan(100);
  expect(attemptsWith('forbidden')).toBe(1);
});
