/**
 * The subleases of a group, all in memory and each stored as one record, and the rules that tie them to their
 * principals, keys and locks. The commands are in lease-commands.ts and lock-commands.ts.
 *
 * State: the subleases by id, their deadlines, and the lock queues of their claims. Invariants: each sublease has one
 * deadline in the queue, unless its expiry waits for an intent; each claim is in the queue of its lock; every leased
 * key has its sublease here; a sublease, its keys and its claim end at one revision, and the next claim gets the lock
 * at that revision. The keys of a large sublease count as absent from that revision on, and are removed in batches (see
 * `end`).
 */
import type { Counter, LogFields, Metrics, Version } from '@kvorum/common';
import {
  bytesToMapKey,
  LEASE_KEYS_MAX,
  LEASED_BYTES_PER_GROUP_MAX,
  LEASES_PER_GROUP_MAX,
  mapKeyToBytes,
  NO_KEY,
} from '@kvorum/common';
import { hasRule } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { EntryHeader } from '../batch.ts';
import { shareIn } from '../batch.ts';
import { DeadlineQueue } from '../expiry/deadline-queue.ts';
import type { IntentTable } from '../intents/intent-table.ts';
import { leaseLock } from '../intents/lock-set.ts';
import type { Invariants } from '../invariants.ts';
import type { Lifetime } from '../key-value/key-record.ts';
import type { Keyspace } from '../keyspace.ts';
import type { ReadProbe } from '../read-probe.ts';
import type { GroupStorage } from '../side-records.ts';
import { numberToName, SideRecords, storedValues } from '../side-records.ts';
import type { ApplyContext, LogTime, Table } from '../state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, EXPIRED_KEYS_MAX, KEY_WORK_BYTES } from '../state-machine.ts';
import { chargeLease, tombstoneBytes } from '../tombstone-limit.ts';
import type { Claim, EndEvent, Lease } from './lease-record.ts';
import { leaseRecords } from './lease-record.ts';
import { leasedKeyBytes } from '../key-value/leased-keys.ts';
import { LockTable, stateIn } from './lock-table.ts';
import { SortedSet } from './sorted-set.ts';

/** The approximate memory of a link. */
export const LINK_BYTES = 64;
/** The approximate memory of a sublease, without its links, keys and claim. */
const SUBLEASE_BYTES = 512;
/**
 * The number of copies of a removed key's name. The name of a removed key is copied into its two tombstones, the
 * history and the change ring, and as often again by the flush.
 */
const NAME_COPIES = 8;
/**
 * The most keys that the end of a sublease removes at once. More would delay heartbeats, and watches and the history
 * take a revision whole. Before cluster version 8, no sublease has more.
 */
const ENDED_KEYS_MAX = LEASE_KEYS_MAX;
/** Marks a dropped sublease; see `endAll`. No grant has this TTL. */
const DROPPED_TTL_MS = 0;
const ENDED = { deadlineMs: 0, links: [], linksOfCuts: undefined, claim: undefined } as const;
const DROPPED = { ...ENDED, ttlMs: DROPPED_TTL_MS } as const;

export class LeaseTable implements Table {
  readonly #records: SideRecords<Lease>;
  readonly #keys: Keyspace;
  readonly #intents: IntentTable;
  readonly #invariants: Invariants;
  readonly #expirations: Counter;
  readonly #byId = new Map<number, Lease>();
  readonly #ids = new SortedSet<number>();
  /** The ids of each token's subleases. */
  readonly #byPrincipal = new Map<number, Set<number>>();
  readonly #deadlines = new DeadlineQueue<number>();
  readonly #locks: LockTable;
  /** The number of subleases from before a cut. */
  #inherited = 0;
  /** The number of links of all subleases. */
  #links = 0;
  /** The number of those that cuts have added. */
  #linksOfCuts = 0;
  /** The approximate memory of the claims and namespaces of all subleases. */
  #detailBytes = 0;

  constructor(place: GroupStorage, keys: Keyspace, metrics: Metrics, intents: IntentTable, invariants: Invariants) {
    this.#records = new SideRecords(place, leaseRecords);
    this.#keys = keys;
    this.#intents = intents;
    this.#invariants = invariants;
    this.#expirations = metrics.counter('expirations_total', { kind: 'lease' });
    const claims: Claim[] = [];
    for (const lease of storedValues(place, leaseRecords)) {
      this.#index(lease, undefined);
      if (lease.claim !== undefined) claims.push(lease.claim);
    }
    this.#locks = new LockTable(claims);
    if ([...keys.leased.leases].some((id) => !this.#byId.has(id)))
      throw new CorruptRecord(`a key of group ${place.group} belongs to a lease that has no record`);
  }

  get size(): number {
    return this.#byId.size;
  }

  /** Whether the token has fewer subleases and leased keys than this. */
  hasFewerThan(count: number, principal: number): boolean {
    let held = 0;
    for (const id of this.#byPrincipal.get(principal) ?? []) {
      held += 1 + this.#keys.leased.countOf(id);
      if (held >= count) return false;
    }
    return true;
  }

  /** The approximate memory of the subleases, with their claims and the names of their keys. */
  get bytes(): number {
    return SUBLEASE_BYTES * this.size + LINK_BYTES * this.#links + this.#detailBytes + this.#keys.leased.bytes;
  }

  get locks(): Omit<LockTable, 'append' | 'remove' | 'clear'> {
    return this.#locks;
  }

  get unflushedBytes(): number {
    return this.#records.unflushedBytes;
  }

  /** All subleases, in an order on which replicas need not agree. */
  get all(): Iterable<Lease> {
    return this.#byId.values();
  }

  some(matches: (lease: Lease) => boolean): boolean {
    for (const lease of this.all) if (matches(lease)) return true;
    return false;
  }

  /** Yields the subleases with a higher id, in order. */
  *after(id: number): Iterable<Lease> {
    for (const next of this.#ids.from(id + 1)) yield this.get(next) as Lease;
  }

  get(id: number): Lease | undefined {
    return this.#byId.get(id);
  }

  /** The sublease, or the reason why the principal cannot use it. */
  ownedBy(principal: number, id: number): Lease | 'lease-expired' | 'forbidden' {
    const lease = this.get(id);
    if (lease === undefined || lease.remnantOf !== undefined) return 'lease-expired';
    return lease.principal === principal ? lease : 'forbidden';
  }

  /** Whether the lease has ended, and some of its keys still await their removal. */
  hasRemnant(id: number): boolean {
    return this.get(id)?.remnantOf !== undefined;
  }

  keyCountOf({ id }: Lease): number {
    return this.#keys.leased.countOf(id);
  }

  /**
   * The size of the tombstones that ending the lease would write. Each key leaves two: its own, and that of its index
   * record.
   */
  tombstoneBytesOf(id: number): number {
    let bytes = 0;
    for (const { length } of this.#keys.leased.namesOf(id)) bytes += 2 * tombstoneBytes(length);
    return bytes;
  }

  /** Whether the claim with this token holds the lock. */
  holds(name: Uint8Array, token: Version): boolean {
    return stateIn(this.#locks.queueOf(bytesToMapKey(name)), token) === 'held';
  }

  hasRoomForSublease(header: EntryHeader | undefined): boolean {
    return this.size - this.#inherited < shareIn(header, LEASES_PER_GROUP_MAX);
  }

  /** Whether the links and the leased keys may take this much more memory. */
  hasRoomFor(bytes: number, header: EntryHeader | undefined): boolean {
    const linkBytes = LINK_BYTES * (this.#links - this.#linksOfCuts);
    const usedBytes = this.#keys.leased.bytes + this.#intents.reservedBytes + linkBytes;
    return usedBytes + bytes <= shareIn(header, LEASED_BYTES_PER_GROUP_MAX);
  }

  /**
   * Whether these writes, by the names of their keys, keep each lease and the group within their limits. What a split
   * has left above a limit may be rewritten, but may not grow.
   */
  hasRoomForKeys(
    writes: ReadonlyMap<string, { readonly record: Lifetime | undefined }>,
    header: EntryHeader | undefined,
  ): boolean {
    const { leased } = this.#keys;
    const addedKeys = new Map<number, number>();
    let bytes = 0;
    const count = (lease: number | undefined, name: string, sign: number): void => {
      if (lease === undefined) return;
      addedKeys.set(lease, (addedKeys.get(lease) ?? 0) + sign);
      bytes += sign * leasedKeyBytes(name.length);
    };
    for (const [name, { record }] of writes) {
      count(leased.leaseOf(name), name, -1);
      count(record?.lease, name, 1);
    }
    const keepsExcess = hasRule(header, 'sharedLimits');
    const keysMax = shareIn(header, LEASE_KEYS_MAX);
    const fits = ([lease, keys]: [number, number]): boolean =>
      (keepsExcess && keys <= 0) || this.#promisedKeysOf(lease) + keys <= keysMax;
    return [...addedKeys].every(fits) && ((keepsExcess && bytes <= 0) || this.hasRoomFor(bytes, header));
  }

  /** Adds or replaces a sublease. A sublease may gain a claim, which then never changes. */
  set(lease: Lease): void {
    const before = this.#byId.get(lease.id);
    if (lease === before) return;
    this.#checkChange(before, lease);
    if (before === undefined) this.#records.create(numberToName(lease.id), lease);
    else this.#records.set(numberToName(lease.id), lease);
    this.#index(lease, before);
    if (lease.claim !== undefined && before?.claim === undefined) this.#locks.append(lease.claim);
  }

  /** Records and reports that the claim holds its lock from now on. */
  grantLock({ name, lease, token, permits, value }: Claim, revision: Version, { logMs }: LogTime): void {
    const lastHolder = this.#locks.queueOf(name)[permits - 1];
    this.#invariants.check(token <= (lastHolder?.token ?? token), 'only the first claims of a lock get its permits');
    this.set({ ...(this.get(lease) as Lease), heldSinceMs: logMs });
    this.#keys.changes.granted(mapKeyToBytes(name), revision, token, value);
  }

  /**
   * Ends the sublease, and reports `event` for each key that it removes. Those count as work of the entry. If the
   * sublease has too many keys, a _remnant_ keeps the others. It is overdue, so they count as absent until expiry
   * removes them. Returns the number of removed keys.
   */
  end(lease: Lease, revision: Version, event: EndEvent, context: ApplyContext): number {
    const isLocked = this.#intents.size > 0 && this.#intents.isLocked(leaseLock(lease.id));
    this.#invariants.check(!isLocked, 'nothing ends a lease that an intent has locked');
    const { leased, changes } = this.#keys;
    const keys = leased.keysOf(lease.id, ENDED_KEYS_MAX);
    const copies = isBounded(context) ? NAME_COPIES : 0;
    for (const key of keys) {
      this.#removeKey(lease, key, event, revision, context);
      context.workBytes += KEY_WORK_BYTES + copies * key.length;
    }
    const revoker = event === 'delete' ? (lease.revoker ?? context.author) : undefined;
    const successor = this.#remove(lease);
    if (leased.countOf(lease.id) > 0) this.set({ ...lease, ...ENDED, remnantOf: event, revoker });
    if (lease.claim !== undefined) changes.released(mapKeyToBytes(lease.claim.name), revision, lease.claim.token);
    // The empty name is the lease feed: see `WatchTarget`.
    if (lease.remnantOf === undefined) changes.released(NO_KEY, revision, lease.grantedAt);
    if (successor !== undefined) {
      this.grantLock(successor, revision, context);
      changes.granted(NO_KEY, revision, successor.token, NO_KEY);
    }
    return keys.length;
  }

  /**
   * Ends all leases without reporting changes: no waiter may be told that it holds a lock while the queue is being
   * emptied. Their keys may be too many for one entry. The remaining subleases are _dropped_: they become overdue, and
   * so count as absent until expiry removes them.
   */
  endAll(revision: Version): void {
    let keysLeft = this.#keys.canDropLater ? EXPIRED_KEYS_MAX : Infinity;
    // In the order of the ids, because an unfinished restore records deletes in the order in which they happen.
    const leases = [...this.after(-1)];
    this.#clear();
    for (const lease of leases) {
      const keyCount = this.keyCountOf(lease);
      keysLeft -= keyCount;
      // What an intent has locked cannot be overdue.
      const endsNow = keyCount === 0 || keysLeft >= 0 || this.#intents.isLocked(leaseLock(lease.id));
      if (endsNow && keyCount > 0) for (const key of this.#keys.leased.keysOf(lease.id)) this.#keys.drop(key, revision);
      this.#keys.leased.dropped.delete(lease.id);
      this.#records.remove(numberToName(lease.id));
      if (!endsNow) this.set({ ...lease, ...DROPPED });
    }
  }

  /** Each lease that expires takes a revision of its own. */
  expire(context: ApplyContext): void {
    while (context.expiredKeys < context.expiredKeysMax) {
      const { first } = this.#deadlines;
      if (first === undefined || first.atMs > context.leaseMs) return;
      if (this.#intents.deferExpiry(leaseLock(first.id))) {
        this.#deadlines.delete(first.id);
        continue;
      }
      if (!chargeLease(context, this.tombstoneBytesOf(first.id), 'expiry')) break;
      context.expiredKeys += this.#expireOne(this.get(first.id) as Lease, context);
    }
    context.isExpiryCut = true;
  }

  /** Reads what the end of the lease reads: the entry lists of its keys. */
  probeEnd(id: number, probe: ReadProbe): void {
    for (const key of this.#keys.leased.keysOf(id, ENDED_KEYS_MAX)) this.#keys.probeIndexes(key, probe);
  }

  /** Reads what `expire` reads. */
  probeExpiry({ leaseMs, expiredKeysMax }: ApplyContext, probe: ReadProbe): void {
    if ((this.#deadlines.first?.atMs ?? Infinity) > leaseMs) return;
    let keys = 0;
    for (const { id, atMs } of this.#deadlines.inOrder()) {
      if (atMs > leaseMs || keys >= expiredKeysMax) return;
      this.probeEnd(id, probe);
      keys += Math.max(1, this.#keys.leased.countOf(id));
    }
  }

  /** Whether the lease is overdue. If an intent has locked it, this defers its expiry instead and returns false. */
  mustExpire(id: number, { leaseMs }: LogTime): boolean {
    return (this.get(id)?.deadlineMs ?? Infinity) <= leaseMs && !this.#intents.deferExpiry(leaseLock(id));
  }

  /**
   * Expires an overdue lease out of turn. Beyond the entry's limit of work it stays, and the command that names it is
   * refused.
   */
  expireIfDue(id: number, context: ApplyContext): void {
    if (context.workBytes > ENTRY_WORK_BYTES_MAX && isBounded(context)) return;
    if (this.mustExpire(id, context)) this.#expireOne(this.get(id) as Lease, context);
  }

  /** Removes one key of an overdue lease out of turn, at a revision of its own. */
  removeOverdueKey(id: number, key: Uint8Array, context: ApplyContext): void {
    const lease = this.get(id) as Lease;
    this.#removeKey(lease, key, lease.remnantOf ?? 'expired', context.nextRevision(), context);
  }

  /** The history names the revoker of a remnant, and not the sender of the current command. */
  #removeKey({ revoker }: Lease, key: Uint8Array, event: EndEvent, revision: Version, context: ApplyContext): void {
    const { author } = context;
    context.author = revoker ?? author;
    this.#keys.remove(key, event, revision, context);
    context.author = author;
  }

  /** Returns the number of keys that the lease counts as. */
  #expireOne(lease: Lease, context: ApplyContext): number {
    const revision = context.nextRevision();
    const keys = this.end(lease, revision, lease.remnantOf ?? 'expired', context);
    if (keys === 0) context.workBytes += KEY_WORK_BYTES;
    if (lease.remnantOf === undefined) this.#expirations.add(1);
    return Math.max(1, keys) + Math.floor(this.#keys.released.bytesAt(revision) / KEY_WORK_BYTES);
  }

  /** Expires a lease that ran out while an intent had locked it, unless it was renewed since. */
  resumeExpiry(id: number, context: ApplyContext): void {
    const lease = this.get(id);
    if (lease !== undefined) this.#deadlines.set(id, lease.deadlineMs);
    this.expire(context);
  }

  dueInMs({ leaseMs }: LogTime): number {
    return (this.#deadlines.first?.atMs ?? Infinity) - leaseMs;
  }

  /** The status has these three figures together, or none of them. */
  describe(): LogFields {
    const timers = this.#keys.timers.size;
    return timers + this.size > 0 ? { timers, leases: this.size, lockClaims: this.#locks.claims } : {};
  }

  startFlush(): Flush {
    return this.#records.startFlush();
  }

  audit(invariants: Invariants): void {
    let deadlines = 0;
    let claims = 0;
    for (const { id, deadlineMs, claim } of this.#byId.values()) {
      const queuedMs = this.#deadlines.get(id);
      const willExpire = queuedMs === undefined ? this.#intents.isLocked(leaseLock(id)) : queuedMs === deadlineMs;
      invariants.check(willExpire, 'a lease has its deadline in the queue, unless its expiry waits for an intent');
      if (queuedMs !== undefined) deadlines += 1;
      if (claim === undefined) continue;
      invariants.check(this.#locks.claimOf(claim.name, claim.token) === claim, 'a claim is in the queue of its lock');
      claims += 1;
    }
    const hasLeftovers = deadlines !== this.#deadlines.size || claims !== this.#locks.claims;
    invariants.check(!hasLeftovers, 'a deadline and a claim end with their lease');
    for (const id of this.#keys.leased.leases) invariants.check(this.#byId.has(id), 'a leased key ends with its lease');
  }

  #checkChange(before: Lease | undefined, { deadlineMs, claim }: Lease): void {
    const invariants = this.#invariants;
    invariants.check(deadlineMs >= (before?.deadlineMs ?? 0), "a lease's deadline never moves closer");
    if (before?.claim !== undefined) invariants.check(claim === before.claim, "a lease's claim never changes");
    else if (claim !== undefined) {
      const last = this.#locks.queueOf(claim.name).at(-1);
      const fits = last === undefined || (last.token < claim.token && last.permits === claim.permits);
      invariants.check(fits, 'the claims of a lock have rising tokens and equal permits');
    }
  }

  /** The lease's keys, and those that intents may add. */
  #promisedKeysOf(lease: number): number {
    const { leased } = this.#keys;
    let keys = leased.countOf(lease);
    for (const name of this.#intents.namesOf(lease)) if (leased.leaseOf(name) !== lease) keys += 1;
    return keys;
  }

  #index(lease: Lease, before: Lease | undefined): void {
    this.#byId.set(lease.id, lease);
    if (before === undefined) this.#ids.add(lease.id);
    if (before === undefined && lease.isInherited) this.#inherited += 1;
    if (lease.ttlMs === DROPPED_TTL_MS) this.#keys.leased.dropped.add(lease.id);
    if (before === undefined && lease.principal !== 0)
      this.#byPrincipal.set(
        lease.principal,
        (this.#byPrincipal.get(lease.principal) ?? new Set<number>()).add(lease.id),
      );
    this.#deadlines.set(lease.id, lease.deadlineMs);
    this.#links += lease.links.length - (before?.links.length ?? 0);
    this.#linksOfCuts += (lease.linksOfCuts ?? 0) - (before?.linksOfCuts ?? 0);
    this.#detailBytes += detailBytesOf(lease) - (before === undefined ? 0 : detailBytesOf(before));
  }

  /** Empties the indexes, which is much faster than removing each sublease from them. */
  #clear(): void {
    for (const index of [this.#byId, this.#ids, this.#byPrincipal, this.#deadlines, this.#locks]) index.clear();
    this.#inherited = 0;
    this.#links = 0;
    this.#linksOfCuts = 0;
    this.#detailBytes = 0;
  }

  /** Returns the claim that holds a lock in place of this sublease's claim, if any. */
  #remove(lease: Lease): Claim | undefined {
    const { id, links, claim, principal } = lease;
    this.#records.remove(numberToName(id));
    this.#byId.delete(id);
    this.#ids.delete(id);
    if (lease.isInherited) this.#inherited -= 1;
    this.#keys.leased.dropped.delete(id);
    const own = this.#byPrincipal.get(principal);
    if (own?.delete(id) === true && own.size === 0) this.#byPrincipal.delete(principal);
    this.#deadlines.delete(id);
    this.#links -= links.length;
    this.#linksOfCuts -= lease.linksOfCuts ?? 0;
    this.#detailBytes -= detailBytesOf(lease);
    return claim && this.#locks.remove(claim);
  }
}

function isBounded({ header }: ApplyContext): boolean {
  return hasRule(header, 'boundedExpiry');
}

function detailBytesOf({ claim, namespace = '' }: Lease): number {
  return namespace.length + (claim === undefined ? 0 : SUBLEASE_BYTES + claim.name.length + claim.value.length);
}
