/**
 * The state of a group in plain maps, and a record of everything that happened to it. It shares no code with the server's state machine.
 * Of the limits on sizes and counts it has only an entry's `expiredKeysMax`, because simulated loads stay below the others.
 *
 * Invariant: there is at most one change per key and revision.
 */
import type { GroupId, LeaseId, Version } from '@kvorum/common';
import { formatLeaseId } from '@kvorum/common';
import type { Batch } from '@kvorum/server/core';
import type { Claim, Countdown, DecidedChange, LogMoment } from '../checkers/index.ts';
import type { Locks, Resource } from './intents.ts';
import { Intents } from './intents.ts';

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

interface Timer {
  /** Log time for a key, lease time for a lease. */
  readonly deadlineMs: number;
  readonly countdown: Mutable<Countdown>;
  /** It has fired, and the expiry waits for an intent. */
  isDeferred?: boolean;
}

/** How long a key lives: for ever, for a TTL, or as long as a lease. */
export type Lifetime =
  | { readonly type: 'none' }
  | { readonly type: 'ttl'; readonly ttlMs: number }
  | { readonly type: 'lease'; readonly lease: LeaseId };

export interface Value {
  readonly value: string;
  readonly version: Version;
}

interface Part {
  readonly ttlMs: number;
  /** At home: the revision that created each part in another group. */
  readonly links: Map<GroupId, Version>;
}

export interface ModelClaim extends Mutable<Claim> {
  readonly name: string;
  readonly lease: LeaseId;
  readonly permits: number;
}

export interface LeaseEnd {
  readonly lease: LeaseId;
  readonly hadKeys: boolean;
  readonly at: LogMoment;
}

export class GroupModel {
  readonly values = new Map<string, Value>();
  readonly parts = new Map<LeaseId, Part>();
  /** They never expire here: a load repeats a request at once. */
  readonly idempotencyKeys = new Set<string>();
  readonly intents = new Intents();
  readonly countdowns: Countdown[] = [];
  readonly claims: ModelClaim[] = [];
  readonly leaseEnds: LeaseEnd[] = [];
  readonly #changes: DecidedChange[] = [];
  readonly #keyTimers = new Map<string, Timer>();
  /** The timers that a plain put has left behind. They expire nothing, but count against an entry's limit. */
  readonly #staleTimers = new Map<string, Timer>();
  readonly #leaseTimers = new Map<LeaseId, Timer>();
  readonly #leaseOfKey = new Map<string, LeaseId>();
  #expiriesLeft = 0;
  #revision = 0;
  #logMs = 0;
  #leaseMs = 0;
  #at: LogMoment = { proposedMs: 0, decidedMs: 0 };

  /** In the order of revisions. An intent's changes have the revision of its prepare. */
  get changes(): readonly DecidedChange[] {
    return this.#changes.toSorted((a, b) => a.revision - b.revision);
  }

  nextRevision(after = 0): Version {
    this.#revision = Math.max(this.#revision, after) + 1;
    return this.#revision;
  }

  /** Advances time, then expires the leases and the keys that are due, up to the entry's limit, each at a revision of its own. */
  beginEntry({ elapsedMs, outageMs, expiredKeysMax = Infinity }: Batch, at: LogMoment): void {
    this.#at = at;
    this.#logMs += elapsedMs;
    this.#leaseMs += elapsedMs - outageMs;
    this.#expiriesLeft = expiredKeysMax;
    this.#expireLeases();
    for (const [key] of due([...this.#keyTimers, ...this.#staleTimers], this.#logMs)) {
      if (this.#expiriesLeft <= 0) return;
      this.#expiriesLeft -= 1;
      if (!this.#staleTimers.delete(key)) this.#expireIfDue(key);
    }
  }

  #expireLeases(): void {
    for (const [lease] of due(this.#leaseTimers, this.#leaseMs)) {
      if (this.#expiriesLeft <= 0) return;
      const keys = this.#keysOf(lease).length;
      this.#expireIfDue(lease);
      if (!this.parts.has(lease)) this.#expiriesLeft -= Math.max(1, keys);
    }
  }

  /** The countdown ends now, even if the expiry has to wait for an intent. */
  #expireIfDue(resource: Resource): void {
    const isKey = typeof resource === 'string';
    const timer = isKey ? this.#keyTimers.get(resource) : this.#leaseTimers.get(resource);
    if (timer === undefined || timer.deadlineMs > (isKey ? this.#logMs : this.#leaseMs)) return;
    timer.countdown.hasExpired = true;
    timer.countdown.ended ??= this.#at;
    timer.isDeferred = this.intents.deferExpiry(resource);
    if (timer.isDeferred) return;
    this.nextRevision();
    if (isKey) this.remove(resource, 'expired');
    else this.endLease(resource, 'expired');
  }

  // ---- intents ----

  /** If the intent commits, `write` runs at the revision and the log time of this prepare. */
  prepare(locks: Locks, write: () => void): void {
    const [revision, logMs, { proposedMs }] = [this.#revision, this.#logMs, this.#at];
    this.intents.add(revision, locks, () => {
      const now = [this.#revision, this.#logMs, this.#at] as const;
      [this.#revision, this.#logMs, this.#at] = [revision, logMs, { proposedMs, decidedMs: this.#at.decidedMs }];
      write();
      [this.#revision, this.#logMs, this.#at] = now;
    });
  }

  finish(revision: Version, fate: 'applied' | 'dropped'): void {
    for (const overdue of this.intents.finish(revision, fate)) {
      if (typeof overdue === 'string') this.#expireIfDue(overdue);
      else {
        const timer = this.#leaseTimers.get(overdue);
        if (timer !== undefined) timer.isDeferred = false;
        this.#expireLeases();
      }
    }
  }

  // ---- keys ----

  /** The key keeps its lifetime. */
  put(key: string, value: string): void {
    this.values.set(key, { value, version: this.#revision });
    this.#changes.push({ type: 'put', key, value, revision: this.#revision, at: this.#at });
  }

  /** Ends the key's lifetime without reading it, and so leaves its timer behind. */
  putPlain(key: string, value: string): void {
    const timer = this.#keyTimers.get(key) ?? this.#staleTimers.get(key);
    this.put(key, value);
    this.setLifetime(key, { type: 'none' });
    if (timer !== undefined) this.#staleTimers.set(key, timer);
  }

  dropStaleTimer(key: string): void {
    this.#staleTimers.delete(key);
  }

  remove(key: string, type: 'delete' | 'expired'): void {
    if (!this.values.delete(key)) return;
    this.setLifetime(key, { type: 'none' });
    this.#changes.push({ type, key, value: undefined, revision: this.#revision, at: this.#at });
  }

  leaseOf(key: string): LeaseId | undefined {
    return this.#leaseOfKey.get(key);
  }

  setLifetime(key: string, lifetime: Lifetime): void {
    this.#stop(this.#keyTimers, key);
    this.dropStaleTimer(key);
    this.#leaseOfKey.delete(key);
    if (lifetime.type === 'lease') this.#leaseOfKey.set(key, lifetime.lease);
    if (lifetime.type === 'ttl') this.#keyTimers.set(key, this.#start(`key ${key}`, this.#logMs, lifetime.ttlMs));
  }

  // ---- leases ----

  /** Creates the part if need be. Never brings its deadline forward. */
  grant(lease: LeaseId, ttlMs: number, remainingMs: number): void {
    if (!this.parts.has(lease)) this.parts.set(lease, { ttlMs, links: new Map() });
    if ((this.#leaseTimers.get(lease)?.deadlineMs ?? -1) >= this.#leaseMs + remainingMs) return;
    this.#stop(this.#leaseTimers, lease);
    this.#leaseTimers.set(lease, this.#start(`lease ${formatLeaseId(lease)}`, this.#leaseMs, remainingMs));
  }

  endLease(lease: LeaseId, type: 'delete' | 'expired'): void {
    if (!this.parts.delete(lease)) return;
    this.#stop(this.#leaseTimers, lease);
    const keys = this.#keysOf(lease);
    for (const key of keys.sort()) this.remove(key, type);
    const claim = this.claims.findLast((each) => each.lease === lease);
    if (claim !== undefined) claim.ended ??= { revision: this.#revision, at: this.#at };
    this.leaseEnds.push({ lease, hadKeys: keys.length > 0, at: this.#at });
  }

  #keysOf(lease: LeaseId): string[] {
    return [...this.#leaseOfKey.keys()].filter((key) => this.#leaseOfKey.get(key) === lease);
  }

  // ---- locks ----

  enqueue(name: string, lease: LeaseId, permits: number): void {
    this.claims.push({ name, lease, permits, token: this.#revision, ended: undefined });
  }

  queueOf(name: string): ModelClaim[] {
    return this.claims.filter((claim) => claim.name === name && claim.ended === undefined);
  }

  #start(name: string, nowMs: number, ttlMs: number): Timer {
    const countdown = { name, ttlMs, started: this.#at, ended: undefined, hasExpired: false };
    this.countdowns.push(countdown);
    return { deadlineMs: nowMs + ttlMs, countdown };
  }

  #stop<Id>(timers: Map<Id, Timer>, id: Id): void {
    const timer = timers.get(id);
    if (timer !== undefined) timer.countdown.ended ??= this.#at;
    timers.delete(id);
  }
}

/** Ordered by deadline, then by id. */
function due<Id extends string | number>(timers: Iterable<[Id, Timer]>, nowMs: number): [Id, Timer][] {
  return [...timers]
    .filter(([, { deadlineMs, isDeferred }]) => deadlineMs <= nowMs && isDeferred !== true)
    .sort(([a, ofA], [b, ofB]) => ofA.deadlineMs - ofB.deadlineMs || (a < b ? -1 : 1));
}
