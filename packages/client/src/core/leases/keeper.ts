/**
 * Tracks the leases that a client holds, and renews them three times per TTL. The renewal times of a TTL lie on one
 * grid, so that all leases of that TTL share their commands.
 *
 * State: the held leases by id. Invariants: a lease is here until it ends; it has at most one background renewal in
 * flight. A lease that ends because its time has passed is not revoked: the rest of its TTL is the holder's time to
 * stop working.
 */
import type { CancelTimer, GroupId, LeaseId, Version } from '@kvorum/common';
import { formatLeaseId, homeOfLease, KvorumError } from '@kvorum/common';
import { failure } from '../data-path/tasks.ts';
import { KeptLease } from './kept-lease.ts';
import { LeaseFeed } from './lease-feed.ts';
import { leaseExpired, renewLease } from './lease-protocol.ts';
import { Renewals } from './renewals.ts';
import type { Requests } from '../procedures/requests.ts';
import type { Revocable, Revoker } from './revoker.ts';
import type { Steps } from '../steps/steps.ts';

const RENEWALS_PER_TTL = 3;
const RETRIES_PER_TTL = 30;
/**
 * How long the core retries a background renewal. The keeper then starts a new one, whose later send time extends the
 * lease further.
 */
const RENEWAL_TIMEOUT_MS = 3000;
/** A grid point within this share of an interval is skipped. Otherwise a timer that fires early would renew twice. */
const GRID_SLACK = 0.1;

/** `owned`: renewed, and revoked on close. `adopted`: only renewed. `tracked`: neither. */
export type Tenure = 'owned' | 'adopted' | 'tracked';

interface Entry {
  readonly lease: KeptLease;
  tenure: Tenure;
  cancelTimer: CancelTimer | undefined;
}

export class Keeper {
  readonly #requests: Requests;
  readonly #revoker: Revoker;
  readonly #renewals: Renewals;
  readonly #entries = new Map<LeaseId, Entry>();
  readonly #feeds: LeaseFeed[] = [];

  constructor(requests: Requests, revoker: Revoker) {
    this.#requests = requests;
    this.#revoker = revoker;
    this.#renewals = new Renewals(requests);
  }

  /** Undefined unless this client holds the lease. */
  find(id: LeaseId): KeptLease | undefined {
    const lease = this.#entries.get(id)?.lease;
    return lease?.isHeld === true ? lease : undefined;
  }

  /**
   * Returns the held lease for a grant or renewal that was sent at `sentMs`. If that is overdue for renewal, as after
   * an election, it renews first. Throws `lease-expired` if the lease has ended.
   */
  *hold(id: LeaseId, ttlMs: number, sentMs: number, tenure: Tenure): Steps<KeptLease> {
    if (this.#requests.nowMs() - sentMs > ttlMs / RENEWALS_PER_TTL) sentMs = yield* this.renew(id);
    for (;;) {
      const lease = this.#keep(id, ttlMs, sentMs, tenure);
      if (lease.isHeld) return lease;
      sentMs = yield* this.renew(id);
    }
  }

  feedOf(group: GroupId): LeaseFeed {
    return (this.#feeds[group] ??= new LeaseFeed(this.#requests, group));
  }

  /**
   * Ends the lease as soon as its home reports the end. The revision `grantedAt` created it, and it still existed at
   * `from`. Both are revisions of the home.
   */
  watch(lease: KeptLease, grantedAt: Version, from = grantedAt): KeptLease {
    if (!lease.isHeld) return lease;
    const stop = this.feedOf(homeOfLease(lease.id)).follow(grantedAt, from, {
      onChange: ({ type }) => {
        if (type === 'released') this.lose(lease);
      },
      onMissed: () => {
        if (this.#entries.get(lease.id)?.tenure === 'tracked') return;
        this.#requests.run(this.renew(lease.id), RENEWAL_TIMEOUT_MS, () => undefined);
      },
    });
    lease.onEnd(stop);
    return lease;
  }

  /** Renews a lease once, whether or not this client holds it. Returns the time at which the renewal was sent. */
  *renew(id: LeaseId): Steps<number> {
    const sentMs = this.#requests.nowMs();
    const groups = new Set<GroupId>();
    if (!(yield* renewLease(this.#requests, this.#renewals.renewSublease, id, groups))) throw this.lose({ id, groups });
    this.find(id)?.extend(sentMs);
    return sentMs;
  }

  /** Ends a lease of which a sublease is gone, and revokes the other subleases. Returns the error for its users. */
  lose(lease: Revocable): KvorumError {
    const error = leaseExpired(lease.id);
    this.find(lease.id)?.end(error);
    if (lease.groups.size > 0) this.#revoker.discard(lease);
    return error;
  }

  /** Ends a lease that this client is about to revoke. */
  forget(id: LeaseId): void {
    this.find(id)?.end(failure('cancelled', `lease ${formatLeaseId(id)} was revoked`, false));
  }

  /** Stops renewing a lease without revoking it, now or on `close`. */
  handOver(id: LeaseId): void {
    this.find(id)?.end(failure('cancelled', `lease ${formatLeaseId(id)} was handed over`, false));
  }

  close(reason: KvorumError): void {
    for (const { lease, tenure } of [...this.#entries.values()]) {
      if (tenure === 'owned') this.#revoker.discard(lease);
      lease.end(reason);
    }
  }

  #keep(id: LeaseId, ttlMs: number, sentMs: number, tenure: Tenure): KeptLease {
    const entry = (this.find(id) && this.#entries.get(id)) ?? this.#add(id, ttlMs, sentMs);
    if (entry.tenure === 'tracked' && tenure !== 'tracked') {
      entry.tenure = tenure;
      this.#schedule(entry, sentMs, RENEWALS_PER_TTL);
    }
    return entry.lease;
  }

  #add(id: LeaseId, ttlMs: number, sentMs: number): Entry {
    const lease = new KeptLease(this.#requests.clock, id, ttlMs, sentMs);
    const entry: Entry = { lease, tenure: 'tracked', cancelTimer: undefined };
    this.#entries.set(id, entry);
    lease.onEnd(() => {
      entry.cancelTimer?.();
      this.#entries.delete(id);
    });
    return entry;
  }

  /** Schedules a renewal for the first grid point after `afterMs`. */
  #schedule(entry: Entry, afterMs: number, pointsPerTtl: number): void {
    const intervalMs = entry.lease.ttlMs / pointsPerTtl;
    const atMs = (Math.floor(afterMs / intervalMs + GRID_SLACK) + 1) * intervalMs;
    const delayMs = Math.max(0, atMs - this.#requests.nowMs());
    entry.cancelTimer = this.#requests.clock.setTimer(delayMs, () => this.#renewInBackground(entry));
  }

  #renewInBackground(entry: Entry): void {
    const { lease } = entry;
    if (!lease.isHeld) return;
    const sentMs = this.#requests.nowMs();
    const renewal = renewLease(this.#requests, this.#renewals.renewSublease, lease.id, lease.groups);
    this.#requests.run(renewal, Math.max(RENEWAL_TIMEOUT_MS, lease.ttlMs / RENEWALS_PER_TTL), (outcome) => {
      if (!lease.isHeld) return;
      if (outcome instanceof KvorumError) {
        // Even a refusal may be transient, for instance while a token file is rotated.
        lease.lastError = outcome;
        this.#schedule(entry, this.#requests.nowMs(), RETRIES_PER_TTL);
      } else if (outcome) {
        lease.extend(sentMs);
        this.#schedule(entry, sentMs, RENEWALS_PER_TTL);
      } else this.lose(lease);
    });
  }
}
