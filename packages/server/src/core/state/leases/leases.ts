/**
 * The rules that tie a group's lease parts to their principals, keys and locks. The commands are in lease-commands.ts and lock-commands.ts.
 *
 * Invariants: every leased key has its part here; a part, its keys and its claim end at one revision, and the next claim gets the
 * lock at that revision.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, LEASE_KEYS_MAX, LEASED_BYTES_PER_GROUP_MAX, mapKeyToBytes, NO_KEY } from '@kvorum/common';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { ChangeSink } from '../../watch/change-sink.ts';
import type { Keyspace } from '../key-value/keyspace.ts';
import type { GroupStorage } from '../side-records.ts';
import type { LogTime } from '../state-machine.ts';
import { tombstoneBytes } from '../tombstone-limit.ts';
import type { Claim, Lease } from './lease-record.ts';
import { LeaseTable } from './lease-table.ts';

/** About the memory that a link takes. */
export const LINK_BYTES = 64;

export class Leases {
  readonly table: LeaseTable;
  readonly #keys: Keyspace;
  readonly #changes: ChangeSink;

  /** Throws CorruptRecord or UnknownFormat. */
  constructor(place: GroupStorage, keys: Keyspace, changes: ChangeSink) {
    this.table = new LeaseTable(place);
    this.#keys = keys;
    this.#changes = changes;
    if ([...keys.leased.leases].some((id) => this.table.get(id) === undefined))
      throw new CorruptRecord(`a key of group ${place.group} belongs to a lease that has no record`);
  }

  /** The part, or the reason why the principal cannot use it. */
  ownedBy(principal: number, id: number): Lease | 'lease-expired' | 'forbidden' {
    const lease = this.table.get(id);
    if (lease === undefined) return 'lease-expired';
    return lease.principal === principal ? lease : 'forbidden';
  }

  keyCountOf({ id }: Lease): number {
    return this.#keys.leased.countOf(id);
  }

  /** Each key leaves two: its own, and that of its index record. */
  tombstoneBytesOf(id: number): number {
    let bytes = 0;
    for (const { length } of this.#keys.leased.namesOf(id)) bytes += 2 * tombstoneBytes(length);
    return bytes;
  }

  /** Whether the claim with this token holds the lock. */
  holds(name: Uint8Array, token: Version): boolean {
    return this.table.locks.stateOf(bytesToMapKey(name), token) === 'held';
  }

  /** `keys`: the further keys of each lease. `bytes`: the further memory. */
  haveRoomFor({ keys = [], bytes }: { keys?: Iterable<readonly [number, number]>; bytes: number }): boolean {
    for (const [id, more] of keys) if (this.#keys.leased.countOf(id) + more > LEASE_KEYS_MAX) return false;
    return this.#keys.leased.bytes + LINK_BYTES * this.table.links + bytes <= LEASED_BYTES_PER_GROUP_MAX;
  }

  /** Ends the part, and reports `event` for each of its keys. Returns their number. */
  end(lease: Lease, revision: Version, event: 'delete' | 'expired', now: LogTime): number {
    const keys = this.#keys.leased.keysOf(lease.id);
    for (const key of keys) this.#keys.end(key, revision, event);
    const successor = this.table.remove(lease);
    if (lease.claim !== undefined) this.#changes.released(mapKeyToBytes(lease.claim.name), revision, lease.claim.token);
    // The empty name is the lease feed: see `WatchTarget`.
    this.#changes.released(NO_KEY, revision, lease.grantedAt);
    if (successor !== undefined) {
      this.grantLock(successor, revision, now);
      this.#changes.granted(NO_KEY, revision, successor.token, NO_KEY);
    }
    return keys.length;
  }

  /** Records and reports that the claim holds its lock from now on. */
  grantLock({ name, lease, token, value }: Claim, revision: Version, { logMs }: LogTime): void {
    this.table.set({ ...(this.table.get(lease) as Lease), heldSinceMs: logMs });
    this.#changes.granted(mapKeyToBytes(name), revision, token, value);
  }

  /** Reports nothing: no waiter may be told that it holds a lock while the queue is being emptied. */
  endAll(): void {
    // In the order of the ids, because an unfinished restore records deletes in the order in which they happen.
    for (const lease of this.table.inOrder()) {
      for (const key of this.#keys.leased.keysOf(lease.id)) this.#keys.remove(key);
      this.table.remove(lease);
    }
  }
}
