/**
 * The procedures that grant a lease or acquire a lock for an idempotency key. Stateless. Requests with one key may run
 * at several clients at once, and all of them get the lease of the first that succeeds.
 *
 * Invariants: a lease that the group may have stored for the key is never revoked, because another request may have
 * returned it; a returned lease is not renewed, and that of a repeated request may have ended.
 */
import type { GroupId, Idempotency } from '@kvorum/common';
import { drawLeaseId, groupOfKey, KvorumError, NO_KEY, withIdempotency } from '@kvorum/common';
import { dataGroups } from '@kvorum/common/internal';
import type { KeptLease } from './kept-lease.ts';
import type { ClaimContext, ClaimSpec, HeldClaim } from './lock-protocol.ts';
import { claimCommand, LOCK_RETRIES, readLock } from './lock-protocol.ts';
import type { ReplyOf } from '../procedures/requests.ts';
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
  const groups = dataGroups(yield* requests.layout());
  // The home derives from the idempotency key, so every retry reaches the stored grant.
  const home = groups[idempotency.key.reduce((rest, byte) => (rest * 256 + byte) % groups.length, 0)] as GroupId;
  const id = drawLeaseId(requests.random, home);
  const grant = { type: 'lease-grant', key: NO_KEY, lease: id, ttlMs, remainingMs: ttlMs } as const;
  const { lease } = yield* perform(
    requests.send(withIdempotency(grant, idempotency), 'lease', { group: home, splits: 0 }),
  );
  return yield* keeper.hold(lease, ttlMs, requests.nowMs(), 'tracked');
}

/**
 * The group stores the result of the first command that finds its claim holding the lock. The outcome of an error is
 * `unknown` if that may have happened, and otherwise the claim is withdrawn.
 */
export function* claimIdempotently(context: ClaimContext, spec: ClaimSpec): Steps<HeldClaim | undefined> {
  const { requests, keeper, draft } = context;
  const { name, ttlMs, waits, idempotency } = spec;
  const layout = yield* requests.layout();
  const group = groupOfKey(layout, name);
  const id = drawLeaseId(requests.random, group);
  const command = withIdempotency(claimCommand(spec, id), idempotency);
  const repeatMs = Math.min(REPEAT_MS_MAX, ttlMs / REPEATS_PER_TTL_MIN);
  let mayBeStored = false;
  const send: Action<ReplyOf<'claim' | 'acquired'>> = (timeoutMs, done) =>
    requests.send(command, ['claim', 'acquired'])(timeoutMs, (outcome) => {
      if (outcome instanceof KvorumError && outcome.outcome === 'unknown') {
        mayBeStored = true;
        draft.abandon();
      }
      done(outcome);
    });
  function* acquire(): Steps<HeldClaim | undefined> {
    for (;;) {
      const reply = yield* perform(send);
      if (reply.type === 'acquired') {
        mayBeStored = true;
        if (reply.lease === id) draft.abandon();
        else draft.withdraw(() => undefined);
        return { token: reply.token, lease: yield* keeper.hold(reply.lease, ttlMs, requests.nowMs(), 'tracked') };
      }
      if (reply.token === 0) return undefined;
      mayBeStored = false;
      draft.record(id);
      const { claim, served } = yield* readLock(requests, name, reply.token);
      if (claim !== 'waiting') continue;
      const target = { type: 'lock', name, token: reply.token } as const;
      yield* perform(requests.follow(target, { group, from: served.revision }, () => true, repeatMs));
    }
  }
  try {
    return yield* waits ? retry(requests, LOCK_RETRIES, acquire) : acquire();
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    const { code, message, symptom } = cause;
    throw new KvorumError(code, message, { cause, outcome: mayBeStored ? 'unknown' : 'not-applied', symptom });
  }
}
