/**
 * The leases and locks of one client, as actions; it runs unchanged in production and in simulation. The procedures are
 * in lease-protocol.ts and lock-protocol.ts, renewal is in keeper.ts.
 *
 * State: the running procedures, and whether the engine is closed. Invariants: a grant or claim that fails is
 * withdrawn; after `close` no procedure starts. Each returned action may be started once.
 */
import type { GroupId, Idempotency, Layout, LeaseId, LockStateAnswer } from '@kvorum/common';
import { drawLeaseId, homeOfLease, KvorumError, NO_KEY } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { addressOf, dataGroups } from '@kvorum/common/internal';
import type { ClientPorts } from '../routing/client-ports.ts';
import { ClaimWaits } from './claim-waits.ts';
import { Draft } from './draft.ts';
import { claimIdempotently, grantIdempotently } from './idempotent-protocol.ts';
import { Keeper } from './keeper.ts';
import type { KeptLease } from './kept-lease.ts';
import { ensureSublease, readHome } from './lease-protocol.ts';
import type { ClaimSpec, HeldClaim, Holder } from './lock-protocol.ts';
import { claimLock, LOCK_RETRIES, observeLock, readHolders } from './lock-protocol.ts';
import type { RequestCore } from '../procedures/requests.ts';
import { Requests } from '../procedures/requests.ts';
import { underOneLayout } from '../procedures/under-one-layout.ts';
import { Revoker } from './revoker.ts';
import { clientClosed } from '../steps/errors.ts';
import { retry } from '../steps/retry.ts';
import type { Action, Callback, Steps, Stop } from '../steps/steps.ts';

/** `close` waits at least this long for its revocations. */
const CLOSE_WAIT_MS = 1000;

interface LeasePlace {
  /** The lease's home group. The default is a random group. */
  readonly home?: GroupId | undefined;
  /** The prefix of the namespace whose listings show the lease. */
  readonly namespace?: Uint8Array | undefined;
}

/** @internal */
export class LeaseEngine {
  readonly #requests: Requests;
  readonly #revoker: Revoker;
  readonly #keeper: Keeper;
  readonly #claimWaits: ClaimWaits;
  readonly #running = new Set<{ stop?: Stop }>();
  #closed: KvorumError | undefined;

  constructor(ports: Pick<ClientPorts, 'clock' | 'random'>, core: RequestCore) {
    this.#requests = new Requests(ports, core);
    this.#revoker = new Revoker(this.#requests);
    this.#keeper = new Keeper(this.#requests, this.#revoker);
    this.#claimWaits = new ClaimWaits(this.#requests, this.#keeper);
  }

  /** Runs a procedure that needs none of the engine's state. */
  procedure<Args extends unknown[], Result>(
    steps: (requests: Requests, ...args: Args) => Steps<Result>,
    ...args: Args
  ): Action<Result> {
    return this.#action(steps(this.#requests, ...args));
  }

  /** Grants a lease. If `renews`, the engine renews it, and revokes it on `close`. */
  grant(ttlMs: number, renews: boolean, place: LeasePlace = {}): Action<KeptLease> {
    // The lease has expired if the reply took longer than the TTL.
    const policy = { ...LOCK_RETRIES, mayRetry: ({ code }: KvorumError) => code === 'lease-expired' };
    const requests = this.#requests;
    return this.#create((draft) =>
      retry(requests, policy, () =>
        underOneLayout(requests, (layout) => this.#grant(layout, draft, ttlMs, renews, place)),
      ),
    );
  }

  /** Grants a lease, or finds the one that was granted for this key. The engine does not renew it. */
  grantOnce(ttlMs: number, idempotency: Idempotency): Action<KeptLease> {
    return this.#action(grantIdempotently({ requests: this.#requests, keeper: this.#keeper }, ttlMs, idempotency));
  }

  /** Renews an existing lease, and keeps renewing it. */
  keep(id: LeaseId): Action<KeptLease> {
    return this.#action(this.#keep(id));
  }

  /** Renews a lease once. The result is its TTL. */
  renew(id: LeaseId): Action<number> {
    return this.#action(this.#renew(id));
  }

  /** True if a write in `group` may name the lease without `attach`. */
  isAttached(id: LeaseId, group: GroupId): boolean {
    return group === homeOfLease(id) || this.#keeper.find(id)?.groups.has(group) === true;
  }

  /**
   * Must succeed before a write in the group names the lease. The write must have the address's splits, because a child
   * may lack the lease. After a `GroupSplitError` from either step, the caller repeats both.
   */
  attach(id: LeaseId, address: GroupAddress): Action<void> {
    return this.#action(this.#attach(id, address));
  }

  /**
   * Revokes a lease, or releases a claim. The result says whether it existed. Retries continue after a transient
   * failure.
   */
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
  claim(spec: ClaimSpec): Action<HeldClaim | undefined> {
    const context = { requests: this.#requests, keeper: this.#keeper, claimWaits: this.#claimWaits };
    const claim = spec.idempotency === undefined ? claimLock : claimIdempotently;
    return this.#create((draft) => claim({ ...context, draft }, spec));
  }

  lockState(name: Uint8Array): Action<LockStateAnswer> {
    return this.procedure(readHolders, this.#revoker, name);
  }

  /**
   * Reports the lock's first holder now and after each change. `onEnd` receives the reason of a stop, or a permanent
   * error.
   */
  observe(name: Uint8Array, onHolder: (holder: Holder | undefined) => void, onEnd: (error: KvorumError) => void): Stop {
    return this.procedure(observeLock, this.#revoker, name, onHolder)(Infinity, onEnd);
  }

  /** Ends every lease and procedure. The core must stay open until `done`, for the revocations, which get `waitMs`. */
  close(done: () => void, waitMs = 0): void {
    const closed = clientClosed();
    this.#closed = closed;
    for (const { stop } of this.#running) stop?.(closed);
    this.#keeper.close(closed);
    this.#revoker.close(Math.max(CLOSE_WAIT_MS, waitMs), closed, done);
  }

  *#grant(layout: Layout, draft: Draft, ttlMs: number, renews: boolean, place: LeasePlace): Steps<KeptLease> {
    const { random } = this.#requests;
    const groups = dataGroups(layout);
    const home = (place.home ?? groups[random.nextUint32() % groups.length]) as GroupId;
    const lease = drawLeaseId(random, home);
    const sentMs = this.#requests.nowMs();
    const command = { type: 'lease-grant', key: place.namespace ?? NO_KEY, lease, ttlMs, remainingMs: ttlMs } as const;
    const { grantedAt } = yield* draft.create(lease, this.#requests.send(command, 'lease', addressOf(layout, home)));
    const kept = yield* this.#keeper.hold(lease, ttlMs, sentMs, renews ? 'owned' : 'tracked');
    return this.#keeper.watch(kept, grantedAt);
  }

  *#keep(id: LeaseId): Steps<KeptLease> {
    const { ttlMs, grantedAt } = yield* readHome(this.#requests, id);
    const kept = yield* this.#keeper.hold(id, ttlMs, yield* this.#keeper.renew(id), 'adopted');
    return this.#keeper.watch(kept, grantedAt);
  }

  *#renew(id: LeaseId): Steps<number> {
    // A renewal alone would not return the TTL, nor distinguish another principal's lease from an expired one.
    const { ttlMs } = this.#keeper.find(id) ?? (yield* readHome(this.#requests, id));
    yield* this.#keeper.renew(id);
    return ttlMs;
  }

  *#attach(id: LeaseId, address: GroupAddress): Steps<void> {
    const { group } = address;
    if (this.isAttached(id, group)) return;
    if (yield* ensureSublease(this.#requests, id, address)) this.#keeper.find(id)?.groups.add(group);
    else throw this.#keeper.lose({ id, groups: new Set([group]) });
  }

  #create<Result>(steps: (draft: Draft) => Steps<Result>): Action<Result> {
    const draft = new Draft(this.#keeper, this.#revoker);
    return (timeoutMs, done) =>
      this.#action(steps(draft))(timeoutMs, (outcome) => {
        if (outcome instanceof KvorumError) draft.withdraw(() => done(outcome));
        else done(outcome);
      });
  }

  #action<Result>(steps: Steps<Result>): Action<Result> {
    return (timeoutMs, done) => {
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
    };
  }
}
