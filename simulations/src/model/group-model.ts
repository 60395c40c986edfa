/**
 * The state of a group in plain maps, and a record of everything that happened to it. It shares no code with the
 * server's state machine. Of the limits on sizes and counts it has only an entry's `expiredKeysMax`, because simulated
 * loads stay below the others.
 *
 * Invariant: there is at most one change per key and revision.
 */
import type { GroupId, LeaseId, Version } from '@kvorum/common';
import { formatLeaseId, homeOfLease } from '@kvorum/common';
import type { Batch } from '@kvorum/server/core';
import type { Claim, Countdown, Credit, DecidedChange, LogMoment, RecordedChange } from '../checkers/index.ts';
import type { Locks, Resource } from './intents.ts';
import { Intents } from './intents.ts';
import type { Origin } from './retention.ts';
import { Retention } from './retention.ts';

/** No transaction across groups writes a longer value. */
const INTENT_VALUE_BYTES_MAX = 32;

type ModelChange = DecidedChange & Omit<RecordedChange, 'author'>;

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

interface Timer {
  /** Log time for a key, lease time for a lease. */
  readonly deadlineMs: number;
  readonly countdown: Mutable<Countdown>;
  /** Whether the timer has fired, and the expiry waits for an intent. */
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

interface Sublease {
  readonly ttlMs: number;
  /** The revision that created the sublease. */
  readonly grantedAt: Version;
  /** In the lease's home group: for each other group, the revision that created the sublease there. */
  readonly links: Map<GroupId, Version>;
}

export interface ModelClaim extends Mutable<Claim> {
  readonly name: string;
  readonly lease: LeaseId;
  readonly permits: number;
}

export interface LeaseEnd {
  readonly lease: LeaseId;
  /** Whether a key or a claim ended with the lease. */
  readonly wasInUse: boolean;
  readonly at: LogMoment;
}

/** A cut, as one of its heirs sees it. */
export interface Cut {
  readonly parent: GroupId;
  readonly heir: GroupId;
  /** Every count of partitions, including the new one. */
  readonly counts: readonly number[];
  readonly ownerOf: (key: string) => GroupId;
}

export class GroupModel {
  readonly values = new Map<string, Value>();
  readonly subleases = new Map<LeaseId, Sublease>();
  /** Idempotency keys never expire in the model, because the workloads repeat a request at once. */
  readonly idempotencyKeys = new Set<string>();
  readonly intents = new Intents();
  readonly retention = new Retention();
  countdowns: Countdown[] = [];
  claims: ModelClaim[] = [];
  leaseEnds: LeaseEnd[] = [];
  readonly #changes: ModelChange[] = [];
  /** The keys that intents were to change. */
  readonly #prepared: Pick<ModelChange, 'key' | 'revision'>[] = [];
  readonly credits: Credit[] = [];
  readonly #keyTimers = new Map<string, Timer>();
  /** The timers that a plain put has left behind. They expire nothing, but count against an entry's limit. */
  readonly #staleTimers = new Map<string, Timer>();
  readonly #leaseTimers = new Map<LeaseId, Timer>();
  readonly #leaseOfKey = new Map<string, LeaseId>();
  /** The revision from which each overdue key counts as absent. */
  readonly #absentFrom = new Map<string, { revision: Version; ms: number }>();
  #expiriesLeft = 0;
  /** Whether overdue keys and leases count as absent, as they do from the first entry of cluster version 4. */
  #hidesOverdue = false;
  #revision = 0;
  #logMs = 0;
  #leaseMs = 0;
  #at: LogMoment = { proposedMs: 0, decidedMs: 0 };
  /** While an intent is being applied: the origin of its prepare. */
  #intentOrigin: Origin | undefined;
  /** The time of each open intent: that of its prepare, and then that of its transaction. */
  readonly #intentTimes = new Map<Version, number>();
  /** Whether the key is in the group's range. Before the first cut, every key counts as held. */
  holds: (key: string) => boolean = () => true;
  /** Whether the group is the lease's home. Before the first cut, a lock's lease always has its home with the lock. */
  isHomeOf: (lease: LeaseId) => boolean = () => true;
  /** Whether the command that is being applied is a plain put. */
  isPlainPut = false;

  get revision(): Version {
    return this.#revision;
  }

  /** The changes of the keys that the group holds now. */
  get changes(): readonly ModelChange[] {
    return this.loggedChanges.filter(({ key }) => this.holds(key));
  }

  /** In the order of revisions. An intent's changes have the revision of its prepare. */
  get loggedChanges(): readonly ModelChange[] {
    return this.#changes.toSorted((a, b) => a.revision - b.revision);
  }

  /** The changes whose keys a purge may have erased by this time: those of aborted intents, and of removed keys. */
  forgettableBy(atMs: number): Pick<ModelChange, 'key' | 'revision'>[] {
    const removals = this.loggedChanges.filter(({ type, at }) => type !== 'put' && at.proposedMs <= atMs);
    const removedAt = new Map(removals.map(({ key, revision }) => [key, revision]));
    return [
      ...this.#prepared.filter(({ revision }) => this.intents.fates.get(revision) !== 'applied'),
      ...this.#changes.filter(({ key, revision }) => revision <= (removedAt.get(key) ?? 0)),
    ];
  }

  nextRevision(after = 0): Version {
    this.#revision = Math.max(this.#revision, after) + 1;
    this.retention.onRevision(this.#revision);
    return this.#revision;
  }

  /**
   * Advances time, then expires the leases and the keys that are due, up to the entry's limit, each at a revision of
   * its own.
   */
  beginEntry(batch: Batch, at: LogMoment): void {
    const { elapsedMs, outageMs, expiredKeysMax = Infinity } = batch;
    this.#at = at;
    this.#logMs += elapsedMs;
    this.#leaseMs += elapsedMs - outageMs;
    if (batch.header?.creditMs) this.credits.push({ creditMs: batch.header.creditMs, logMs: this.#logMs, at });
    this.#expiriesLeft = expiredKeysMax;
    this.#hidesOverdue ||= batch.header?.clusterVersion !== undefined;
    this.retention.beginEntry(batch, this.#logMs, at);
    const before = this.#revision;
    this.#expireLeases();
    for (const [key] of due([...this.#keyTimers, ...this.#staleTimers], this.#logMs)) {
      if (this.#expiriesLeft <= 0) break;
      this.#expiriesLeft -= 1;
      if (!this.#staleTimers.delete(key)) this.#expireIfDue(key);
    }
    if (!this.#hidesOverdue || this.#expiriesLeft > 0) return;
    if (this.#revision === before) this.nextRevision();
    this.#noteAbsent();
  }

  #noteAbsent(): void {
    for (const key of this.values.keys())
      if (!this.#absentFrom.has(key) && this.isGone(key))
        this.#absentFrom.set(key, { revision: this.#revision, ms: this.#at.proposedMs });
  }

  /** Whether the key or lease counts as absent, although it is not removed yet. */
  isGone(resource: Resource): boolean {
    const owner = typeof resource === 'string' ? (this.#leaseOfKey.get(resource) ?? resource) : resource;
    const isLocked = this.intents.blockerOf({ shared: [], exclusive: [owner] }) !== undefined;
    return this.#hidesOverdue && this.#dueTimerOf(owner) !== undefined && !isLocked;
  }

  /** Expires an overdue key or lease before its timer fires. A leased key expires without its lease. */
  expireOnAccess(resource: Resource): void {
    if (!this.#hidesOverdue) return;
    const lease = typeof resource === 'string' ? this.#leaseOfKey.get(resource) : undefined;
    if (lease !== undefined) {
      if (!this.isGone(lease)) return this.expireOnAccess(lease);
      this.nextRevision();
      return this.remove(resource as string, 'expired');
    }
    // The timer has not fired, so it still counts against an entry's limit on expiries.
    const timer = this.#dueTimerOf(resource);
    const isDeferred = timer?.isDeferred === true;
    this.#expireIfDue(resource);
    if (timer !== undefined) timer.isDeferred = isDeferred;
  }

  #dueTimerOf(resource: Resource): Timer | undefined {
    const isKey = typeof resource === 'string';
    const timer = isKey ? this.#keyTimers.get(resource) : this.#leaseTimers.get(resource);
    return timer !== undefined && timer.deadlineMs <= (isKey ? this.#logMs : this.#leaseMs) ? timer : undefined;
  }

  #expireLeases(): void {
    for (const [lease] of due(this.#leaseTimers, this.#leaseMs)) {
      if (this.#expiriesLeft <= 0) return;
      const keys = this.#keysOf(lease).length;
      this.#expireIfDue(lease);
      if (!this.subleases.has(lease)) this.#expiriesLeft -= Math.max(1, keys);
    }
  }

  /** Expires the key or lease if it is due. Its countdown ends now, even if the expiry has to wait for an intent. */
  #expireIfDue(resource: Resource): void {
    const timer = this.#dueTimerOf(resource);
    if (timer === undefined) return;
    timer.countdown.hasExpired = true;
    timer.countdown.ended ??= this.#at;
    timer.isDeferred = this.intents.deferExpiry(resource);
    if (timer.isDeferred) return;
    this.nextRevision();
    if (typeof resource === 'string') this.remove(resource, 'expired');
    else this.endLease(resource, 'expired');
  }

  // ---- intents ----

  /**
   * Opens an intent. If it commits, `write` runs at the revision and the log time of this prepare. Its changes take
   * space in the history even if it aborts.
   */
  prepare(locks: Locks, write: () => void): void {
    const [revision, logMs, { proposedMs }] = [this.#revision, this.#logMs, this.#at];
    const { origin } = this.retention;
    for (const key of locks.exclusive.filter((each) => typeof each === 'string')) {
      this.retention.add(revision, 0, key.length + 2 * INTENT_VALUE_BYTES_MAX);
      this.#prepared.push({ key, revision });
    }
    this.#intentTimes.set(revision, origin.wallMs);
    this.intents.add(revision, locks, () => {
      const now = [this.#revision, this.#logMs, this.#at] as const;
      [this.#revision, this.#logMs, this.#at] = [revision, logMs, { proposedMs, decidedMs: this.#at.decidedMs }];
      this.#intentOrigin = { ...origin, wallMs: this.#intentTimes.get(revision) ?? 0 };
      write();
      this.#intentOrigin = undefined;
      [this.#revision, this.#logMs, this.#at] = now;
    });
  }

  decide(revision: Version, timeMs: number): void {
    if (!this.#intentTimes.has(revision) || this.retention.origin.keeps === 'none') return;
    this.#intentTimes.set(revision, timeMs);
    this.retention.advanceTo(timeMs);
  }

  finish(revision: Version, fate: 'applied' | 'dropped'): void {
    const waiting = this.intents.finish(revision, fate);
    this.#intentTimes.delete(revision);
    for (const overdue of waiting) {
      if (typeof overdue === 'string') this.#expireIfDue(overdue);
      else {
        const timer = this.#leaseTimers.get(overdue);
        if (timer !== undefined) timer.isDeferred = false;
        this.#expireLeases();
      }
    }
    // A TTL counts from the prepare, so it may have passed already.
    this.#noteAbsent();
  }

  // ---- keys ----

  /** Sets the value, and keeps the key's lifetime. */
  put(key: string, value: string): void {
    this.#record('put', key, value);
    this.values.set(key, { value, version: this.#revision });
  }

  /**
   * Sets the value and removes the key's lifetime. The server does that without reading the key, so the old timer stays
   * behind.
   */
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
    if (!this.values.has(key)) return;
    this.#record(type, key, undefined);
    this.values.delete(key);
    this.setLifetime(key, { type: 'none' });
  }

  /**
   * Records a change that is about to be made. Before cluster version 5, the removal of a leased key keeps no previous
   * value.
   */
  #record(type: ModelChange['type'], key: string, value: string | undefined): void {
    const revision = this.#revision;
    const { wallMs, decidedMs, prefixes, keeps } = this.#intentOrigin ?? this.retention.origin;
    const isSkipped = keeps === 'none' || (keeps === 'all-but-plain-puts' && type === 'put' && this.isPlainPut);
    const isChosen = !isSkipped || prefixes.some((prefix) => key.startsWith(prefix));
    const previous =
      isChosen && (keeps === 'all' || type === 'put' || !this.#leaseOfKey.has(key)) ? this.values.get(key) : undefined;
    const { revision: absentFrom, ms: absentFromMs } = this.#absentFrom.get(key) ?? {};
    this.#absentFrom.delete(key);
    this.#changes.push({
      type,
      key,
      value,
      revision,
      at: this.#at,
      wallMs,
      decidedMs,
      previous,
      absentFrom,
      absentFromMs,
    });
    if (this.#intentOrigin === undefined)
      this.retention.add(revision, key.length + (value?.length ?? 0), previous?.value.length ?? 0);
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

  /**
   * Creates this group's sublease if necessary, and extends its deadline. The deadline never moves earlier.
   */
  grant(lease: LeaseId, ttlMs: number, remainingMs: number): void {
    if (!this.subleases.has(lease)) this.subleases.set(lease, { ttlMs, grantedAt: this.#revision, links: new Map() });
    if ((this.#leaseTimers.get(lease)?.deadlineMs ?? -1) >= this.#leaseMs + remainingMs) return;
    this.#stop(this.#leaseTimers, lease);
    this.#leaseTimers.set(lease, this.#start(`lease ${formatLeaseId(lease)}`, this.#leaseMs, remainingMs));
  }

  endLease(lease: LeaseId, type: 'delete' | 'expired'): void {
    if (!this.subleases.delete(lease)) return;
    this.#stop(this.#leaseTimers, lease);
    const keys = this.#keysOf(lease);
    for (const key of keys.sort()) this.remove(key, type);
    const claim = this.claims.findLast((each) => each.lease === lease);
    const wasInUse = keys.length > 0 || (claim !== undefined && claim.ended === undefined);
    if (claim !== undefined) claim.ended ??= { revision: this.#revision, at: this.#at };
    this.leaseEnds.push({ lease, wasInUse, at: this.#at });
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

  // ---- splits ----

  /** Keeps what the heir gets at the cut. The models of the other heirs answer for the rest. */
  divide(cut: Cut): void {
    const { parent, heir } = cut;
    this.holds = (key) => cut.ownerOf(key) === heir;
    this.isHomeOf = (lease) => homeOfLease(lease) === heir;
    for (const [lease, sublease] of this.subleases) this.#divideLease(lease, sublease, cut);
    for (const [key, timer] of this.#keyTimers) if (!this.holds(key)) this.#disown(timer);
    for (const byKey of [this.values, this.#keyTimers, this.#staleTimers, this.#leaseOfKey, this.#absentFrom])
      for (const key of byKey.keys()) if (!this.holds(key)) byKey.delete(key);
    this.claims = this.claims.filter(({ name }) => this.holds(name));
    if (heir === parent) return;
    this.countdowns = this.countdowns.filter(({ ended }) => ended === undefined);
    this.leaseEnds = [];
    this.intents.disown();
    this.retention.inherit(parent, this.#revision);
  }

  #divideLease(lease: LeaseId, { links, grantedAt }: Sublease, { parent, heir, counts, ownerOf }: Cut): void {
    if (homeOfLease(lease) !== parent) return;
    const names = this.claims.filter((claim) => claim.lease === lease && !claim.ended).map(({ name }) => name);
    const users = [...this.#keysOf(lease), ...names].map(ownerOf);
    if (heir === parent) {
      const [former, count] = counts.slice(-2) as [number, number];
      for (const [group, revision] of [...links])
        for (let child = group + former; child <= count; child += former) links.set(child, revision);
      for (const user of users) if (user !== parent) links.set(user, grantedAt);
    } else if (users.includes(heir)) links.clear();
    else {
      this.#disown(this.#leaseTimers.get(lease));
      this.#leaseTimers.delete(lease);
      this.subleases.delete(lease);
    }
  }

  #disown(timer: Timer | undefined): void {
    this.countdowns = this.countdowns.filter((countdown) => countdown !== timer?.countdown);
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
