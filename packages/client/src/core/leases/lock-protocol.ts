/**
 * The procedures on a lock. Stateless.
 *
 * Invariants:
 * 1. A claim is returned only while it holds the lock and its lease is held.
 * 2. A waiter follows the changes of its own claim, so a handover takes one commit and one pushed change. It reads the
 *    lock's state only if changes were lost, its stream is stale or its lease has lapsed.
 * 3. A waiter keeps its place for as long as its claim exists, and otherwise joins the end of the queue.
 * 4. A client does not read a holder that it has released itself, even if the release is still being retried.
 * 5. A claim is in the group of its lock's name. After a split, that need not be the home of its lease.
 */
import type { Change, Idempotency, LeaseId, LockCommand, LockStateAnswer, Version } from '@kvorum/common';
import { drawLeaseId, groupOfKey, homeOfLease, KvorumError } from '@kvorum/common';
import type { ClaimWaits } from './claim-waits.ts';
import type { Draft } from './draft.ts';
import type { Keeper } from './keeper.ts';
import type { KeptLease } from './kept-lease.ts';
import { leaseExpired } from './lease-protocol.ts';
import type { ReplyOf, Requests } from '../procedures/requests.ts';
import type { RetryPolicy } from '../steps/retry.ts';
import { AGAIN, retry } from '../steps/retry.ts';
import type { Revoker } from './revoker.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { perform } from '../steps/steps.ts';

/** @internal */
export interface ClaimSpec {
  readonly name: Uint8Array;
  readonly ttlMs: number;
  readonly permits: number;
  readonly value: Uint8Array;
  /** If false, the result is undefined unless a permit is free. */
  readonly waits: boolean;
  readonly label?: string | undefined;
  readonly idempotency?: Idempotency | undefined;
}

/** @internal */
export interface HeldClaim {
  readonly token: Version;
  readonly lease: KeptLease;
}

/** @internal */
export type Holder = LockStateAnswer['holders'][number];

export interface ClaimContext {
  readonly requests: Requests;
  readonly keeper: Keeper;
  readonly claimWaits: ClaimWaits;
  readonly draft: Draft;
}

const PAUSES = { pauseMsMin: 25, pauseMsMax: 100 };
/**
 * A procedure that waits without a limit starts over after these errors. The core retries the other transient ones
 * itself.
 */
const TRANSIENT_CODES: ReadonlySet<KvorumError['code']> = new Set(['lease-expired', 'busy', 'outcome-unknown']);
export const LOCK_RETRIES = { ...PAUSES, mayRetry: ({ code }) => TRANSIENT_CODES.has(code) } satisfies RetryPolicy;
/** A claim with less than this share of its TTL left is renewed before it is returned. */
const HELD_SHARE_MIN = 1 / 3;

export function readLock(requests: Requests, name: Uint8Array, token = 0): Steps<ReplyOf<'lock-state'>> {
  return perform(requests.send({ type: 'lock-state', key: name, token }, 'lock-state'));
}

/** Reads the state of a lock by rule 4. */
export function readHolders(requests: Requests, revoker: Revoker, name: Uint8Array): Steps<ReplyOf<'lock-state'>> {
  return retry(requests, PAUSES, function* () {
    const state = yield* readLock(requests, name);
    return state.holders.some(({ token }) => revoker.isReleasing(name, token)) ? AGAIN : state;
  });
}

export function claimCommand(spec: ClaimSpec, lease: LeaseId): LockCommand {
  const { name: key, ttlMs, permits, value, waits, label } = spec;
  return { type: 'lock', key, lease, ttlMs, permits, value, waits, label };
}

/** A claim that does not wait starts over only if it needs a new lease. */
export function retriesOf({ waits }: ClaimSpec): typeof LOCK_RETRIES {
  return waits ? LOCK_RETRIES : { ...PAUSES, mayRetry: ({ code }) => code === 'lease-expired' };
}

/** Draws the id of a new claim's lease. If a split moves the lock first, its new group refuses with `lease-expired`. */
export function* drawClaimLease(requests: Requests, name: Uint8Array): Steps<LeaseId> {
  return drawLeaseId(requests.random, groupOfKey(yield* requests.layout(), name));
}

export function* claimLock(context: ClaimContext, spec: ClaimSpec): Steps<HeldClaim | undefined> {
  const { requests, draft } = context;
  const policy = retriesOf(spec);
  return yield* retry(requests, policy, function* () {
    try {
      return yield* claimOnce(context, spec, yield* drawClaimLease(requests, spec.name));
    } catch (error) {
      // The old claim is revoked before the new one is sent, so the new one does not wait behind it.
      if (error instanceof KvorumError && policy.mayRetry(error)) draft.withdraw(() => undefined);
      throw error;
    }
  });
}

/** Reports the first holder now and after each change, until the run is stopped. */
export function* observeLock(
  requests: Requests,
  revoker: Revoker,
  name: Uint8Array,
  onHolder: (holder: Holder | undefined) => void,
): Steps<never> {
  let reported: Version | undefined;
  const report = ([first]: readonly Holder[]): void => {
    if (reported === (first?.token ?? 0)) return;
    reported = first?.token ?? 0;
    onHolder(first);
  };
  return yield* retry<never>(requests, LOCK_RETRIES, function* () {
    for (;;) {
      const state = yield* readHolders(requests, revoker, name);
      let { holders } = state;
      report(holders);
      const consume = (changes: readonly Change[]): boolean => {
        holders = changes.reduce(holdersAfter, holders);
        report(holders);
        return false;
      };
      const start = { group: requests.groupOf(name), from: state.served.revision };
      yield* perform(requests.follow({ type: 'lock', name, token: undefined }, start, consume));
    }
  });
}

/** Throws `lease-expired` if the claim ends before it holds the lock. */
function* claimOnce(context: ClaimContext, spec: ClaimSpec, id: LeaseId): Steps<HeldClaim | undefined> {
  const { requests, keeper, claimWaits, draft } = context;
  const { name, ttlMs } = spec;
  const sentMs = requests.nowMs();
  const command = requests.send(claimCommand(spec, id), 'claim');
  const { token, isHeld } = yield* draft.create(id, command);
  if (token === 0) return undefined;
  let claim: LockStateAnswer['claim'] = isHeld ? 'held' : 'waiting';
  let from = token;
  while (claim !== 'gone') {
    // A lease that has lapsed here may still exist, because an outage does not count against it.
    const lease = keeper.find(id) ?? (yield* keeper.hold(id, ttlMs, sentMs, 'owned'));
    if (claim === 'held') {
      // Renewals are late, as after an outage, and the holder would lose the lock as soon as it has it.
      if (lease.heldUntilMs - requests.nowMs() < ttlMs * HELD_SHARE_MIN) yield* keeper.renew(id);
      if (!lease.isHeld) continue;
      lease.claim = { name, token };
      const isAtHome = requests.groupOf(name) === homeOfLease(id);
      // The revisions of a child mean nothing to the home.
      return { token, lease: keeper.watch(lease, token, isAtHome ? from : token) };
    }
    const next = claimWaits.next({ name, group: requests.groupOf(name), token, from });
    const change: Change | undefined = yield* perform(whileHeld(lease, next));
    if (change !== undefined) {
      claim = change.type === 'granted' ? 'held' : 'gone';
      from = change.revision;
      continue;
    }
    const state = yield* readLock(requests, name, token);
    claim = state.claim;
    from = state.served.revision;
  }
  throw leaseExpired(id);
}

/** Ends the action with the result undefined when the lease ends. The action must not complete before it returns. */
function whileHeld<Result>(lease: KeptLease, action: Action<Result | undefined>): Action<Result | undefined> {
  return (timeoutMs, done) => {
    let endReason: KvorumError | undefined;
    const stop = action(timeoutMs, (outcome) => {
      stopListening();
      done(outcome === endReason ? undefined : outcome);
    });
    const stopListening = lease.onEnd((reason) => {
      endReason = reason;
      stop(reason);
    });
    return stop;
  };
}

function holdersAfter(holders: readonly Holder[], change: Change): readonly Holder[] {
  if (change.type === 'granted') return [...holders, change];
  return change.type === 'released' ? holders.filter(({ token }) => token !== change.token) : holders;
}
