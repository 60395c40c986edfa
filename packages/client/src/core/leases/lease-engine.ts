/**
 * The leases and locks of one client, with callbacks; it runs unchanged in production and in simulation. The procedures are in
 * lease-protocol.ts and lock-protocol.ts, renewal is in keeper.ts.
 *
 * State: the running procedures, and whether the engine is closed. Invariants: each method calls `done` once, possibly before it
 * returns; a grant or claim that fails is withdrawn; after `close` no procedure starts. A timeout may be `Infinity`.
 */
import type { GroupId, Idempotency, KeyRange, LeaseId, LeaseStatus, LockStateAnswer, Random } from '@kvorum/common';
import { drawLeaseId, homeOfLease, KvorumError, NO_KEY } from '@kvorum/common';
import type { ListedLock } from '@kvorum/common/internal';
import type { ClientPorts } from '../routes.ts';
import { ClaimWaits } from './claim-waits.ts';
import { Draft } from './draft.ts';
import { claimIdempotently, grantIdempotently } from './idempotent-protocol.ts';
import { Keeper } from './keeper.ts';
import type { KeptLease } from './kept-lease.ts';
import { dataGroupsOf, describeLease, ensurePart, listLeases, readHome } from './lease-protocol.ts';
import type { ListedLocks } from './lock-listing.ts';
import { breakClaim, describeLock, listLocks } from './lock-listing.ts';
import type { ClaimSpec, HeldClaim, Holder } from './lock-protocol.ts';
import { claimLock, observeLock, readHolders } from './lock-protocol.ts';
import type { RequestCore } from './requests.ts';
import { Requests } from './requests.ts';
import { Revoker } from './revoker.ts';
import type { Callback, Steps, Stop } from './steps.ts';

/** `close` waits at least this long for its revocations. */
const CLOSE_WAIT_MS = 1000;

/** @internal */
export class LeaseEngine {
  readonly #random: Random;
  readonly #requests: Requests;
  readonly #revoker: Revoker;
  readonly #keeper: Keeper;
  readonly #claimWaits: ClaimWaits;
  readonly #running = new Set<{ stop?: Stop }>();
  #closed: KvorumError | undefined;

  constructor({ clock, random }: Pick<ClientPorts, 'clock' | 'random'>, core: RequestCore) {
    this.#random = random;
    this.#requests = new Requests(clock, core);
    this.#revoker = new Revoker(this.#requests);
    this.#keeper = new Keeper(this.#requests, this.#revoker);
    this.#claimWaits = new ClaimWaits(this.#requests, this.#keeper);
  }

  /** Grants a lease. If `renews`, the engine renews it, and revokes it on `close`. */
  grant(ttlMs: number, renews: boolean, timeoutMs: number, done: Callback<KeptLease>): Stop {
    return this.#create((draft) => this.#grant(draft, ttlMs, renews), timeoutMs, done);
  }

  /** Grants a lease, or finds the one that was granted for this key. The engine does not renew it. */
  grantOnce(ttlMs: number, idempotency: Idempotency, timeoutMs: number, done: Callback<KeptLease>): Stop {
    const context = { requests: this.#requests, random: this.#random, keeper: this.#keeper };
    return this.#run(grantIdempotently(context, ttlMs, idempotency), timeoutMs, done);
  }

  /** Renews an existing lease now and from now on. */
  keep(id: LeaseId, timeoutMs: number, done: Callback<KeptLease>): Stop {
    return this.#run(this.#keep(id), timeoutMs, done);
  }

  /** Renews a lease once. The result is its TTL. */
  renew(id: LeaseId, timeoutMs: number, done: Callback<number>): Stop {
    return this.#run(this.#renew(id), timeoutMs, done);
  }

  describe(id: LeaseId, timeoutMs: number, done: Callback<LeaseStatus>): Stop {
    return this.#run(describeLease(this.#requests, id), timeoutMs, done);
  }

  list(timeoutMs: number, done: Callback<LeaseStatus[]>): Stop {
    return this.#run(listLeases(this.#requests), timeoutMs, done);
  }

  /** True if a write in `group` may name the lease without `attach`. */
  isAttached(id: LeaseId, group: GroupId): boolean {
    return group === homeOfLease(id) || this.#keeper.find(id)?.groups.has(group) === true;
  }

  /** Must succeed before a write in `group` names the lease. */
  attach(id: LeaseId, group: GroupId, timeoutMs: number, done: Callback<void>): Stop {
    return this.#run(this.#attach(id, group), timeoutMs, done);
  }

  /** Revokes a lease, or releases a claim. The result says whether it existed. Retries continue after a transient failure. */
  revoke(id: LeaseId, timeoutMs: number, done: Callback<boolean>): void {
    if (this.#closed !== undefined) return done(this.#closed);
    const lease = this.#keeper.find(id) ?? { id, groups: new Set() };
    // The revocation starts first, because a listener of the lease may close the client.
    this.#revoker.revoke(lease, timeoutMs, done);
    this.#keeper.forget(id);
  }

  /** Leaves a lease or claim to another process, which renews and revokes it by its id. */
  handOver(id: LeaseId): void {
    this.#keeper.handOver(id);
  }

  /** Revokes what may be left of a lease that has ended. Waits only briefly for the cluster. */
  discard(lease: KeptLease, done: () => void): void {
    if (this.#closed === undefined) this.#revoker.discard(lease, done);
    else done();
  }

  /** Acquires a lock. */
  claim(spec: ClaimSpec, timeoutMs: number, done: Callback<HeldClaim | undefined>): Stop {
    const context = {
      requests: this.#requests,
      random: this.#random,
      keeper: this.#keeper,
      claimWaits: this.#claimWaits,
    };
    const claim = spec.idempotency === undefined ? claimLock : claimIdempotently;
    return this.#create((draft) => claim({ ...context, draft }, spec), timeoutMs, done);
  }

  lockState(name: Uint8Array, timeoutMs: number, done: Callback<LockStateAnswer>): Stop {
    return this.#run(readHolders(this.#requests, this.#revoker, name), timeoutMs, done);
  }

  listLocks(range: KeyRange, locksMax: number, timeoutMs: number, done: Callback<ListedLocks>): Stop {
    return this.#run(listLocks(this.#requests, range, locksMax), timeoutMs, done);
  }

  describeLock(name: Uint8Array, timeoutMs: number, done: Callback<ListedLock | undefined>): Stop {
    return this.#run(describeLock(this.#requests, name), timeoutMs, done);
  }

  /** Ends the claim of any client. Even for a claim of this client, that is a loss and not a release. */
  breakClaim(id: LeaseId, timeoutMs: number, done: Callback<boolean>): Stop {
    return this.#run(breakClaim(this.#requests, id), timeoutMs, done);
  }

  /** Reports the lock's first holder now and after each change. `onEnd` receives the reason of a stop, or a permanent error. */
  observe(name: Uint8Array, onHolder: (holder: Holder | undefined) => void, onEnd: (error: KvorumError) => void): Stop {
    return this.#run(observeLock(this.#requests, this.#revoker, name, onHolder), Infinity, onEnd);
  }

  /** Ends every lease and procedure. The core must stay open until `done`, for the revocations, which get `waitMs`. */
  close(done: () => void, waitMs = 0): void {
    const closed = new KvorumError('closed', 'the client is closed');
    this.#closed = closed;
    for (const { stop } of this.#running) stop?.(closed);
    this.#keeper.close(closed);
    this.#revoker.close(Math.max(CLOSE_WAIT_MS, waitMs), closed, done);
  }

  *#grant(draft: Draft, ttlMs: number, renews: boolean): Steps<KeptLease> {
    const groups = dataGroupsOf(yield* this.#requests.layout());
    const home = groups[this.#random.nextUint32() % groups.length] as GroupId;
    for (;;) {
      const lease = drawLeaseId(this.#random, home);
      const sentMs = this.#requests.nowMs();
      const command = { type: 'lease-grant', key: NO_KEY, lease, ttlMs, remainingMs: ttlMs } as const;
      const { grantedAt } = yield* draft.create(lease, this.#requests.send(command, 'lease', home));
      try {
        const kept = yield* this.#keeper.hold(lease, ttlMs, sentMs, renews ? 'owned' : 'tracked');
        return this.#keeper.watch(kept, grantedAt);
      } catch (error) {
        // The reply took longer than the TTL.
        if (!(error instanceof KvorumError && error.code === 'lease-expired')) throw error;
      }
    }
  }

  *#keep(id: LeaseId): Steps<KeptLease> {
    const { ttlMs, grantedAt } = yield* readHome(this.#requests, id);
    const kept = yield* this.#keeper.hold(id, ttlMs, yield* this.#keeper.renew(id), 'adopted');
    return this.#keeper.watch(kept, grantedAt);
  }

  *#renew(id: LeaseId): Steps<number> {
    // A renewal alone would not tell the TTL, nor a foreign lease from an expired one.
    const { ttlMs } = this.#keeper.find(id) ?? (yield* readHome(this.#requests, id));
    yield* this.#keeper.renew(id);
    return ttlMs;
  }

  *#attach(id: LeaseId, group: GroupId): Steps<void> {
    if (this.isAttached(id, group)) return;
    if (yield* ensurePart(this.#requests, id, group)) this.#keeper.find(id)?.groups.add(group);
    else throw this.#keeper.lose({ id, groups: new Set([group]) });
  }

  #create<Result>(steps: (draft: Draft) => Steps<Result>, timeoutMs: number, done: Callback<Result>): Stop {
    const draft = new Draft(this.#keeper, this.#revoker);
    return this.#run(steps(draft), timeoutMs, (outcome) => {
      if (outcome instanceof KvorumError) draft.withdraw(() => done(outcome));
      else done(outcome);
    });
  }

  #run<Result>(steps: Steps<Result>, timeoutMs: number, done: Callback<Result>): Stop {
    if (this.#closed !== undefined) {
      done(this.#closed);
      return () => undefined;
    }
    const running: { stop?: Stop } = {};
    this.#running.add(running);
    running.stop = this.#requests.run(steps, timeoutMs, (outcome) => {
      this.#running.delete(running);
      done(outcome);
    });
    return running.stop;
  }
}
