/**
 * The procedures that grant a lease or acquire a lock for an idempotency key. Stateless. Requests with one key may run at several
 * clients at once, and all of them get the lease of the first that succeeds.
 *
 * Invariants: a lease that the group may have stored for the key is never revoked, because another request may have returned it; a
 * returned lease is not renewed, and that of a repeated request may have ended.
 */
import type { GroupId, Idempotency, Version } from '@kvorum/common';
import { drawLeaseId, groupOfKey, KvorumError, NO_KEY, withIdempotency } from '@kvorum/common';
import type { KeptLease } from './kept-lease.ts';
import { dataGroupsOf } from './lease-protocol.ts';
import type { ClaimContext, ClaimSpec, HeldClaim } from './lock-protocol.ts';
import { claimCommand, isPassing, readLock, RETRY_PAUSE_MS } from './lock-protocol.ts';
import type { ReplyOf, Requests } from './requests.ts';
import type { Action, Steps } from './steps.ts';
import { perform } from './steps.ts';

/** A waiter repeats its command this often. That renews its claim, and tells it if another request with its key has the lock. */
const REPEAT_MS_MAX = 1000;
const REPEATS_PER_TTL_MIN = 3;

export function* grantIdempotently(
  { requests, random, keeper }: Pick<ClaimContext, 'requests' | 'random' | 'keeper'>,
  ttlMs: number,
  idempotency: Idempotency,
): Steps<KeptLease> {
  const groups = dataGroupsOf(yield* requests.layout());
  const home = groups[idempotency.key.reduce((rest, byte) => (rest * 256 + byte) % groups.length, 0)] as GroupId;
  const grant = {
    type: 'lease-grant',
    key: NO_KEY,
    lease: drawLeaseId(random, home),
    ttlMs,
    remainingMs: ttlMs,
  } as const;
  const { lease } = yield* perform(requests.send(withIdempotency(grant, idempotency), 'lease', home));
  return yield* keeper.hold(lease, ttlMs, requests.nowMs(), 'tracked');
}

/**
 * The group stores the result of the first command that finds its claim holding the lock. The outcome of an error is `unknown` if that
 * may have happened, and otherwise the claim is withdrawn.
 */
export function* claimIdempotently(context: ClaimContext, spec: ClaimSpec): Steps<HeldClaim | undefined> {
  const { requests, random, keeper, draft } = context;
  const { name, ttlMs, waits, idempotency } = spec;
  const layout = yield* requests.layout();
  const group = groupOfKey(layout, name);
  const id = drawLeaseId(random, group);
  const command = withIdempotency(claimCommand(layout, spec, id), idempotency);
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
  try {
    for (;;) {
      try {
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
        yield* awaitChange(requests, { name, group, token: reply.token }, repeatMs);
      } catch (error) {
        if (!waits || !isPassing(error)) throw error;
        yield* requests.pause(RETRY_PAUSE_MS);
      }
    }
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    throw new KvorumError(cause.code, cause.message, { cause, outcome: mayBeStored ? 'unknown' : 'not-applied' });
  }
}

/** Returns when the claim no longer waits, and after `waitMs` at the latest. */
function* awaitChange(
  requests: Requests,
  { name, group, token }: { readonly name: Uint8Array; readonly group: GroupId; readonly token: Version },
  waitMs: number,
): Steps<void> {
  const { claim, served } = yield* readLock(requests, name, token);
  if (claim !== 'waiting') return;
  const change = requests.follow({ type: 'lock', name, token }, { group, from: served.revision }, () => true);
  yield* perform<boolean>((timeoutMs, done) =>
    change(Math.min(timeoutMs, waitMs), (outcome) => {
      const hasWaited = outcome instanceof KvorumError && outcome.code === 'timeout' && waitMs < timeoutMs;
      done(hasWaited ? false : outcome);
    }),
  );
}
