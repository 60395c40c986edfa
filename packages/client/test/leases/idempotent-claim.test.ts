/** The outcome of a claim with an idempotency key, against a core whose replies the test chooses. */
import type { Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { expect, it } from 'vitest';
import { claimIdempotently } from '../../src/core/leases/idempotent-protocol.ts';
import type { ClaimContext } from '../../src/core/leases/lock-protocol.ts';
import type { Action } from '../../src/core/steps/steps.ts';
import { perform, run } from '../../src/core/steps/steps.ts';

const groups = [0, 1].map((id) => ({ id, members: [1], protocol: 'sequence-paxos' }));
const layout: Layout = { clusterId: 'c', epoch: 1, routing: 'tag', nodes: [], groups };
const digest = new Uint8Array(16);
const idempotency = { key: digest, fingerprint: digest };
const spec = { name: digest, ttlMs: 1000, permits: 1, value: digest, waits: true, idempotency };

const lost = new KvorumError('outcome-unknown', 'the session expired');
const queued = { type: 'claim', token: 7 };
const random = { nextUint32: () => 1 };
const paused = undefined;
const cancelled = new KvorumError('cancelled', 'the caller left');
const late = new KvorumError('timeout', 'the deadline passed');

it.each([
  ['unknown', [lost, paused, cancelled]],
  ['unknown', [lost, cancelled]],
  ['unknown', [late]],
  ['not-applied', [queued, late]],
  ['not-applied', [lost, paused, queued, cancelled]],
])('an interrupted idempotent claim has the outcome %s (%#)', (outcome, replies) => {
  const script = [layout, ...replies];
  const next: Action<unknown> = (_timeoutMs, done) => {
    done(script.shift());
    return () => undefined;
  };
  const context = {
    requests: { layout: () => perform(next), pause: () => perform(next), send: () => next, groupOf: () => 1, random },
    draft: { record: () => undefined, abandon: () => undefined },
  } as unknown as ClaimContext;
  let ended: unknown;
  run(
    claimIdempotently(context, spec),
    () => 0,
    Infinity,
    (result) => (ended = result),
  );
  expect([ended, script]).toEqual([expect.objectContaining({ outcome }), []]);
});
