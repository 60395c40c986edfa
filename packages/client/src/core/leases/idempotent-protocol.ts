/**
 * The procedures that grant a lease or acquire a lock for an idempotency key. Stateless. Requests with one key may run
 * at several clients at once, and all of them get the lease of the first that succeeds.
 *
 * Invariants: a lease that the group may have stored for the key is never revoked, because another request may have
 * returned it; a returned lease is not renewed, and that of a repeated request may have ended.
 */
import type { GroupId, Idempotency } from '@kvorum/common';
import { drawLeaseId, homeOfLease, KvorumError, NO_KEY, withIdempotency } from '@kvorum/common';
import { addressOf, dataGroups } from '@kvorum/common/internal';
import type { KeptLease } from './kept-lease.ts';
import type { ClaimContext, ClaimSpec, HeldClaim } from './lock-protocol.ts';
import { claimCommand, drawClaimLease, readLock, retriesOf } from './lock-protocol.ts';
import type { ReplyOf } from '../procedures/requests.ts';
import { underOneLayout } from '../procedures/under-one-layout.ts';
import { retry } from '../steps/retry.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { perform } from '../steps/steps.ts';

/**
 * A waiter repeats its command this often. That renews its claim, and tells it if another request with its key has the
 * lock.
 */
const REPEAT_MS_MAX = 1000;
const REPEATS_PER_TTL_MIN = 3;

export function* grantIdempotently(
  { requests, keeper }: Pick<ClaimContext, 'requests' | 'keeper'>,
  ttlMs: number,
  idempotency: Idempotency,
): Steps<KeptLease> {
  const { lease } = yield* underOneLayout(requests, (layout) => {
    const groups = dataGroups(layout);
    // The home derives from the idempotency key, so every retry reaches the stored grant. After a split, the key gives
    // an heir of its former group, and all heirs have that group's results.
    const home = groups[idempotency.key.reduce((rest, byte) => (rest * 256 + byte) % groups.length, 0)] as GroupId;
    const id = drawLeaseId(requests.random, home);
    const grant = { type: 'lease-grant', key: NO_KEY, lease: id, ttlMs, remainingMs: ttlMs } as const;
    return perform(requests.send(withIdempotency(grant, idempotency), 'lease', addressOf(layout, home)));
  });
  return yield* keeper.hold(lease, ttlMs, requests.nowMs(), 'tracked');
}

/**
 * The group stores the result of the first command that finds its claim holding the lock. The outcome of an error is
 * `unknown` if that may have happened, and otherwise the claim is withdrawn.
 */
export function* claimIdempotently(context: ClaimContext, spec: ClaimSpec): Steps<HeldClaim | undefined> {
  const { requests, keeper, draft } = context;
  const { name, ttlMs, idempotency } = spec;
  const repeatMs = Math.min(REPEAT_MS_MAX, ttlMs / REPEATS_PER_TTL_MIN);
  let id = yield* drawClaimLease(requests, name);
  let mayBeStored = false;
  const send: Action<ReplyOf<'claim' | 'acquired'>> = (timeoutMs, done) =>
    requests.send(withIdempotency(claimCommand(spec, id), idempotency), ['claim', 'acquired'])(timeoutMs, (outcome) => {
      if (outcome instanceof KvorumError && outcome.outcome === 'unknown') {
        mayBeStored = true;
        draft.abandon();
      }
      done(outcome);
    });
  /** The command renews only the sublease that has the claim, which a split may have moved away from the home. */
  function* renewHome(): Steps<void> {
    if (requests.groupOf(name) !== homeOfLease(id)) yield* keeper.renew(id);
  }
  function* waitInQueue(): Steps<ReplyOf<'acquired'> | undefined> {
    for (;;) {
      const reply = yield* perform(send);
      if (reply.type === 'acquired') return reply;
      if (reply.token === 0) return undefined;
      mayBeStored = false;
      draft.record(id);
      yield* renewHome();
      const { claim, served } = yield* readLock(requests, name, reply.token);
      if (claim !== 'waiting') continue;
      const target = { type: 'lock', name, token: reply.token } as const;
      const start = { group: requests.groupOf(name), from: served.revision };
      yield* perform(requests.follow(target, start, () => true, repeatMs));
    }
  }
  function* attempt(): Steps<ReplyOf<'acquired'> | undefined> {
    try {
      return yield* waitInQueue();
    } catch (error) {
      if (error instanceof KvorumError && error.code === 'lease-expired') {
        draft.withdraw(() => undefined);
        id = yield* drawClaimLease(requests, name);
      }
      throw error;
    }
  }
  try {
    const acquired = yield* retry(requests, retriesOf(spec), attempt);
    if (acquired === undefined) return undefined;
    mayBeStored = true;
    if (acquired.lease === id) {
      draft.abandon();
      yield* renewHome();
    } else draft.withdraw(() => undefined);
    return { token: acquired.token, lease: yield* keeper.hold(acquired.lease, ttlMs, requests.nowMs(), 'tracked') };
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    const { code, message, symptom } = cause;
    throw new KvorumError(code, message, { cause, outcome: mayBeStored ? 'unknown' : 'not-applied', symptom });
  }
}
